package io.kaiku.wire.tls;

import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.Curve;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.Identity;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.math.BigInteger;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECPublicKey;
import java.security.spec.ECPrivateKeySpec;
import java.time.Instant;
import java.util.Date;
import org.bouncycastle.asn1.ASN1Encodable;
import org.bouncycastle.asn1.ASN1Integer;
import org.bouncycastle.asn1.DERBitString;
import org.bouncycastle.asn1.DERSequence;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.AlgorithmIdentifier;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.Extensions;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.asn1.x509.SubjectPublicKeyInfo;
import org.bouncycastle.asn1.x509.Time;
import org.bouncycastle.asn1.x509.V3TBSCertificateGenerator;
import org.bouncycastle.asn1.x9.X9ObjectIdentifiers;
import org.bouncycastle.crypto.digests.SHA256Digest;
import org.bouncycastle.crypto.ec.CustomNamedCurves;
import org.bouncycastle.crypto.generators.HKDFBytesGenerator;
import org.bouncycastle.crypto.params.HKDFParameters;

/**
 * A self-signed P-256 certificate that a browser accepts by its hash, which is part of the address.
 * The key is derived from the identity key, and the signature is deterministic (RFC 6979), so a
 * restarted peer has the same address. The certificate does not reveal the PeerId.
 *
 * <p>Any change to the derivation or the encoding invalidates published addresses.
 *
 * @param certificate the certificate
 * @param key its private key
 * @param hash the {@code /certhash} component with its SHA-256 multihash
 */
public record DerivedCertificate(X509Certificate certificate, PrivateKey key, Component hash) {
  private static final Bytes SALT = Bytes.utf8("kaiku derived certificate");
  private static final Bytes SHA256_MULTIHASH = Bytes.fromHex("1220");
  private static final int KEY_BYTES = 32;
  private static final BigInteger ORDER = CustomNamedCurves.getByName("secp256r1").getN();
  private static final X500Name NAME = new X500Name("CN=libp2p");
  private static final AlgorithmIdentifier SIGNATURE =
      new AlgorithmIdentifier(X9ObjectIdentifiers.ecdsa_with_SHA256);
  private static final AlgorithmIdentifier KEY =
      new AlgorithmIdentifier(X9ObjectIdentifiers.id_ecPublicKey, X9ObjectIdentifiers.prime256v1);

  /**
   * Derives the certificate for a purpose and a period of validity, which is truncated to seconds.
   * Each purpose and period has its own key.
   */
  public static DerivedCertificate of(
      Identity identity, String purpose, Instant notBefore, Instant notAfter) {
    BigInteger scalar =
        deriveKey(
            identity, purpose + " " + notBefore.getEpochSecond() + " " + notAfter.getEpochSecond());
    try {
      Bytes encoded = sign(scalar, notBefore, notAfter);
      X509Certificate certificate =
          (X509Certificate)
              CertificateFactory.getInstance("X.509")
                  .generateCertificate(new ByteArrayInputStream(encoded.toArray()));
      ECPrivateKeySpec key =
          new ECPrivateKeySpec(scalar, ((ECPublicKey) certificate.getPublicKey()).getParams());
      return new DerivedCertificate(
          certificate,
          KeyFactory.getInstance("EC").generatePrivate(key),
          Component.of(Protocol.CERTHASH, SHA256_MULTIHASH.concat(Sha256.of(encoded))));
    } catch (GeneralSecurityException | IOException | MalformedException e) {
      throw new IllegalStateException("this JDK cannot create a P-256 certificate", e);
    }
  }

  /** Omits the private key. */
  @Override
  public String toString() {
    return "certificate " + hash.text();
  }

  /** Expands the identity key with HKDF (RFC 5869) until the output is a valid private key. */
  private static BigInteger deriveKey(Identity identity, String label) {
    HKDFBytesGenerator hkdf = new HKDFBytesGenerator(new SHA256Digest());
    hkdf.init(
        new HKDFParameters(
            identity.encoded().toArray(), SALT.toArray(), Bytes.utf8(label).toArray()));
    byte[] candidate = new byte[KEY_BYTES];
    BigInteger scalar;
    do {
      hkdf.generateBytes(candidate, 0, KEY_BYTES);
      scalar = new BigInteger(1, candidate);
    } while (scalar.signum() == 0 || scalar.compareTo(ORDER) >= 0);
    return scalar;
  }

  private static Bytes sign(BigInteger scalar, Instant notBefore, Instant notAfter)
      throws IOException {
    Bytes publicKey = Curve.P256.publicOf(scalar, false);
    V3TBSCertificateGenerator content = new V3TBSCertificateGenerator();
    // All peers have the same issuer, within which serial numbers must be unique.
    content.setSerialNumber(
        new ASN1Integer(new BigInteger(1, Sha256.of(publicKey).slice(0, 16).toArray())));
    content.setSignature(SIGNATURE);
    content.setIssuer(NAME);
    content.setSubject(NAME);
    content.setStartDate(new Time(Date.from(notBefore)));
    content.setEndDate(new Time(Date.from(notAfter)));
    content.setSubjectPublicKeyInfo(new SubjectPublicKeyInfo(KEY, publicKey.toArray()));
    content.setExtensions(
        new Extensions(
            Extension.create(Extension.keyUsage, true, new KeyUsage(KeyUsage.digitalSignature))));
    ASN1Encodable unsigned = content.generateTBSCertificate();
    Bytes signature =
        Curve.P256.sign(scalar, Bytes.wrap(unsigned.toASN1Primitive().getEncoded("DER")));
    return Bytes.wrap(
        new DERSequence(
                new ASN1Encodable[] {unsigned, SIGNATURE, new DERBitString(signature.toArray())})
            .getEncoded("DER"));
  }
}
