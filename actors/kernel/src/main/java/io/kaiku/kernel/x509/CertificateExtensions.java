package io.kaiku.kernel.x509;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.stream.Stream;
import org.bouncycastle.asn1.ASN1BitString;
import org.bouncycastle.asn1.ASN1ObjectIdentifier;
import org.bouncycastle.asn1.ASN1OctetString;
import org.bouncycastle.asn1.ASN1String;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x500.style.BCStyle;
import org.bouncycastle.asn1.x509.AuthorityKeyIdentifier;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.CRLDistPoint;
import org.bouncycastle.asn1.x509.Certificate;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.Extensions;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.asn1.x509.NameConstraints;
import org.bouncycastle.asn1.x509.SubjectKeyIdentifier;
import org.jspecify.annotations.Nullable;

/**
 * Reads the extensions and names of a certificate. The JDK treats an extension that it cannot parse
 * as absent unless it is critical, which would lift the restriction in it.
 */
public final class CertificateExtensions {
  private static final String NETSCAPE_TYPE = "2.16.840.1.113730.1.1";

  /** The extensions that may be critical. */
  private static final List<ASN1ObjectIdentifier> KNOWN =
      List.of(
          Extension.basicConstraints,
          Extension.keyUsage,
          Extension.extendedKeyUsage,
          Extension.subjectAlternativeName,
          Extension.nameConstraints,
          Extension.certificatePolicies,
          Extension.policyConstraints,
          Extension.policyMappings,
          Extension.inhibitAnyPolicy,
          Extension.cRLDistributionPoints,
          new ASN1ObjectIdentifier(NETSCAPE_TYPE));

  /**
   * Address blocks, AS numbers (RFC 3779) and proxies (RFC 3820) have validation rules of their
   * own.
   */
  private static final List<String> UNSUPPORTED =
      List.of("1.3.6.1.5.5.7.1.7", "1.3.6.1.5.5.7.1.8", "1.3.6.1.5.5.7.1.14");

  private CertificateExtensions() {}

  /** Returns the values of the common names in the subject. */
  public static List<String> commonNames(X509Certificate certificate) {
    return attributes(certificate, BCStyle.CN);
  }

  static List<String> attributes(X509Certificate certificate, ASN1ObjectIdentifier type) {
    return Stream.of(subjectOf(certificate).getRDNs(type))
        .flatMap(rdn -> Stream.of(rdn.getTypesAndValues()))
        .filter(attribute -> attribute.getType().equals(type))
        .map(attribute -> attribute.getValue() instanceof ASN1String text ? text.getString() : "")
        .toList();
  }

  static X500Name subjectOf(X509Certificate certificate) {
    return X500Name.getInstance(certificate.getSubjectX500Principal().getEncoded());
  }

  /** Returns the DNS names among the subject alternative names, in their order. */
  public static List<String> dnsNames(X509Certificate certificate) throws MalformedException {
    return texts(certificate, GeneralName.dNSName);
  }

  /** Returns the URIs among the subject alternative names. */
  public static List<String> uris(X509Certificate certificate) throws MalformedException {
    return texts(certificate, GeneralName.uniformResourceIdentifier);
  }

  private static List<String> texts(X509Certificate certificate, int form)
      throws MalformedException {
    try {
      return alternativeNames(certificate).stream()
          .filter(name -> name.getTagNo() == form)
          .map(CertificateExtensions::textOf)
          .toList();
    } catch (RuntimeException e) {
      throw new MalformedException("the names in the certificate are malformed", e);
    }
  }

  static List<GeneralName> alternativeNames(X509Certificate certificate) {
    var names = GeneralNames.getInstance(valueOf(certificate, Extension.subjectAlternativeName));
    return names == null ? List.of() : List.of(names.getNames());
  }

  static String textOf(GeneralName name) {
    return ((ASN1String) name.getName()).getString();
  }

  /** Returns the encoded value of an extension, or null if the certificate lacks it. */
  static byte @Nullable [] valueOf(X509Certificate certificate, ASN1ObjectIdentifier type) {
    byte[] wrapped = certificate.getExtensionValue(type.getId());
    return wrapped == null ? null : ASN1OctetString.getInstance(wrapped).getOctets();
  }

  /** Checks that every extension that could restrict a certificate is understood. */
  static void check(X509Certificate certificate, String subject) throws MalformedException {
    Extensions all;
    try {
      all =
          Certificate.getInstance(CertificateFiles.encode(certificate).toArray())
              .getTBSCertificate()
              .getExtensions();
    } catch (RuntimeException e) {
      throw new MalformedException(subject + " is malformed: " + Causes.describe(e), e);
    }
    if (all == null) {
      return;
    }
    for (ASN1ObjectIdentifier type : all.getExtensionOIDs()) {
      Extension extension = all.getExtension(type);
      if (UNSUPPORTED.contains(type.getId()) || (extension.isCritical() && !KNOWN.contains(type))) {
        throw new MalformedException(
            subject
                + " has the unsupported "
                + (extension.isCritical() ? "critical " : "")
                + "extension "
                + type
                + "; issue it without that");
      }
      try {
        var unused = parse(extension);
      } catch (RuntimeException e) { // BouncyCastle throws many types.
        throw new MalformedException(subject + " has the malformed extension " + type, e);
      }
    }
  }

  private static Object parse(Extension extension) {
    return switch (extension.getExtnId().getId()) {
      case "2.5.29.14" -> SubjectKeyIdentifier.getInstance(extension.getParsedValue());
      case "2.5.29.15" -> KeyUsage.getInstance(extension.getParsedValue());
      case "2.5.29.17" -> GeneralNames.getInstance(extension.getParsedValue());
      case "2.5.29.19" -> BasicConstraints.getInstance(extension.getParsedValue());
      case "2.5.29.30" -> NameConstraints.getInstance(extension.getParsedValue());
      case "2.5.29.31" ->
          CRLDistPoint.getInstance(extension.getParsedValue()).getDistributionPoints();
      case "2.5.29.35" -> AuthorityKeyIdentifier.getInstance(extension.getParsedValue());
      case "2.5.29.37" -> ExtendedKeyUsage.getInstance(extension.getParsedValue());
      case NETSCAPE_TYPE -> ASN1BitString.getInstance(extension.getParsedValue());
      default -> extension;
    };
  }
}
