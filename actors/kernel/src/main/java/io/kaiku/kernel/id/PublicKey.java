package io.kaiku.kernel.id;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import org.jspecify.annotations.Nullable;

/**
 * The public key of a peer, of any {@link KeyType} (libp2p specs: peer-ids, "Keys"). Instances are
 * immutable and thread-safe, and are equal if their encodings are equal.
 */
public final class PublicKey {
  private final KeyCodec key;
  private final Bytes encoded;
  private final SignatureAlgorithm.Verifier verifier;

  private PublicKey(KeyCodec key, Bytes encoded, SignatureAlgorithm.Verifier verifier) {
    this.key = key;
    this.encoded = encoded;
    this.verifier = verifier;
  }

  /**
   * Decodes the protobuf form. Only the deterministic encoding is accepted, so that a key has
   * exactly one peer ID.
   *
   * @throws MalformedException if the type is unknown, the encoding is not the deterministic one,
   *     or the key is invalid. An RSA key with fewer than 2,048 or more than 8,192 bits is rejected
   *     before any computation on it.
   */
  public static PublicKey decode(Bytes encoded) throws MalformedException {
    Bytes compacted = encoded.compact();
    KeyCodec key = KeyCodec.decode(compacted);
    return new PublicKey(key, compacted, SignatureAlgorithm.of(key.type()).verifier(key.data()));
  }

  /**
   * Creates a key from its type and key material, in the format that {@link #data} returns.
   *
   * @throws MalformedException if the data is not a valid key of that type
   */
  public static PublicKey of(KeyType type, Bytes data) throws MalformedException {
    return decode(new KeyCodec(type, data).encode());
  }

  /** Returns the signature algorithm of this key. */
  public KeyType type() {
    return key.type();
  }

  /**
   * Returns the key material: 32 bytes for Ed25519, a 33-byte compressed point for secp256k1, and a
   * DER SubjectPublicKeyInfo for RSA and ECDSA.
   */
  public Bytes data() {
    return key.data();
  }

  /** Returns the protobuf form, which contains the type and the key material. */
  public Bytes encoded() {
    return encoded;
  }

  /**
   * Returns whether the signature over the message was made with this key. Returns false for a
   * malformed signature.
   */
  public boolean verify(Bytes message, Bytes signature) {
    return verifier.verify(message, signature);
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof PublicKey that && encoded.equals(that.encoded);
  }

  @Override
  public int hashCode() {
    return encoded.hashCode();
  }

  @Override
  public String toString() {
    return type() + "(" + PeerId.of(this) + ")";
  }
}
