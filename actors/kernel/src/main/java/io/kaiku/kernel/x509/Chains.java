package io.kaiku.kernel.x509;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.NativeCrypto;
import io.kaiku.kernel.text.Printable;
import java.math.BigInteger;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECKey;
import java.security.interfaces.RSAKey;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;
import javax.security.auth.x500.X500Principal;
import org.bouncycastle.asn1.ASN1OctetString;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.AuthorityKeyIdentifier;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;

/** Puts the certificates of a file in order. It does not validate them. */
public final class Chains {
  private Chains() {}

  /**
   * Returns the certificate of a key, followed by its issuer, that one's issuer, and so on. Where
   * several certificates fit, it takes the first that is valid at the given time.
   *
   * @throws MalformedException if no certificate belongs to the key
   */
  public static List<X509Certificate> of(
      PrivateKey key, List<X509Certificate> certificates, long nowMs) throws MalformedException {
    List<X509Certificate> candidates =
        certificates.stream().sorted(Comparator.comparing(one -> !isCurrent(one, nowMs))).toList();
    List<X509Certificate> chain = new ArrayList<>();
    Optional<X509Certificate> next = candidates.stream().filter(belongsTo(key)).findFirst();
    while (next.isPresent()) {
      X509Certificate last = next.get();
      chain.add(last);
      next =
          candidates.stream()
              .filter(one -> !chain.contains(one) && namesIssuer(last, one))
              .findFirst();
    }
    if (chain.isEmpty()) {
      throw new MalformedException("the private key belongs to another certificate");
    }
    return List.copyOf(chain);
  }

  private static boolean isCurrent(X509Certificate certificate, long nowMs) {
    return startMs(certificate) <= nowMs && nowMs < endMs(certificate);
  }

  private static Predicate<X509Certificate> belongsTo(PrivateKey key) throws MalformedException {
    if (key instanceof RSAKey own) {
      return one ->
          one.getPublicKey() instanceof RSAKey rsa && rsa.getModulus().equals(own.getModulus());
    }
    String algorithm = key instanceof ECKey ? "SHA256withECDSA" : key.getAlgorithm();
    byte[] probe = Bytes.utf8("kaiku-key-check").toArray();
    try {
      Signature signer = NativeCrypto.signature(algorithm, key);
      signer.initSign(key);
      signer.update(probe);
      byte[] signature = signer.sign();
      return one -> verifies(algorithm, one.getPublicKey(), probe, signature);
    } catch (GeneralSecurityException e) {
      throw new MalformedException("this JDK cannot sign with the key: " + e.getMessage(), e);
    }
  }

  private static boolean verifies(String algorithm, PublicKey key, byte[] data, byte[] signature) {
    try {
      Signature verifier = NativeCrypto.signature(algorithm, key);
      verifier.initVerify(key);
      verifier.update(data);
      return verifier.verify(signature);
    } catch (GeneralSecurityException otherType) {
      return false;
    }
  }

  /**
   * Returns whether the issuer's name and the authority key identifier of a certificate point to a
   * candidate. It checks no signature, so it never uses the key of an unknown party.
   */
  public static boolean namesIssuer(X509Certificate certificate, X509Certificate candidate) {
    if (!certificate.getIssuerX500Principal().equals(candidate.getSubjectX500Principal())) {
      return false;
    }
    try {
      var wanted =
          AuthorityKeyIdentifier.getInstance(
              CertificateExtensions.valueOf(certificate, Extension.authorityKeyIdentifier));
      return wanted == null || identifies(wanted, candidate);
    } catch (RuntimeException malformed) {
      return true; // The validation of the path then names the extension.
    }
  }

  private static boolean identifies(AuthorityKeyIdentifier wanted, X509Certificate candidate) {
    ASN1OctetString wantedId = wanted.getKeyIdentifierObject();
    ASN1OctetString id =
        ASN1OctetString.getInstance(
            CertificateExtensions.valueOf(candidate, Extension.subjectKeyIdentifier));
    BigInteger serial = wanted.getAuthorityCertSerialNumber();
    GeneralNames issuers = wanted.getAuthorityCertIssuer();
    X500Name issuer = X500Name.getInstance(candidate.getIssuerX500Principal().getEncoded());
    return (wantedId == null || id == null || wantedId.equals(id))
        && (serial == null || serial.equals(candidate.getSerialNumber()))
        && (issuers == null
            || Stream.of(issuers.getNames())
                .filter(name -> name.getTagNo() == GeneralName.directoryName)
                .allMatch(name -> issuer.equals(X500Name.getInstance(name.getName()))));
  }

  /** Returns when a certificate becomes valid. */
  public static long startMs(X509Certificate certificate) {
    return certificate.getNotBefore().toInstant().toEpochMilli();
  }

  /** Returns when a certificate expires. */
  public static long endMs(X509Certificate certificate) {
    return certificate.getNotAfter().toInstant().toEpochMilli();
  }

  /** Returns a distinguished name for a message. */
  public static String describe(X500Principal name) {
    return Printable.replaceControls(name.getName(), '?');
  }

  static boolean isSelfIssued(X509Certificate certificate) {
    return certificate.getSubjectX500Principal().equals(certificate.getIssuerX500Principal());
  }
}
