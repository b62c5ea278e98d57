package io.kaiku.kernel.x509;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.PrivateKeyDer;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.text.Pem;
import io.kaiku.kernel.text.Printable;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.bouncycastle.asn1.ASN1Encodable;
import org.bouncycastle.asn1.ASN1InputStream;
import org.bouncycastle.asn1.ASN1ObjectIdentifier;
import org.bouncycastle.asn1.ASN1Sequence;
import org.bouncycastle.asn1.ASN1TaggedObject;
import org.bouncycastle.asn1.pkcs.PrivateKeyInfo;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x9.X9ObjectIdentifiers;

/** Parses the content of certificate files and of their key files. */
public final class CertificateFiles {
  /** The PEM label of a certificate. */
  public static final String LABEL = "CERTIFICATE";

  /** OpenSSL's label for a certificate that is followed by its trusted and rejected uses. */
  static final String TRUSTED_LABEL = "TRUSTED CERTIFICATE";

  /** A certificate, and whether the trust settings in its block restrict its uses. */
  record Entry(X509Certificate certificate, boolean isRestricted) {}

  private CertificateFiles() {}

  /**
   * Returns the certificates of a PEM file, which must have one. Other blocks are ignored. Use
   * {@link TrustAnchors#parse} for a file of trusted CAs.
   */
  public static List<X509Certificate> parse(Bytes file) throws MalformedException {
    return entries(file).stream().map(Entry::certificate).toList();
  }

  static List<Entry> entries(Bytes file) throws MalformedException {
    List<Pem> blocks = Pem.parse(file);
    List<Entry> entries = new ArrayList<>();
    for (Pem block : blocks) {
      switch (block.label()) {
        case LABEL, "X509 CERTIFICATE" -> entries.add(new Entry(decode(block.content()), false));
        case TRUSTED_LABEL -> entries.add(decodeTrusted(block.content()));
        default -> {}
      }
    }
    if (entries.isEmpty()) {
      throw absent("certificate", blocks);
    }
    return entries;
  }

  private static Entry decodeTrusted(Bytes content) throws MalformedException {
    try (var input = new ASN1InputStream(content.toArray())) {
      X509Certificate certificate = decode(Bytes.wrap(input.readObject().getEncoded()));
      ASN1Sequence settings = ASN1Sequence.getInstance(input.readObject());
      return new Entry(
          certificate,
          settings != null && Stream.of(settings.toArray()).anyMatch(CertificateFiles::restricts));
    } catch (IOException | RuntimeException e) { // BouncyCastle throws many types.
      throw new MalformedException(
          "a " + TRUSTED_LABEL + " is malformed: " + Causes.describe(e), e);
    }
  }

  /** The trusted uses are an untagged sequence, and the rejected ones have the tag 0. */
  private static boolean restricts(ASN1Encodable setting) {
    return switch (setting) {
      case ASN1Sequence trusted ->
          !List.of(trusted.toArray()).contains(KeyPurposeId.anyExtendedKeyUsage.toOID());
      case ASN1TaggedObject tagged -> tagged.getTagNo() == 0;
      default -> false;
    };
  }

  private static MalformedException absent(String wanted, List<Pem> blocks) {
    return new MalformedException(
        "it contains no "
            + wanted
            + " in PEM"
            + (blocks.isEmpty()
                ? ""
                : ", but a block with the label "
                    + Printable.replaceControls(blocks.getFirst().label(), '?')));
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
      throw new MalformedException("a certificate is malformed: " + Causes.describe(e), e);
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

  /** Reads the only private key of a PEM file, in PKCS #8, SEC 1 or PKCS #1. */
  public static PrivateKey parseKey(Bytes file) throws MalformedException {
    List<Pem> blocks = Pem.parse(file);
    List<Pem> keys =
        blocks.stream().filter(block -> block.label().endsWith("PRIVATE KEY")).toList();
    if (keys.size() != 1) {
      throw keys.isEmpty()
          ? absent("private key", blocks)
          : new MalformedException("it contains several private keys");
    }
    if (keys.getFirst().hasHeaders() || keys.getFirst().label().startsWith("ENCRYPTED")) {
      throw new MalformedException("the key has a password; remove it with `openssl pkey`");
    }
    try {
      PrivateKeyInfo info = PrivateKeyDer.parse(keys.getFirst().content());
      ASN1ObjectIdentifier type = info.getPrivateKeyAlgorithm().getAlgorithm();
      return KeyFactory.getInstance(
              type.equals(X9ObjectIdentifiers.id_ecPublicKey) ? "EC" : type.getId())
          .generatePrivate(new PKCS8EncodedKeySpec(info.getEncoded()));
    } catch (IOException | GeneralSecurityException | RuntimeException e) {
      throw new MalformedException("the key is damaged or of an unsupported type", e);
    }
  }
}
