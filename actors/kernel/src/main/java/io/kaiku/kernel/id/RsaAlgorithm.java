package io.kaiku.kernel.id;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.RsaKeyParameters;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.math.BigInteger;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.NoSuchAlgorithmException;
import java.security.PrivateKey;
import java.security.Signature;
import java.security.spec.RSAPrivateCrtKeySpec;
import java.security.spec.RSAPublicKeySpec;
import java.util.Objects;
import org.bouncycastle.asn1.DERNull;
import org.bouncycastle.asn1.pkcs.PKCSObjectIdentifiers;
import org.bouncycastle.asn1.pkcs.RSAPrivateKey;
import org.bouncycastle.asn1.pkcs.RSAPublicKey;
import org.bouncycastle.asn1.x509.AlgorithmIdentifier;
import org.bouncycastle.asn1.x509.SubjectPublicKeyInfo;

/**
 * RSASSA-PKCS1-v1_5 with SHA2-256. A public key is a DER SubjectPublicKeyInfo and a private key is
 * PKCS #1 DER (libp2p specs: peer-ids, "RSA").
 *
 * <p>Keys with fewer than 2,048 or more than 8,192 bits are rejected before any computation on
 * them.
 */
final class RsaAlgorithm implements SignatureAlgorithm {
  static final int MIN_BITS = 2048;
  static final int MAX_BITS = 8192;

  private static final AlgorithmIdentifier ALGORITHM =
      new AlgorithmIdentifier(PKCSObjectIdentifiers.rsaEncryption, DERNull.INSTANCE);
  private static final String NO_PUBLIC_KEY =
      "RSA public key is not a SubjectPublicKeyInfo of an RSA key in DER";
  private static final String NO_PRIVATE_KEY =
      "RSA private key is not PKCS #1 of version 0, with two primes, in DER";
  private static final int MAX_EXPONENT_BITS = 32;
  private static final int MAX_PUBLIC_SIZE = MAX_BITS / 8 + 64;
  private static final int MAX_PRIVATE_SIZE = 9 * (MAX_BITS / 16) + 128;

  @Override
  public Verifier verifier(Bytes data) throws MalformedException {
    if (data.size() > MAX_PUBLIC_SIZE) {
      throw new MalformedException(
          "RSA public key of " + data.size() + " bytes has more than " + MAX_BITS + " bits");
    }
    RSAPublicKey key;
    try {
      key =
          RSAPublicKey.getInstance(
              SubjectPublicKeyInfo.getInstance(data.toArray()).parsePublicKey());
    } catch (IOException | RuntimeException e) {
      throw new MalformedException(NO_PUBLIC_KEY, e);
    }
    // Another encoding of the same key would have another PeerId.
    if (!publicData(key.getModulus(), key.getPublicExponent()).equals(data)) {
      throw new MalformedException(NO_PUBLIC_KEY);
    }
    return verifierOf(key.getModulus(), key.getPublicExponent());
  }

  @Override
  public Signer signer(Bytes data) throws MalformedException {
    if (data.size() > MAX_PRIVATE_SIZE) {
      throw new MalformedException(
          "RSA private key of " + data.size() + " bytes has more than " + MAX_BITS + " bits");
    }
    RSAPrivateKey key;
    try {
      key = Objects.requireNonNull(RSAPrivateKey.getInstance(data.toArray()));
    } catch (RuntimeException e) {
      throw new MalformedException(NO_PRIVATE_KEY, e);
    }
    var parameters =
        new RsaKeyParameters(
            key.getModulus(),
            key.getPublicExponent(),
            key.getPrivateExponent(),
            key.getPrime1(),
            key.getPrime2());
    checkPublicParameters(parameters.modulus(), parameters.publicExponent());
    if (!parameters.agree(key.getExponent1(), key.getExponent2(), key.getCoefficient())) {
      throw new MalformedException("RSA private key has inconsistent parameters");
    }
    if (!parameters.pkcs1().equals(data)) {
      throw new MalformedException(NO_PRIVATE_KEY);
    }
    return signerOf(parameters);
  }

  private static Signer signerOf(RsaKeyParameters numbers) throws MalformedException {
    try {
      PrivateKey key =
          KeyFactory.getInstance("RSA")
              .generatePrivate(
                  new RSAPrivateCrtKeySpec(
                      numbers.modulus(),
                      numbers.publicExponent(),
                      numbers.privateExponent(),
                      numbers.p(),
                      numbers.q(),
                      numbers.dp(),
                      numbers.dq(),
                      numbers.qInverse()));
      return new RsaSigner(
          key, numbers.pkcs1(), publicData(numbers.modulus(), numbers.publicExponent()));
    } catch (GeneralSecurityException e) {
      throw new MalformedException("RSA private key is invalid: " + e.getMessage(), e);
    }
  }

  private static Verifier verifierOf(BigInteger modulus, BigInteger exponent)
      throws MalformedException {
    checkPublicParameters(modulus, exponent);
    try {
      var key =
          KeyFactory.getInstance("RSA").generatePublic(new RSAPublicKeySpec(modulus, exponent));
      int size = (modulus.bitLength() + 7) / 8;
      return (message, signature) -> signature.size() == size && verify(key, message, signature);
    } catch (GeneralSecurityException e) {
      throw new MalformedException("RSA public key is invalid: " + e.getMessage(), e);
    }
  }

  private static void checkPublicParameters(BigInteger modulus, BigInteger exponent)
      throws MalformedException {
    int bits = modulus.bitLength();
    if (bits < MIN_BITS || bits > MAX_BITS) {
      throw new MalformedException(
          "RSA key has " + bits + " bits; it must have " + MIN_BITS + " to " + MAX_BITS);
    }
    if (!modulus.testBit(0)
        || !exponent.testBit(0)
        || exponent.bitLength() < 2
        || exponent.bitLength() > MAX_EXPONENT_BITS) {
      throw new MalformedException(
          "RSA key has an even modulus, or a public exponent that is even, 1, or of more than 32"
              + " bits");
    }
  }

  private static boolean verify(java.security.PublicKey key, Bytes message, Bytes signature) {
    try {
      Signature verifier = newSignature();
      verifier.initVerify(key);
      verifier.update(message.array(), message.offset(), message.size());
      return verifier.verify(signature.array(), signature.offset(), signature.size());
    } catch (GeneralSecurityException e) {
      return false;
    }
  }

  private static Signature newSignature() throws NoSuchAlgorithmException {
    return Signature.getInstance("SHA256withRSA");
  }

  private static Bytes publicData(BigInteger modulus, BigInteger exponent) {
    try {
      return Bytes.wrap(
          new SubjectPublicKeyInfo(ALGORITHM, new RSAPublicKey(modulus, exponent)).getEncoded());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private record RsaSigner(PrivateKey key, Bytes privateData, Bytes publicData) implements Signer {
    @Override
    public Bytes sign(Bytes message) {
      try {
        Signature signer = newSignature();
        signer.initSign(key);
        signer.update(message.array(), message.offset(), message.size());
        return Bytes.wrap(signer.sign());
      } catch (GeneralSecurityException e) {
        throw new IllegalStateException("this Java platform cannot sign with RSA", e);
      }
    }

    /** Omits the private key. */
    @Override
    public String toString() {
      return "RSA private key";
    }
  }
}
