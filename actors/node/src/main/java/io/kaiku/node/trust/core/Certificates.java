package io.kaiku.node.trust.core;

import io.kaiku.kernel.access.ServiceNames;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.text.Pem;
import java.io.ByteArrayInputStream;
import java.math.BigInteger;
import java.security.Key;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECKey;
import java.security.interfaces.EdECKey;
import java.security.interfaces.RSAKey;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Objects;

/** Reads X.509 certificates, and the service name in one. */
public final class Certificates {
  /** The most certificates in a chain, including the service's own. */
  static final int MAX_CHAIN = 5;

  /** The size limit of all certificates of a chain together. */
  static final int MAX_CHAIN_BYTES = 9 << 10;

  /** The PEM label of a certificate. */
  public static final String LABEL = "CERTIFICATE";

  // The tags of subject alternative names (RFC 5280, 4.2.1.6).
  private static final int DNS_NAME = 2;
  private static final int URI = 6;

  private static final int MIN_RSA_BITS = 2_048;
  private static final int MAX_RSA_BITS = 8_192;

  private Certificates() {}

  /** Returns the certificates of a PEM file, which must have one. Other blocks are ignored. */
  public static List<X509Certificate> parsePem(Bytes file) throws MalformedException {
    List<X509Certificate> certificates = new ArrayList<>();
    for (Pem block : Pem.parse(file)) {
      if (block.label().equals(LABEL)) {
        certificates.add(decode(block.content()));
      }
    }
    if (certificates.isEmpty()) {
      throw new MalformedException("it contains no certificate in PEM");
    }
    return List.copyOf(certificates);
  }

  /** Decodes exactly one certificate in DER. */
  public static X509Certificate decode(Bytes der) throws MalformedException {
    X509Certificate certificate;
    try {
      certificate =
          (X509Certificate)
              CertificateFactory.getInstance("X.509")
                  .generateCertificate(new ByteArrayInputStream(der.toArray()));
    } catch (CertificateException | RuntimeException e) { // The JDK's parser throws many types.
      throw new MalformedException("a certificate is malformed: " + e.getMessage(), e);
    }
    if (!encode(certificate).equals(der)) {
      throw new MalformedException("a certificate is not in DER, or other bytes follow it");
    }
    return certificate;
  }

  /** Returns the DER form. */
  public static Bytes encode(X509Certificate certificate) {
    try {
      return Bytes.wrap(certificate.getEncoded());
    } catch (CertificateException e) {
      throw new IllegalStateException("a decoded certificate cannot be encoded", e);
    }
  }

  /** Returns the SPIFFE ID of a certificate, or else its first DNS name. */
  public static String serviceOf(X509Certificate certificate) throws MalformedException {
    List<String> ids =
        names(certificate, URI).stream().filter(uri -> uri.startsWith("spiffe://")).toList();
    if (ids.size() > 1) {
      throw new MalformedException("the certificate has several SPIFFE IDs, but may have only one");
    }
    List<String> hosts = names(certificate, DNS_NAME);
    if (ids.isEmpty() && hosts.isEmpty()) {
      throw new MalformedException(
          "the certificate names no service; give it a subjectAltName, such as DNS:billing or"
              + " URI:spiffe://example.org/billing");
    }
    String name = ids.isEmpty() ? hosts.getFirst().toLowerCase(Locale.ROOT) : ids.getFirst();
    if (!ServiceNames.isValid(name)) {
      throw new MalformedException(
          "the name in the certificate is unusable: " + ServiceNames.SYNTAX);
    }
    return name;
  }

  private static List<String> names(X509Certificate certificate, int tag)
      throws MalformedException {
    try {
      Collection<List<?>> all =
          Objects.requireNonNullElse(certificate.getSubjectAlternativeNames(), List.of());
      return all.stream()
          .filter(entry -> entry.getFirst().equals(tag))
          .map(entry -> String.valueOf(entry.get(1)))
          .toList();
    } catch (CertificateException | RuntimeException e) {
      throw new MalformedException("the names in the certificate are malformed", e);
    }
  }

  /** Returns the serial number as {@code openssl x509 -serial} prints it. */
  public static String serialOf(X509Certificate certificate) {
    BigInteger serial = certificate.getSerialNumber().abs();
    String digits = serial.toString(16).toUpperCase(Locale.ROOT);
    return digits.length() % 2 == 0 ? digits : "0" + digits;
  }

  /** Returns the JCA name of the signature algorithm that Kaiku uses with a key. */
  public static String algorithmOf(Key key) throws MalformedException {
    return switch (key) {
      case ECKey ec -> "SHA256withECDSA";
      case EdECKey edwards -> "EdDSA";
      case RSAKey rsa
          when key.getAlgorithm().equals("RSA")
              && rsa.getModulus().bitLength() >= MIN_RSA_BITS
              && rsa.getModulus().bitLength() <= MAX_RSA_BITS ->
          "SHA256withRSA";
      default ->
          throw new MalformedException(
              "the key of a certificate must be ECDSA, Ed25519, or RSA of 2,048 to 8,192 bits");
    };
  }
}
