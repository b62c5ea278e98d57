package io.kaiku.kernel.id;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Curve;
import java.math.BigInteger;

/** An ECDSA private key on P-256 or secp256k1. */
record EcSigner(Curve curve, BigInteger scalar, Bytes privateData, Bytes publicData)
    implements SignatureAlgorithm.Signer {
  @Override
  public Bytes sign(Bytes message) {
    return curve.sign(scalar, message);
  }

  /** Omits the private key. */
  @Override
  public String toString() {
    return curve + " private key";
  }
}
