package io.kaiku.wire.noise;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.NativeCrypto;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.Provider;
import java.security.spec.PKCS8EncodedKeySpec;
import java.security.spec.X509EncodedKeySpec;
import java.util.function.Supplier;
import javax.crypto.KeyAgreement;
import org.jspecify.annotations.Nullable;

/**
 * X25519 scalar multiplication (RFC 7748) for the handshakes of one thread. Uses BouncyCastle until
 * a native provider has been loaded.
 */
final class X25519 {
  static final int SIZE = 32;

  /** The generator, which is multiplied by a private key to obtain its public key. */
  static final Bytes BASE_POINT = Bytes.fromHex("09" + "00".repeat(SIZE - 1));

  private static final String NAME = "XDH";

  /**
   * The DER prefix of a public key (RFC 8410). JCA providers accept keys only with such a prefix.
   */
  private static final Bytes PUBLIC_PREFIX = Bytes.fromHex("302a300506032b656e032100");

  private static final Bytes PRIVATE_PREFIX = Bytes.fromHex("302e020100300506032b656e04220420");

  private record NativeEngine(KeyFactory keys, KeyAgreement agreement) {}

  private final Supplier<@Nullable Provider> nativeProvider;
  private @Nullable NativeEngine nativeEngine;

  X25519() {
    this(NativeCrypto::ciphers);
  }

  X25519(Supplier<@Nullable Provider> nativeProvider) {
    this.nativeProvider = nativeProvider;
  }

  /** Multiplies a point by a scalar. The result is all zeros if the point has low order. */
  byte[] multiply(byte[] scalar, Bytes point) {
    try {
      switchToNativeIfLoaded();
      return nativeEngine == null
          ? multiplyInJava(scalar, point)
          : multiply(scalar, point, nativeEngine);
    } catch (GeneralSecurityException e) { // the provider rejects an all-zero result
      return multiplyInJava(scalar, point);
    }
  }

  private static byte[] multiply(byte[] scalar, Bytes point, NativeEngine engine)
      throws GeneralSecurityException {
    byte[] privateKey = PRIVATE_PREFIX.concat(Bytes.wrap(scalar)).toArray();
    byte[] publicKey = PUBLIC_PREFIX.concat(point).toArray();
    engine.agreement.init(engine.keys.generatePrivate(new PKCS8EncodedKeySpec(privateKey)));
    engine.agreement.doPhase(engine.keys.generatePublic(new X509EncodedKeySpec(publicKey)), true);
    return engine.agreement.generateSecret();
  }

  private static byte[] multiplyInJava(byte[] scalar, Bytes point) {
    byte[] product = new byte[SIZE];
    org.bouncycastle.math.ec.rfc7748.X25519.scalarMult(
        scalar, 0, point.array(), point.offset(), product, 0);
    return product;
  }

  private void switchToNativeIfLoaded() throws GeneralSecurityException {
    Provider provider = nativeEngine == null ? nativeProvider.get() : null;
    if (provider != null) {
      nativeEngine =
          new NativeEngine(
              KeyFactory.getInstance(NAME, provider), KeyAgreement.getInstance(NAME, provider));
    }
  }
}
