package io.kaiku.trust;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.NativeCrypto;
import io.kaiku.kernel.text.Pem;
import io.kaiku.kernel.x509.CertificateFiles;
import io.kaiku.kernel.x509.Chains;
import io.kaiku.trust.core.Certificates;
import io.kaiku.trust.core.Certified;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.Signature;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.stream.Collectors;

/** A certificate chain together with the private key of its first certificate. */
public record ServiceCertificate(List<X509Certificate> chain, PrivateKey key)
    implements Certified.Signer {

  /**
   * Pairs a key with its chain, which it picks from certificates in any order.
   *
   * @throws MalformedException if the key is unsupported or belongs to another certificate
   */
  public static ServiceCertificate of(List<X509Certificate> certificates, PrivateKey key)
      throws MalformedException {
    var unused = signWith(key, Bytes.EMPTY);
    return new ServiceCertificate(Chains.of(key, certificates, System.currentTimeMillis()), key);
  }

  @Override
  public Bytes sign(Bytes data) {
    try {
      return signWith(key, data);
    } catch (MalformedException e) {
      throw new IllegalStateException("a key that has signed before cannot sign", e);
    }
  }

  private static Bytes signWith(PrivateKey key, Bytes data) throws MalformedException {
    try {
      Signature signer = NativeCrypto.signature(Certificates.algorithmOf(key), key);
      signer.initSign(key);
      signer.update(data.asByteBuffer());
      return Bytes.wrap(signer.sign());
    } catch (GeneralSecurityException e) {
      throw new MalformedException("this JDK cannot sign with the key: " + e.getMessage(), e);
    }
  }

  /** Returns the content of a certificate file. */
  public static String toPem(List<X509Certificate> certificates) {
    return certificates.stream()
        .map(
            certificate -> Pem.format(CertificateFiles.LABEL, CertificateFiles.encode(certificate)))
        .collect(Collectors.joining());
  }

  /** Returns the content of the key file. */
  public String keyPem() {
    return Pem.format("PRIVATE KEY", Bytes.wrap(key.getEncoded()));
  }

  /** Omits the key. */
  @Override
  public String toString() {
    return "the certificate " + chain.getFirst().getSubjectX500Principal().getName();
  }
}
