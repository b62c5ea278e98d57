package io.kaiku.wire.tls;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.NativeCrypto;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PublicKey;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.Fault;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.PrivateKey;
import java.security.Provider;
import java.security.SecureRandom;
import java.security.Signature;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.ECGenParameterSpec;
import java.security.spec.X509EncodedKeySpec;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Locale;
import org.bouncycastle.asn1.ASN1BitString;
import org.bouncycastle.asn1.ASN1Encodable;
import org.bouncycastle.asn1.ASN1Integer;
import org.bouncycastle.asn1.ASN1ObjectIdentifier;
import org.bouncycastle.asn1.ASN1OctetString;
import org.bouncycastle.asn1.ASN1Sequence;
import org.bouncycastle.asn1.ASN1TaggedObject;
import org.bouncycastle.asn1.ASN1UTF8String;
import org.bouncycastle.asn1.BERTags;
import org.bouncycastle.asn1.DERBitString;
import org.bouncycastle.asn1.DERGeneralizedTime;
import org.bouncycastle.asn1.DEROctetString;
import org.bouncycastle.asn1.DERSequence;
import org.bouncycastle.asn1.DERUTCTime;
import org.bouncycastle.asn1.DERUTF8String;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.AlgorithmIdentifier;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.Extensions;
import org.bouncycastle.asn1.x509.SubjectPublicKeyInfo;
import org.bouncycastle.asn1.x509.Time;
import org.bouncycastle.asn1.x509.V3TBSCertificateGenerator;
import org.bouncycastle.asn1.x9.X9ObjectIdentifiers;

/**
 * A self-signed certificate with its private key, which authenticates a peer in TLS and QUIC. An
 * extension contains the peer's identity key and its signature over the certificate's key (libp2p
 * specs: tls, "Peer Authentication").
 *
 * @param certificate the certificate, which is valid at any time
 * @param key the certificate's private key, on the curve P-256, which all peers support
 */
public record PeerCertificate(X509Certificate certificate, PrivateKey key) {
  private static final String SIGNED_KEY = "1.3.6.1.4.1.53594.1.1";

  /** The extension that contains the network name. Other implementations ignore it. */
  private static final String NETWORK = "1.3.6.1.4.1.53594.1.52458";

  private static final int MAX_NETWORK_BYTES = 64;

  // Field indexes in a version 3 TBSCertificate, and the tag of its extensions.
  private static final int VALIDITY = 4;
  private static final int PUBLIC_KEY = 6;
  private static final int EXTENSIONS = 3;
  private static final Bytes SIGNED_PREFIX = Bytes.utf8("libp2p-tls-handshake:");
  private static final AlgorithmIdentifier ALGORITHM =
      new AlgorithmIdentifier(X9ObjectIdentifiers.ecdsa_with_SHA256);

  private static final X500Name NAME = new X500Name("O=kaiku");

  // A fixed validity period lets a peer with a wrong clock connect, and hides when a peer started.
  private static final Time NOT_BEFORE = new Time(new DERUTCTime("700101000000Z"));
  private static final Time NOT_AFTER = new Time(new DERGeneralizedTime("40960101000000Z"));

  private static final int TIME_DIGITS = 14;
  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("uuuuMMddHHmmss", Locale.ROOT);

  /**
   * The identity in a verified certificate.
   *
   * @param key the peer's identity key
   * @param network the network name that the peer declared, or empty if it declared none
   * @param notAfter the end of the certificate's validity
   */
  public record VerifiedIdentity(PublicKey key, String network, Instant notAfter) {}

  /**
   * Generates a new key and a certificate for it.
   *
   * @param network the local network name, or empty for none
   */
  public static PeerCertificate of(Identity identity, String network, SecureRandom random) {
    try {
      Provider provider = providerOf("EC");
      KeyPairGenerator keys = KeyPairGenerator.getInstance("EC", provider);
      keys.initialize(new ECGenParameterSpec("secp256r1"), random);
      KeyPair pair = keys.generateKeyPair();
      Bytes spki = Bytes.wrap(pair.getPublic().getEncoded());
      Bytes signature = identity.sign(SIGNED_PREFIX.concat(spki));
      DERSequence signedKey =
          new DERSequence(
              new ASN1Encodable[] {
                new DEROctetString(identity.publicKey().encoded().toArray()),
                new DEROctetString(signature.toArray())
              });
      V3TBSCertificateGenerator content = new V3TBSCertificateGenerator();
      content.setSerialNumber(new ASN1Integer(new BigInteger(63, random)));
      content.setSignature(ALGORITHM);
      content.setIssuer(NAME);
      content.setSubject(NAME);
      content.setStartDate(NOT_BEFORE);
      content.setEndDate(NOT_AFTER);
      content.setSubjectPublicKeyInfo(SubjectPublicKeyInfo.getInstance(spki.toArray()));
      Extension identityExtension = extension(SIGNED_KEY, signedKey);
      content.setExtensions(
          new Extensions(
              network.isEmpty()
                  ? new Extension[] {identityExtension}
                  : new Extension[] {
                    identityExtension, extension(NETWORK, new DERUTF8String(network))
                  }));
      ASN1Encodable unsigned = content.generateTBSCertificate();
      Signature signer = Signature.getInstance("SHA256withECDSA", provider);
      signer.initSign(pair.getPrivate(), random);
      signer.update(encoded(unsigned));
      byte[] signed =
          new DERSequence(
                  new ASN1Encodable[] {unsigned, ALGORITHM, new DERBitString(signer.sign())})
              .getEncoded("DER");
      return new PeerCertificate(parse(signed), pair.getPrivate());
    } catch (GeneralSecurityException | IOException e) {
      throw new IllegalStateException("this JDK cannot create a P-256 certificate", e);
    }
  }

  private static Extension extension(String oid, ASN1Encodable value) throws IOException {
    return new Extension(
        new ASN1ObjectIdentifier(oid), false, value.toASN1Primitive().getEncoded());
  }

  private static X509Certificate parse(byte[] der) throws GeneralSecurityException {
    return (X509Certificate)
        CertificateFactory.getInstance("X.509").generateCertificate(new ByteArrayInputStream(der));
  }

  /**
   * Verifies the certificate chain of a remote peer and returns its identity. The TLS handshake
   * must separately prove possession of the certificate's key.
   *
   * <p>The certificate is parsed here (RFC 5280, section 4.1) because libraries reject certificates
   * with an empty issuer, which rust-libp2p sends.
   *
   * @throws WireException if the chain does not establish an identity
   */
  public static VerifiedIdentity verify(X509Certificate[] chain, Instant now) throws WireException {
    if (chain.length != 1) {
      throw invalid("the peer must present exactly one certificate, not " + chain.length);
    }
    try {
      ASN1Sequence certificate = ASN1Sequence.getInstance(chain[0].getEncoded());
      ASN1Sequence content = ASN1Sequence.getInstance(certificate.getObjectAt(0));
      ASN1Sequence validity = ASN1Sequence.getInstance(content.getObjectAt(VALIDITY));
      if (now.isBefore(instant(validity, 0)) || now.isAfter(instant(validity, 1))) {
        throw invalid("the certificate is not valid now; do the clocks of both sides agree?");
      }
      byte[] certificateKey = encoded(content.getObjectAt(PUBLIC_KEY));
      checkSignature(certificate, certificateKey);
      Extensions extensions = extensions(content);
      ASN1Sequence signedKey = ASN1Sequence.getInstance(value(extensions, SIGNED_KEY));
      PublicKey key = PublicKey.decode(octets(signedKey, 0));
      Bytes signed = SIGNED_PREFIX.concat(Bytes.wrap(certificateKey));
      if (signedKey.size() != 2 || !key.verify(signed, octets(signedKey, 1))) {
        throw invalid("the identity key did not sign the certificate's key");
      }
      return new VerifiedIdentity(key, network(extensions), instant(validity, 1));
    } catch (MalformedException
        | GeneralSecurityException
        | IOException
        | IllegalArgumentException
        | IllegalStateException
        | IndexOutOfBoundsException
        | DateTimeException e) {
      throw new WireException(
          Fault.BAD_IDENTITY, "tls: invalid certificate: " + Causes.describe(e), e);
    }
  }

  /** Reads a time, which is in UTC (RFC 5280, 4.1.2.5). Bouncy Castle's own parser is slow. */
  private static Instant instant(ASN1Sequence validity, int index) {
    String text = Time.getInstance(validity.getObjectAt(index)).getTime();
    return LocalDateTime.from(TIME.parse(text.substring(0, TIME_DIGITS))).toInstant(ZoneOffset.UTC);
  }

  private static Extensions extensions(ASN1Sequence content) {
    ASN1TaggedObject last =
        ASN1TaggedObject.getInstance(
            content.getObjectAt(content.size() - 1), BERTags.CONTEXT_SPECIFIC, EXTENSIONS);
    return Extensions.getInstance(last.getExplicitBaseObject());
  }

  private static void checkSignature(ASN1Sequence certificate, byte[] certificateKey)
      throws GeneralSecurityException, IOException {
    String oid = AlgorithmIdentifier.getInstance(certificate.getObjectAt(1)).getAlgorithm().getId();
    String algorithm =
        switch (oid) {
          case "1.2.840.10045.4.3.2" -> "SHA256withECDSA";
          case "1.2.840.10045.4.3.3" -> "SHA384withECDSA";
          case "1.2.840.10045.4.3.4" -> "SHA512withECDSA";
          case "1.3.101.112" -> "Ed25519";
          case "1.2.840.113549.1.1.11" -> "SHA256withRSA";
          default -> throw new IllegalArgumentException("unsupported signature algorithm " + oid);
        };
    String keyAlgorithm =
        algorithm.endsWith("ECDSA") ? "EC" : algorithm.endsWith("RSA") ? "RSA" : algorithm;
    Provider provider = providerOf(keyAlgorithm);
    Signature signature = Signature.getInstance(algorithm, provider);
    signature.initVerify(
        KeyFactory.getInstance(keyAlgorithm, provider)
            .generatePublic(new X509EncodedKeySpec(certificateKey)));
    signature.update(encoded(certificate.getObjectAt(0)));
    if (!signature.verify(ASN1BitString.getInstance(certificate.getObjectAt(2)).getOctets())) {
      throw new IllegalArgumentException("its self-signature is invalid");
    }
  }

  /**
   * Returns the provider for a key algorithm. Nearly all certificates use P-256, for which native
   * code is ten times as fast.
   */
  private static Provider providerOf(String keyAlgorithm) throws GeneralSecurityException {
    Provider nativeProvider = keyAlgorithm.equals("EC") ? NativeCrypto.ciphers() : null;
    return nativeProvider != null
        ? nativeProvider
        : KeyFactory.getInstance(keyAlgorithm).getProvider();
  }

  private static byte[] encoded(ASN1Encodable value) throws IOException {
    return value.toASN1Primitive().getEncoded("DER");
  }

  private static Bytes octets(ASN1Sequence of, int index) {
    return Bytes.wrap(ASN1OctetString.getInstance(of.getObjectAt(index)).getOctets());
  }

  private static String network(Extensions extensions) {
    if (extensions.getExtension(new ASN1ObjectIdentifier(NETWORK)) == null) {
      return "";
    }
    String name = ASN1UTF8String.getInstance(value(extensions, NETWORK)).getString();
    if (name.getBytes(StandardCharsets.UTF_8).length > MAX_NETWORK_BYTES) {
      throw new IllegalArgumentException("its network name is too long");
    }
    return name;
  }

  /**
   * Returns the value of a required extension. Rejects a certificate with an unknown critical
   * extension.
   */
  private static byte[] value(Extensions extensions, String oid) {
    if (extensions.getExtension(new ASN1ObjectIdentifier(oid)) == null) {
      throw new IllegalArgumentException("it has no extension " + oid);
    }
    for (ASN1ObjectIdentifier critical : extensions.getCriticalExtensionOIDs()) {
      if (!critical.getId().equals(SIGNED_KEY)) {
        throw new IllegalArgumentException("it has an unknown critical extension: " + critical);
      }
    }
    return extensions.getExtension(new ASN1ObjectIdentifier(oid)).getExtnValue().getOctets();
  }

  private static WireException invalid(String detail) {
    return new WireException(Fault.BAD_IDENTITY, "tls: " + detail);
  }
}
