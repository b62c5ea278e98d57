package io.kaiku.wire.noise;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.Fault;
import java.util.Arrays;
import java.util.random.RandomGenerator;

/** An X25519 key pair (Noise, "The 25519 DH functions"). */
final class DhKeyPair {
  static final int SIZE = X25519.SIZE;

  private static final byte[] ALL_ZEROS = new byte[SIZE];

  private final X25519 curve;
  private final byte[] privateKey;
  private final Bytes publicKey;

  DhKeyPair(X25519 curve, byte[] privateKey) {
    this.curve = curve;
    this.privateKey = privateKey;
    this.publicKey = Bytes.wrap(curve.multiply(privateKey, X25519.BASE_POINT));
  }

  static DhKeyPair generate(X25519 curve, RandomGenerator random) {
    byte[] scalar = new byte[SIZE];
    random.nextBytes(scalar);
    return new DhKeyPair(curve, scalar);
  }

  Bytes publicKey() {
    return publicKey;
  }

  /**
   * Computes the Diffie-Hellman shared secret.
   *
   * @throws WireException if the remote point has low order, which would make the secret
   *     predictable (RFC 7748, section 6.1)
   */
  byte[] agree(Bytes remotePublic) throws WireException {
    byte[] secret = curve.multiply(privateKey, remotePublic);
    if (Arrays.equals(secret, ALL_ZEROS)) {
      throw new WireException(
          Fault.LOW_ORDER_POINT, "noise: the peer sent an X25519 point of low order");
    }
    return secret;
  }
}
