package io.kaiku.kernel.id;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.NativeCrypto;
import java.security.Provider;
import java.util.List;
import java.util.function.UnaryOperator;
import org.bouncycastle.math.ec.rfc8032.Ed25519;
import org.jspecify.annotations.Nullable;

/**
 * Ed25519 (RFC 8032; libp2p specs: peer-ids, "Ed25519"). Uses BouncyCastle until a native provider
 * has been loaded.
 */
final class Ed25519Algorithm implements SignatureAlgorithm {
  static final int KEY_SIZE = 32;
  private static final int SIGNATURE_SIZE = 64;

  /** The y coordinates of the points whose order divides 8, including non-canonical encodings. */
  private static final List<Bytes> SMALL_ORDER =
      List.of(
          Bytes.fromHex("0000000000000000000000000000000000000000000000000000000000000000"),
          Bytes.fromHex("0100000000000000000000000000000000000000000000000000000000000000"),
          Bytes.fromHex("26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05"),
          Bytes.fromHex("c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a"),
          Bytes.fromHex("ecffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f"),
          Bytes.fromHex("edffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f"),
          Bytes.fromHex("eeffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f"));

  /**
   * Rejects keys of the wrong size, and points of small order, for which signatures can be forged.
   */
  @Override
  public Verifier verifier(Bytes data) throws MalformedException {
    if (data.size() != KEY_SIZE) {
      throw new MalformedException(
          "Ed25519 public key has " + data.size() + " bytes; it must have 32");
    }
    byte[] unsigned = data.toArray();
    unsigned[KEY_SIZE - 1] &= 0x7f;
    if (SMALL_ORDER.contains(Bytes.wrap(unsigned))) {
      throw new MalformedException("Ed25519 public key is a point of small order");
    }
    return new PointVerifier(data);
  }

  /**
   * Accepts the seed followed by the public key, and the legacy form that repeats the public key.
   */
  @Override
  public Signer signer(Bytes data) throws MalformedException {
    if (data.size() != 2 * KEY_SIZE && data.size() != 3 * KEY_SIZE) {
      throw new MalformedException(
          "Ed25519 private key has "
              + data.size()
              + " bytes; it must have 64, or 96 with the public key twice");
    }
    Bytes seed = data.slice(0, KEY_SIZE).compact();
    Bytes publicKey = publicOf(seed);
    for (int at = KEY_SIZE; at < data.size(); at += KEY_SIZE) {
      if (!data.slice(at, at + KEY_SIZE).equals(publicKey)) {
        throw new MalformedException("Ed25519 private key does not match its embedded public key");
      }
    }
    return new SeedSigner(seed, publicKey);
  }

  /** Derives the public key from a 32-byte seed. */
  static Bytes publicOf(Bytes seed) {
    byte[] publicKey = new byte[KEY_SIZE];
    Ed25519.generatePublicKey(seed.array(), seed.offset(), publicKey, 0);
    return Bytes.wrap(publicKey);
  }

  /** Decompresses the point on the first verification and caches it. */
  private static final class PointVerifier implements Verifier {
    private final Bytes data;
    private Ed25519.@Nullable PublicPoint point;
    private @Nullable Verifier nativeVerifier;

    PointVerifier(Bytes data) {
      this.data = data;
    }

    @Override
    public boolean verify(Bytes message, Bytes signature) {
      if (signature.size() != SIGNATURE_SIZE) {
        return false;
      }
      Provider provider = NativeCrypto.signatures();
      if (provider != null && NativeEd25519.accepts(message)) {
        if (nativeVerifier == null) {
          nativeVerifier = NativeEd25519.verifier(provider, data);
        }
        return nativeVerifier.verify(message, signature);
      }
      Ed25519.PublicPoint cached = point;
      if (cached == null) {
        cached = Ed25519.validatePublicKeyPartialExport(data.array(), data.offset());
        if (cached == null) {
          return false;
        }
        point = cached;
      }
      return Ed25519.verify(
          signature.array(),
          signature.offset(),
          cached,
          message.array(),
          message.offset(),
          message.size());
    }
  }

  private static final class SeedSigner implements Signer {
    private final Bytes seed;
    private final Bytes publicData;
    private @Nullable UnaryOperator<Bytes> nativeSigner;

    SeedSigner(Bytes seed, Bytes publicData) {
      this.seed = seed;
      this.publicData = publicData;
    }

    @Override
    public Bytes publicData() {
      return publicData;
    }

    @Override
    public Bytes privateData() {
      return seed.concat(publicData);
    }

    @Override
    public Bytes sign(Bytes message) {
      Provider provider = NativeCrypto.signatures();
      if (provider != null && NativeEd25519.accepts(message)) {
        if (nativeSigner == null) {
          nativeSigner = NativeEd25519.signer(provider, seed);
        }
        return nativeSigner.apply(message);
      }
      byte[] signature = new byte[SIGNATURE_SIZE];
      Ed25519.sign(
          seed.array(),
          seed.offset(),
          publicData.array(),
          publicData.offset(),
          message.array(),
          message.offset(),
          message.size(),
          signature,
          0);
      return Bytes.wrap(signature);
    }

    /** Omits the private key. */
    @Override
    public String toString() {
      return "Ed25519 private key";
    }
  }
}
