package io.kaiku.wire.tls;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.NativeCrypto;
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
import java.time.Duration;
import java.time.Instant;
import java.util.Date;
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
import org.bouncycastle.asn1.DEROctetString;
import org.bouncycastle.asn1.DERSequence;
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
 * A self-signed certificate whose key an identity vouches for, and that key (libp2p specs: tls,
 * "Peer Authentication"). TLS and QUIC prove with it who we are.
 *
 * @param certificate is valid for a hundred years
 * @param key of a curve that every peer knows, P-256
 */
public record PeerCertificate(X509Certificate certificate, PrivateKey key) {
  private static final String SIGNED_KEY = "1.3.6.1.4.1.53594.1.1";

  /** Names the network that the peer belongs to; others pass over it. */
  private static final String NETWORK = "1.3.6.1.4.1.53594.1.52458";

  private static final int MAX_NETWORK_BYTES = 64;

  // Where things are in a certificate of version 3, and the tag of its extensions.
  private static final int VALIDITY = 4;
  private static final int PUBLIC_KEY = 6;
  private static final int EXTENSIONS = 3;
  private static final Bytes SIGNED_PREFIX = Bytes.utf8("libp2p-tls-handshake:");
  private static final AlgorithmIdentifier ALGORITHM =
      new AlgorithmIdentifier(X9ObjectIdentifiers.ecdsa_with_SHA256);

  /** Clocks differ. */
  private static final Duration BEFORE = Duration.ofDays(1);

  private static final Duration AFTER = Duration.ofDays(36_500);

  /**
   * What a certificate proves.
   *
   * @param key of the peer
   * @param network that it says it belongs to; empty if it names none
   */
  public record VerifiedIdentity(PublicKey key, String network) {}

  /**
   * A certificate with a key of its own.
   *
   * @param network the name of the network that we belong to; empty: none
   */
  public static PeerCertificate of(
      Identity identity, String network, Instant now, SecureRandom random) {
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
      content.setIssuer(new X500Name("O=kaiku"));
      content.setSubject(new X500Name("O=kaiku"));
      content.setStartDate(new Time(Date.from(now.minus(BEFORE))));
      content.setEndDate(new Time(Date.from(now.plus(AFTER))));
      content.setSubjectPublicKeyInfo(SubjectPublicKeyInfo.getInstance(spki.toArray()));
      Extension identified = extension(SIGNED_KEY, signedKey);
      content.setExtensions(
          new Extensions(
              network.isEmpty()
                  ? new Extension[] {identified}
                  : new Extension[] {identified, extension(NETWORK, new DERUTF8String(network))}));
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
      throw new IllegalStateException("this Java makes no certificates of P-256", e);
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
   * Who a peer is that has shown these certificates, and has proved that it has the key of the
   * first. Libraries read no certificate without an issuer, such as those of rust-libp2p, so that
   * is done here (RFC 5280, 4.1).
   *
   * @throws WireException if that is not certain
   */
  public static VerifiedIdentity verify(X509Certificate[] chain, Instant now) throws WireException {
    if (chain.length != 1) {
      throw refused("one certificate proves who a peer is, not " + chain.length);
    }
    try {
      ASN1Sequence shown = ASN1Sequence.getInstance(chain[0].getEncoded());
      ASN1Sequence content = ASN1Sequence.getInstance(shown.getObjectAt(0));
      ASN1Sequence valid = ASN1Sequence.getInstance(content.getObjectAt(VALIDITY));
      if (now.isBefore(instant(valid, 0)) || now.isAfter(instant(valid, 1))) {
        throw refused("the certificate is not valid now; do the clocks of both sides agree?");
      }
      byte[] ownKey = encoded(content.getObjectAt(PUBLIC_KEY));
      checkSignature(shown, ownKey);
      Extensions extensions = extensions(content);
      ASN1Sequence signedKey = ASN1Sequence.getInstance(value(extensions, SIGNED_KEY));
      PublicKey key = PublicKey.decode(octets(signedKey, 0));
      Bytes signed = SIGNED_PREFIX.concat(Bytes.wrap(ownKey));
      if (signedKey.size() != 2 || !key.verify(signed, octets(signedKey, 1))) {
        throw refused("the identity key did not sign the certificate's key");
      }
      return new VerifiedIdentity(key, network(extensions));
    } catch (MalformedException
        | GeneralSecurityException
        | IOException
        | IllegalArgumentException
        | IllegalStateException e) {
      throw refused("the certificate proves nothing: " + e.getMessage());
    }
  }

  private static Instant instant(ASN1Sequence valid, int index) {
    return Time.getInstance(valid.getObjectAt(index)).getDate().toInstant();
  }

  private static Extensions extensions(ASN1Sequence content) {
    ASN1TaggedObject last =
        ASN1TaggedObject.getInstance(
            content.getObjectAt(content.size() - 1), BERTags.CONTEXT_SPECIFIC, EXTENSIONS);
    return Extensions.getInstance(last.getExplicitBaseObject());
  }

  private static void checkSignature(ASN1Sequence shown, byte[] ownKey)
      throws GeneralSecurityException, IOException {
    String oid = AlgorithmIdentifier.getInstance(shown.getObjectAt(1)).getAlgorithm().getId();
    String algorithm =
        switch (oid) {
          case "1.2.840.10045.4.3.2" -> "SHA256withECDSA";
          case "1.2.840.10045.4.3.3" -> "SHA384withECDSA";
          case "1.2.840.10045.4.3.4" -> "SHA512withECDSA";
          case "1.3.101.112" -> "Ed25519";
          case "1.2.840.113549.1.1.11" -> "SHA256withRSA";
          default -> throw new IllegalArgumentException("it is signed by the algorithm " + oid);
        };
    String kind =
        algorithm.endsWith("ECDSA") ? "EC" : algorithm.endsWith("RSA") ? "RSA" : algorithm;
    Provider provider = providerOf(kind);
    Signature signature = Signature.getInstance(algorithm, provider);
    signature.initVerify(
        KeyFactory.getInstance(kind, provider).generatePublic(new X509EncodedKeySpec(ownKey)));
    signature.update(encoded(shown.getObjectAt(0)));
    if (!signature.verify(ASN1BitString.getInstance(shown.getObjectAt(2)).getOctets())) {
      throw new IllegalArgumentException("it is not signed by itself");
    }
  }

  /** Native code is ten times as fast as Java with P-256, which nearly all certificates have. */
  private static Provider providerOf(String kind) throws GeneralSecurityException {
    Provider faster = kind.equals("EC") ? NativeCrypto.ciphers() : null;
    return faster != null ? faster : KeyFactory.getInstance(kind).getProvider();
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
      throw new IllegalArgumentException("the name of its network is too long");
    }
    return name;
  }

  /** The value of an extension; one that is critical must be known to us. */
  private static byte[] value(Extensions extensions, String oid) {
    if (extensions.getExtension(new ASN1ObjectIdentifier(oid)) == null) {
      throw new IllegalArgumentException("it has no extension " + oid);
    }
    for (ASN1ObjectIdentifier critical : extensions.getCriticalExtensionOIDs()) {
      if (!critical.getId().equals(SIGNED_KEY)) {
        throw new IllegalArgumentException("it has an extension that we should know: " + critical);
      }
    }
    return extensions.getExtension(new ASN1ObjectIdentifier(oid)).getExtnValue().getOctets();
  }

  private static WireException refused(String why) {
    return new WireException(Fault.BAD_IDENTITY, "tls: " + why);
  }
}
