package io.kaiku.kernel.id;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.Curve;
import java.math.BigInteger;
import org.bouncycastle.math.ec.ECPoint;

/**
 * ECDSA on P-256. A public key is a DER SubjectPublicKeyInfo with an uncompressed point. A private
 * key is a DER ECPrivateKey (SEC 1), as in the test vector of the specification (libp2p specs:
 * peer-ids, "ECDSA").
 *
 * <p>Both encodings have a fixed length and layout, so they are matched against constant bytes
 * instead of being parsed.
 */
final class EcdsaAlgorithm implements SignatureAlgorithm {
  private static final Bytes PUBLIC_PREFIX =
      Bytes.fromHex("3059301306072a8648ce3d020106082a8648ce3d030107034200");
  private static final Bytes PRIVATE_PREFIX = Bytes.fromHex("30770201010420");
  private static final Bytes PRIVATE_MIDDLE = Bytes.fromHex("a00a06082a8648ce3d030107a144034200");
  private static final int POINT_SIZE = 65;
  private static final int SCALAR_SIZE = 32;
  private static final int SCALAR_AT = PRIVATE_PREFIX.size();
  private static final int MIDDLE_AT = SCALAR_AT + SCALAR_SIZE;
  private static final int POINT_AT = MIDDLE_AT + PRIVATE_MIDDLE.size();

  @Override
  public Verifier verifier(Bytes data) throws MalformedException {
    if (data.size() != PUBLIC_PREFIX.size() + POINT_SIZE
        || !data.startsWith(PUBLIC_PREFIX)
        || data.at(PUBLIC_PREFIX.size()) != 4) {
      throw new MalformedException("ECDSA public key is not an uncompressed point of P-256 in DER");
    }
    ECPoint point = Curve.P256.point(data.slice(PUBLIC_PREFIX.size()));
    return (message, signature) -> Curve.P256.verify(point, message, signature);
  }

  @Override
  public Signer signer(Bytes data) throws MalformedException {
    if (data.size() != POINT_AT + POINT_SIZE
        || !data.startsWith(PRIVATE_PREFIX)
        || !data.slice(MIDDLE_AT, POINT_AT).equals(PRIVATE_MIDDLE)) {
      throw new MalformedException(
          "ECDSA private key is not an ECPrivateKey of P-256 with its public key in DER");
    }
    Bytes encodedScalar = data.slice(SCALAR_AT, MIDDLE_AT);
    BigInteger scalar = Curve.P256.scalar(encodedScalar);
    if (!data.equals(privateData(encodedScalar))) {
      throw new MalformedException("ECDSA private key does not match its embedded public key");
    }
    return new EcSigner(Curve.P256, scalar, data, PUBLIC_PREFIX.concat(data.slice(POINT_AT)));
  }

  /** Encodes the private key for a valid 32-byte scalar. */
  static Bytes privateData(Bytes encodedScalar) {
    Bytes point = Curve.P256.publicOf(new BigInteger(1, encodedScalar.toArray()), false);
    return Bytes.join(PRIVATE_PREFIX, encodedScalar, PRIVATE_MIDDLE, point);
  }
}
