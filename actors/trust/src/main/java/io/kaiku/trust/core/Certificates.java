package io.kaiku.trust.core;

import io.kaiku.kernel.access.ServiceNames;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.text.Printable;
import io.kaiku.kernel.x509.CertificateExtensions;
import java.math.BigInteger;
import java.security.Key;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECKey;
import java.security.interfaces.EdECKey;
import java.security.interfaces.RSAKey;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/** Reads the name, the serial number and the algorithm of a service's certificate. */
public final class Certificates {
  /** The most certificates in a chain, including the service's own. */
  static final int MAX_CHAIN = 5;

  /** The size limit of all certificates of a chain together. */
  static final int MAX_CHAIN_BYTES = 9 << 10;

  private static final int MIN_RSA_BITS = 2_048;
  private static final int MAX_RSA_BITS = 8_192;

  private Certificates() {}

  /** Returns the SPIFFE ID of a certificate, or else its first DNS name. */
  public static String serviceOf(X509Certificate certificate) throws MalformedException {
    List<String> ids =
        CertificateExtensions.uris(certificate).stream().filter(Spiffe::isId).toList();
    if (ids.size() > 1) {
      throw new MalformedException("the certificate has several SPIFFE IDs, but may have only one");
    }
    List<String> hosts = CertificateExtensions.dnsNames(certificate);
    if (ids.isEmpty() && hosts.isEmpty()) {
      throw new MalformedException(
          "the certificate names no service; give it a subjectAltName, such as DNS:billing or"
              + " URI:spiffe://example.org/billing");
    }
    String name = ids.isEmpty() ? hosts.getFirst().toLowerCase(Locale.ROOT) : ids.getFirst();
    if (!ServiceNames.isValid(name)) {
      throw new MalformedException(
          "the name "
              + Printable.replaceControls(name, '?')
              + " in the certificate is unusable: "
              + ServiceNames.SYNTAX
              + (ids.isEmpty() ? ". " + adviceOn(hosts) : ""));
    }
    return name;
  }

  /**
   * Returns a warning if the service name is probably not the intended one. The name stays, because
   * policies refer to it, and peers of all releases must derive the same one.
   */
  public static Optional<String> nameWarning(X509Certificate certificate)
      throws MalformedException {
    String service = serviceOf(certificate);
    List<String> hosts = CertificateExtensions.dnsNames(certificate);
    String fact = "the service name in the certificate is " + service;
    if (ServiceNames.isShared(service)) {
      return Optional.of(
          fact
              + ", which other services may have too, so that they would share all rights. "
              + adviceOn(hosts));
    }
    return CertificateExtensions.commonNames(certificate).stream()
        .map(name -> name.toLowerCase(Locale.ROOT))
        .filter(name -> !Spiffe.isId(service) && !name.equals(service))
        .filter(name -> ServiceNames.isValid(name) && !ServiceNames.isShared(name))
        .filter(name -> hosts.stream().anyMatch(name::equalsIgnoreCase))
        .findFirst()
        .map(name -> fact + ", not its common name " + name + ". " + adviceOn(hosts));
  }

  private static String adviceOn(List<String> hosts) {
    return "Only the first of its DNS names counts ("
        + Printable.replaceControls(String.join(", ", hosts), '?')
        + "); put the service's own name first, or add a SPIFFE ID";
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
              "the key of the certificate is "
                  + key.getAlgorithm().replace("RSASSA", "RSA")
                  + (key instanceof RSAKey rsa
                      ? " of " + rsa.getModulus().bitLength() + " bits"
                      : "")
                  + ", but must be ECDSA, Ed25519, or plain RSA of 2,048 to 8,192 bits");
    };
  }
}
