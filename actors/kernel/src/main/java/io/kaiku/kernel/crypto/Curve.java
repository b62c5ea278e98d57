package io.kaiku.kernel.crypto;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.math.BigInteger;
import java.util.random.RandomGenerator;
import org.bouncycastle.asn1.x9.X9ECParameters;
import org.bouncycastle.crypto.digests.SHA256Digest;
import org.bouncycastle.crypto.ec.CustomNamedCurves;
import org.bouncycastle.crypto.params.ECDomainParameters;
import org.bouncycastle.crypto.params.ECPrivateKeyParameters;
import org.bouncycastle.crypto.params.ECPublicKeyParameters;
import org.bouncycastle.crypto.signers.ECDSASigner;
import org.bouncycastle.crypto.signers.HMacDSAKCalculator;
import org.bouncycastle.crypto.signers.StandardDSAEncoding;
import org.bouncycastle.math.ec.ECPoint;
import org.bouncycastle.math.ec.FixedPointCombMultiplier;

/**
 * ECDSA with SHA2-256 on a 256-bit curve. Signatures are deterministic (RFC 6979) and DER-encoded.
 *
 * <p>On secp256k1, only low-S signatures are produced and accepted (BIP 62).
 */
@SuppressWarnings("ImmutableEnumChecker") // BouncyCastle does not mark its immutable parameters
public enum Curve {
  P256("secp256r1", false),
  SECP256K1("secp256k1", true);

  private static final int SCALAR_SIZE = 32;
  private static final int MAX_SIGNATURE = 72;

  private final ECDomainParameters domain;
  private final boolean lowS;

  Curve(String name, boolean lowS) {
    X9ECParameters parameters = CustomNamedCurves.getByName(name);
    this.domain =
        new ECDomainParameters(
            parameters.getCurve(), parameters.getG(), parameters.getN(), parameters.getH());
    this.lowS = lowS;
  }

  /** Decodes a public key. Rejects the point at infinity and points that are not on the curve. */
  public ECPoint point(Bytes encoded) throws MalformedException {
    try {
      return domain.validatePublicPoint(domain.getCurve().decodePoint(encoded.toArray()));
    } catch (IllegalArgumentException e) {
      throw new MalformedException(this + " public key is not a point of the curve", e);
    }
  }

  /** Decodes a private key, which must be at least 1 and less than the order of the curve. */
  public BigInteger scalar(Bytes encoded) throws MalformedException {
    BigInteger scalar = new BigInteger(1, encoded.toArray());
    if (scalar.signum() == 0 || scalar.compareTo(domain.getN()) >= 0) {
      throw new MalformedException(
          this + " private key is zero or not below the order of the curve");
    }
    return scalar;
  }

  /** Returns the encoded public key of a private key. */
  public Bytes publicOf(BigInteger scalar, boolean compressed) {
    return Bytes.wrap(
        new FixedPointCombMultiplier()
            .multiply(domain.getG(), scalar)
            .normalize()
            .getEncoded(compressed));
  }

  /** Generates a 32-byte private key. */
  public Bytes randomScalar(RandomGenerator random) {
    byte[] candidate = new byte[SCALAR_SIZE];
    while (true) {
      random.nextBytes(candidate);
      BigInteger scalar = new BigInteger(1, candidate);
      if (scalar.signum() > 0 && scalar.compareTo(domain.getN()) < 0) {
        return Bytes.wrap(candidate);
      }
    }
  }

  /** Signs a message and returns the DER-encoded signature. */
  public Bytes sign(BigInteger scalar, Bytes message) {
    ECDSASigner signer = new ECDSASigner(new HMacDSAKCalculator(new SHA256Digest()));
    signer.init(true, new ECPrivateKeyParameters(scalar, domain));
    BigInteger[] rs = signer.generateSignature(Sha256.of(message).toArray());
    BigInteger s = lowS && isHigh(rs[1]) ? domain.getN().subtract(rs[1]) : rs[1];
    try {
      return Bytes.wrap(StandardDSAEncoding.INSTANCE.encode(domain.getN(), rs[0], s));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Verifies a DER-encoded signature. Returns false if it is wrong or malformed. */
  public boolean verify(ECPoint point, Bytes message, Bytes signature) {
    if (signature.size() > MAX_SIGNATURE) {
      return false;
    }
    BigInteger[] rs;
    try {
      rs = StandardDSAEncoding.INSTANCE.decode(domain.getN(), signature.toArray());
    } catch (IOException | RuntimeException malformed) {
      return false;
    }
    ECDSASigner verifier = new ECDSASigner();
    verifier.init(false, new ECPublicKeyParameters(point, domain));
    return !(lowS && isHigh(rs[1]))
        && verifier.verifySignature(Sha256.of(message).toArray(), rs[0], rs[1]);
  }

  private boolean isHigh(BigInteger s) {
    return s.compareTo(domain.getN().shiftRight(1)) > 0;
  }
}
