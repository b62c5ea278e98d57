package io.kaiku.architecture.certificates;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.trust.ServiceCertificate;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.Date;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.bouncycastle.asn1.ASN1Encodable;
import org.bouncycastle.asn1.ASN1Integer;
import org.bouncycastle.asn1.ASN1ObjectIdentifier;
import org.bouncycastle.asn1.DERBitString;
import org.bouncycastle.asn1.DERSequence;
import org.bouncycastle.asn1.DERUTF8String;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.AlgorithmIdentifier;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.Extensions;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.GeneralSubtree;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.asn1.x509.NameConstraints;
import org.bouncycastle.asn1.x509.OtherName;
import org.bouncycastle.asn1.x509.SubjectPublicKeyInfo;
import org.bouncycastle.asn1.x509.Time;
import org.bouncycastle.asn1.x509.V3TBSCertificateGenerator;
import org.bouncycastle.asn1.x9.X9ObjectIdentifiers;

/** A certificate that a test can change in any way until it is first signed. */
final class Draft {
  static final long NOW = System.currentTimeMillis();
  static final long DAY = 86_400_000;

  private static final AtomicLong SERIALS = new AtomicLong();

  final KeyPair keys;
  private final Map<ASN1ObjectIdentifier, Extension> extensions = new LinkedHashMap<>();
  private final Draft issuer;
  private String subject;
  private long fromMs = NOW - 30 * DAY;
  private long untilMs = NOW + 30 * DAY;
  private X509Certificate signed;

  private Draft(String subject, KeyPair keys, Draft issuer) {
    this.subject = subject;
    this.keys = keys;
    this.issuer = issuer == null ? this : issuer;
  }

  static Draft root(String name) {
    return new Draft("O=shop,CN=" + name, newKeys("EC", 256), null).asCa();
  }

  Draft ca(String name) {
    return new Draft("O=shop,CN=" + name, newKeys("EC", 256), this).asCa();
  }

  /** Issues a certificate for names such as {@code DNS:billing}. */
  Draft leaf(String... names) {
    return leaf(newKeys("EC", 256), names);
  }

  Draft leaf(KeyPair own, String... names) {
    return new Draft("O=shop,CN=a service", own, this).names(names);
  }

  /** Returns a CA with the same subject and key from an issuer, which is null for a root. */
  Draft reissuedBy(Draft other) {
    return new Draft(subject, keys, other).asCa();
  }

  private Draft asCa() {
    return with(Extension.basicConstraints, true, new BasicConstraints(true));
  }

  Draft subject(String name) {
    subject = name;
    return this;
  }

  /** Sets the validity period, in days from now. */
  Draft days(int from, int until) {
    fromMs = NOW + from * DAY;
    untilMs = NOW + until * DAY;
    return this;
  }

  Draft names(String... names) {
    return with(
        Extension.subjectAlternativeName,
        false,
        new GeneralNames(Stream.of(names).map(Draft::nameOf).toArray(GeneralName[]::new)));
  }

  Draft permits(String name) {
    return constrains(true, true, name);
  }

  Draft constrains(boolean isCritical, boolean permits, String... names) {
    var trees =
        Stream.of(names)
            .map(name -> new GeneralSubtree(nameOf(name)))
            .toArray(GeneralSubtree[]::new);
    return with(
        Extension.nameConstraints,
        isCritical,
        new NameConstraints(permits ? trees : null, permits ? null : trees));
  }

  Draft pathLength(int limit) {
    return with(Extension.basicConstraints, true, new BasicConstraints(limit));
  }

  Draft usage(int bits) {
    return with(Extension.keyUsage, true, new KeyUsage(bits));
  }

  Draft purpose(KeyPurposeId purpose) {
    return with(Extension.extendedKeyUsage, false, new ExtendedKeyUsage(purpose));
  }

  Draft with(ASN1ObjectIdentifier type, boolean isCritical, ASN1Encodable value) {
    return with(unchecked(() -> Extension.create(type, isCritical, value)));
  }

  Draft with(Extension extension) {
    extensions.put(extension.getExtnId(), extension);
    return this;
  }

  Draft without(ASN1ObjectIdentifier type) {
    extensions.remove(type);
    return this;
  }

  private static GeneralName nameOf(String text) {
    String value = text.substring(text.indexOf(':') + 1);
    return switch (text.substring(0, text.indexOf(':'))) {
      case "DNS" -> new GeneralName(GeneralName.dNSName, value);
      case "URI" -> new GeneralName(GeneralName.uniformResourceIdentifier, value);
      case "IP" -> new GeneralName(GeneralName.iPAddress, value);
      case "email" -> new GeneralName(GeneralName.rfc822Name, value);
      case "dirName" -> new GeneralName(GeneralName.directoryName, value);
      case "RID" -> new GeneralName(GeneralName.registeredID, value);
      default ->
          new GeneralName(
              GeneralName.otherName,
              new OtherName(new ASN1ObjectIdentifier(value), new DERUTF8String("a@b.example")));
    };
  }

  X509Certificate certificate() {
    if (signed == null) {
      signed = unchecked(this::sign);
    }
    return signed;
  }

  @SuppressWarnings("JavaUtilDate") // BouncyCastle takes no Instant.
  private X509Certificate sign() throws IOException, GeneralSecurityException {
    var algorithm = new AlgorithmIdentifier(X9ObjectIdentifiers.ecdsa_with_SHA256);
    var template = new V3TBSCertificateGenerator();
    template.setSerialNumber(new ASN1Integer(SERIALS.incrementAndGet()));
    template.setSignature(algorithm);
    template.setIssuer(new X500Name(issuer.subject));
    template.setSubject(new X500Name(subject));
    template.setSubjectPublicKeyInfo(
        SubjectPublicKeyInfo.getInstance(keys.getPublic().getEncoded()));
    template.setStartDate(new Time(new Date(fromMs)));
    template.setEndDate(new Time(new Date(untilMs)));
    if (!extensions.isEmpty()) {
      template.setExtensions(new Extensions(extensions.values().toArray(Extension[]::new)));
    }
    var body = template.generateTBSCertificate();
    Bytes signature =
        new ServiceCertificate(List.of(), issuer.keys.getPrivate())
            .sign(Bytes.wrap(body.getEncoded()));
    var whole =
        new DERSequence(
            new ASN1Encodable[] {body, algorithm, new DERBitString(signature.toArray())});
    return (X509Certificate)
        CertificateFactory.getInstance("X.509")
            .generateCertificate(new ByteArrayInputStream(whole.getEncoded()));
  }

  static List<X509Certificate> certificates(List<Draft> drafts) {
    return drafts.stream().map(Draft::certificate).toList();
  }

  static String pem(List<Draft> drafts) {
    return ServiceCertificate.toPem(certificates(drafts));
  }

  static KeyPair newKeys(String algorithm, int bits) {
    KeyPairGenerator generator = unchecked(() -> KeyPairGenerator.getInstance(algorithm));
    generator.initialize(bits);
    return generator.generateKeyPair();
  }

  private static <T> T unchecked(Callable<T> action) {
    try {
      return action.call();
    } catch (Exception e) {
      throw new IllegalStateException("cannot create a certificate", e);
    }
  }
}
