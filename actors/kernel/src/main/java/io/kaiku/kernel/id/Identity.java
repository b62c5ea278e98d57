package io.kaiku.kernel.id;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.Curve;
import io.kaiku.kernel.crypto.RsaKeyParameters;
import java.util.random.RandomGenerator;

/**
 * The key pair of a peer, with the {@link PeerId} derived from it.
 *
 * <pre>{@code
 * Identity identity = Identity.generate(KeyType.ED25519, new SecureRandom());
 * Bytes signature = identity.sign(message);
 * boolean valid = identity.publicKey().verify(message, signature);
 * }</pre>
 *
 * <p>Instances are immutable and thread-safe. The public key is always derived from the private key
 * and never accepted from a caller. {@link #toString} shows only the peer ID.
 */
public final class Identity {
  private static final int DEFAULT_RSA_BITS = 2048;

  private final SignatureAlgorithm.Signer signer;
  private final PublicKey publicKey;
  private final PeerId peerId;

  private Identity(KeyType type, SignatureAlgorithm.Signer signer) throws MalformedException {
    this.signer = signer;
    this.publicKey = PublicKey.of(type, signer.publicData());
    this.peerId = PeerId.of(publicKey);
  }

  /**
   * Generates a key pair of the given type. RSA keys have 2,048 bits.
   *
   * @param random a cryptographically strong generator, such as {@link java.security.SecureRandom};
   *     use a seeded one only in tests
   */
  public static Identity generate(KeyType type, RandomGenerator random) {
    return switch (type) {
      case RSA -> generateRsa(DEFAULT_RSA_BITS, random);
      case ED25519 -> ed25519(randomSeed(random));
      case SECP256K1 -> fromGenerated(type, Curve.SECP256K1.randomScalar(random));
      case ECDSA ->
          fromGenerated(type, EcdsaAlgorithm.privateData(Curve.P256.randomScalar(random)));
    };
  }

  /**
   * Derives an Ed25519 key pair from a seed.
   *
   * @throws IllegalArgumentException if the seed is not 32 bytes long
   */
  public static Identity ed25519(Bytes seed) {
    if (seed.size() != Ed25519Algorithm.KEY_SIZE) {
      throw new IllegalArgumentException("an Ed25519 seed must have 32 bytes, not " + seed.size());
    }
    return fromGenerated(KeyType.ED25519, seed.concat(Ed25519Algorithm.publicOf(seed)));
  }

  /**
   * Generates an RSA key pair. Takes between a fraction of a second and minutes, depending on the
   * size.
   *
   * @param bits the size of the modulus: a multiple of 16 from 2,048 to 8,192
   * @param random a cryptographically strong generator; use a seeded one only in tests
   * @throws IllegalArgumentException if the size is not allowed
   */
  public static Identity generateRsa(int bits, RandomGenerator random) {
    if (bits < RsaAlgorithm.MIN_BITS || bits > RsaAlgorithm.MAX_BITS || bits % 16 != 0) {
      throw new IllegalArgumentException(
          "an RSA key must have 2048 to 8192 bits, a multiple of 16, not " + bits);
    }
    return fromGenerated(KeyType.RSA, RsaKeyParameters.generate(bits, random).pkcs1());
  }

  /**
   * Decodes a private key from its protobuf form, which libp2p implementations use for key files.
   *
   * @throws MalformedException if the bytes are not a private key, or its fields are inconsistent
   */
  public static Identity decode(Bytes encoded) throws MalformedException {
    KeyCodec key = KeyCodec.decode(encoded);
    return new Identity(key.type(), SignatureAlgorithm.of(key.type()).signer(key.data()));
  }

  /** Returns the public key. */
  public PublicKey publicKey() {
    return publicKey;
  }

  /** Returns the peer ID that is derived from the public key. */
  public PeerId peerId() {
    return peerId;
  }

  /**
   * Signs a message. The signature has the format that the libp2p peer-ids specification defines
   * for the key type.
   */
  public Bytes sign(Bytes message) {
    return signer.sign(message);
  }

  /**
   * Returns the private key in its protobuf form. The result is not encrypted and must be kept
   * secret.
   */
  public Bytes encoded() {
    return new KeyCodec(publicKey.type(), signer.privateData()).encode();
  }

  @Override
  public String toString() {
    return "Identity(" + peerId + ")";
  }

  private static Bytes randomSeed(RandomGenerator random) {
    byte[] seed = new byte[Ed25519Algorithm.KEY_SIZE];
    random.nextBytes(seed);
    return Bytes.wrap(seed);
  }

  /** Creates an identity from key data that this class generated, which is always valid. */
  private static Identity fromGenerated(KeyType type, Bytes data) {
    try {
      return new Identity(type, SignatureAlgorithm.of(type).signer(data));
    } catch (MalformedException e) {
      throw new IllegalStateException(
          "a generated " + type + " key is malformed: " + e.getMessage(), e);
    }
  }
}
