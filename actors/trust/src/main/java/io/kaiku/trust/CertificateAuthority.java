package io.kaiku.trust;

import io.kaiku.kernel.access.ServiceNames;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.x509.CertificateFiles;
import io.kaiku.kernel.x509.Chains;
import io.kaiku.trust.core.Authorities;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.math.BigInteger;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.PublicKey;
import java.security.SecureRandom;
import java.security.cert.X509Certificate;
import java.security.spec.ECGenParameterSpec;
import java.util.ArrayList;
import java.util.Date;
import java.util.List;
import org.bouncycastle.asn1.ASN1Encodable;
import org.bouncycastle.asn1.ASN1Encoding;
import org.bouncycastle.asn1.ASN1Integer;
import org.bouncycastle.asn1.ASN1OctetString;
import org.bouncycastle.asn1.DERBitString;
import org.bouncycastle.asn1.DERSequence;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x500.X500NameBuilder;
import org.bouncycastle.asn1.x500.style.BCStyle;
import org.bouncycastle.asn1.x509.AlgorithmIdentifier;
import org.bouncycastle.asn1.x509.AuthorityKeyIdentifier;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.ExtensionsGenerator;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.asn1.x509.SubjectKeyIdentifier;
import org.bouncycastle.asn1.x509.SubjectPublicKeyInfo;
import org.bouncycastle.asn1.x509.Time;
import org.bouncycastle.asn1.x509.V3TBSCertificateGenerator;
import org.bouncycastle.asn1.x9.X9ObjectIdentifiers;
import org.bouncycastle.util.IPAddress;

/** A root CA with an ECDSA P-256 key, for a team that has none. It keeps no records. */
public final class CertificateAuthority {
  private static final AlgorithmIdentifier ECDSA_SHA256 =
      new AlgorithmIdentifier(X9ObjectIdentifiers.ecdsa_with_SHA256);
  private static final int SERIAL_BITS = 126;
  private static final int KEY_ID_BYTES = 20;
  private static final int MAX_COMMON_NAME_CHARS = 64;

  private final ServiceCertificate root;

  private CertificateAuthority(ServiceCertificate root) {
    this.root = root;
  }

  /**
   * Returns the CA of an existing certificate and key.
   *
   * @throws MalformedException unless it is a CA's certificate with an ECDSA key
   */
  public static CertificateAuthority of(ServiceCertificate root) throws MalformedException {
    if (root.chain().getFirst().getBasicConstraints() < 0
        || !root.key().getAlgorithm().equals("EC")) {
      throw new MalformedException("it is not the certificate of a CA with an ECDSA key");
    }
    return new CertificateAuthority(root);
  }

  /** Creates a CA with a new key. Its subject is unique, so that its successor's differs. */
  public static CertificateAuthority create(long fromMs, long untilMs) {
    KeyPair keys = newKeys();
    Bytes keyId = keyIdOf(keys.getPublic());
    X500Name name = commonName("Kaiku CA " + keyId.slice(0, 4).hex());
    try {
      var extensions = new ExtensionsGenerator();
      extensions.addExtension(Extension.basicConstraints, true, new BasicConstraints(0));
      extensions.addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.keyCertSign));
      extensions.addExtension(
          Extension.subjectKeyIdentifier, false, new SubjectKeyIdentifier(keyId.toArray()));
      var signer = new ServiceCertificate(List.of(), keys.getPrivate());
      X509Certificate certificate =
          sign(signer, name, template(name, keys.getPublic(), fromMs, untilMs, extensions));
      return new CertificateAuthority(
          new ServiceCertificate(List.of(certificate), keys.getPrivate()));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Creates a CA that is valid at any time. */
  public static CertificateAuthority createTimeless() {
    return create(0, Authorities.NEVER_MS);
  }

  /** Issues a certificate that is valid for as long as the CA, whatever the clocks show. */
  public ServiceCertificate issueTimeless(String service) {
    return issue(service, List.of(), 0, Authorities.NEVER_MS);
  }

  /** Returns the CA's own certificate and key. */
  public ServiceCertificate root() {
    return root;
  }

  /**
   * Issues a certificate with a new key. It ends no later than the CA.
   *
   * @param hosts further DNS names and IP addresses, for a service that also serves TLS
   * @throws IllegalArgumentException if the name is not a service name
   */
  public ServiceCertificate issue(String service, List<String> hosts, long fromMs, long untilMs) {
    if (!ServiceNames.isValid(service)) {
      throw new IllegalArgumentException("'" + service + "' is invalid: " + ServiceNames.SYNTAX);
    }
    X509Certificate authority = root.chain().getFirst();
    List<GeneralName> names = new ArrayList<>();
    names.add(
        new GeneralName(
            service.contains("/") ? GeneralName.uniformResourceIdentifier : GeneralName.dNSName,
            service));
    hosts.forEach(
        host ->
            names.add(
                new GeneralName(
                    IPAddress.isValid(host) ? GeneralName.iPAddress : GeneralName.dNSName, host)));
    KeyPair keys = newKeys();
    try {
      var extensions = new ExtensionsGenerator();
      extensions.addExtension(Extension.basicConstraints, true, new BasicConstraints(false));
      extensions.addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.digitalSignature));
      extensions.addExtension(
          Extension.subjectAlternativeName,
          false,
          new GeneralNames(names.toArray(GeneralName[]::new)));
      byte[] keyId = authority.getExtensionValue(Extension.subjectKeyIdentifier.getId());
      if (keyId != null) {
        extensions.addExtension(
            Extension.authorityKeyIdentifier,
            false,
            new AuthorityKeyIdentifier(
                SubjectKeyIdentifier.getInstance(ASN1OctetString.getInstance(keyId).getOctets())
                    .getKeyIdentifier()));
      }
      X509Certificate certificate =
          sign(
              root,
              X500Name.getInstance(authority.getSubjectX500Principal().getEncoded()),
              template(
                  commonName(service),
                  keys.getPublic(),
                  fromMs,
                  Math.min(untilMs, Chains.endMs(authority)),
                  extensions));
      return new ServiceCertificate(List.of(certificate), keys.getPrivate());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns the hosts with which a certificate was {@linkplain #issue issued}. */
  public static List<String> hostsOf(X509Certificate certificate) {
    try {
      var names = certificate.getSubjectAlternativeNames();
      return names == null
          ? List.of()
          : names.stream().skip(1).map(name -> String.valueOf(name.get(1))).toList();
    } catch (GeneralSecurityException e) {
      throw new IllegalArgumentException("the names of the certificate are malformed", e);
    }
  }

  @SuppressWarnings("JavaUtilDate") // BouncyCastle takes no Instant.
  private static V3TBSCertificateGenerator template(
      X500Name subject, PublicKey key, long fromMs, long untilMs, ExtensionsGenerator extensions) {
    var template = new V3TBSCertificateGenerator();
    template.setSerialNumber(
        new ASN1Integer(new BigInteger(SERIAL_BITS, new SecureRandom()).setBit(SERIAL_BITS)));
    template.setSignature(ECDSA_SHA256);
    template.setSubject(subject);
    template.setSubjectPublicKeyInfo(SubjectPublicKeyInfo.getInstance(key.getEncoded()));
    template.setStartDate(new Time(new Date(fromMs)));
    template.setEndDate(new Time(new Date(untilMs)));
    template.setExtensions(extensions.generate());
    return template;
  }

  private static X509Certificate sign(
      ServiceCertificate signer, X500Name issuer, V3TBSCertificateGenerator template)
      throws IOException {
    template.setIssuer(issuer);
    var body = template.generateTBSCertificate();
    Bytes signature = signer.sign(Bytes.wrap(body.getEncoded(ASN1Encoding.DER)));
    var certificate =
        new DERSequence(
            new ASN1Encodable[] {body, ECDSA_SHA256, new DERBitString(signature.toArray())});
    try {
      return CertificateFiles.decode(Bytes.wrap(certificate.getEncoded(ASN1Encoding.DER)));
    } catch (MalformedException e) {
      throw new IllegalArgumentException(e.getMessage(), e);
    }
  }

  private static X500Name commonName(String name) {
    return new X500NameBuilder()
        .addRDN(BCStyle.CN, name.substring(Math.max(0, name.length() - MAX_COMMON_NAME_CHARS)))
        .build();
  }

  private static Bytes keyIdOf(PublicKey key) {
    return Sha256.of(Bytes.wrap(key.getEncoded())).slice(0, KEY_ID_BYTES);
  }

  private static KeyPair newKeys() {
    try {
      KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
      generator.initialize(new ECGenParameterSpec("secp256r1"));
      return generator.generateKeyPair();
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("this JDK lacks the curve P-256", e);
    }
  }
}
