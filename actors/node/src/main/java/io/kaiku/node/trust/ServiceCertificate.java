package io.kaiku.node.trust;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.PrivateKeyDer;
import io.kaiku.kernel.text.Pem;
import io.kaiku.node.trust.core.Certificates;
import io.kaiku.node.trust.core.Certified;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.Signature;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.List;
import java.util.stream.Collectors;
import org.bouncycastle.asn1.ASN1ObjectIdentifier;
import org.bouncycastle.asn1.pkcs.PrivateKeyInfo;
import org.bouncycastle.asn1.x9.X9ObjectIdentifiers;

/** A certificate chain together with the private key of its first certificate. */
public record ServiceCertificate(List<X509Certificate> chain, PrivateKey key)
    implements Certified.Signer {

  /**
   * Pairs a chain with a key.
   *
   * @throws MalformedException if the key belongs to another certificate
   */
  public static ServiceCertificate of(List<X509Certificate> chain, PrivateKey key)
      throws MalformedException {
    var pair = new ServiceCertificate(chain, key);
    Bytes probe = Bytes.utf8("kaiku-key-check");
    if (!Certified.verifies(chain.getFirst().getPublicKey(), probe, signWith(key, probe))) {
      throw new MalformedException("the private key belongs to another certificate");
    }
    return pair;
  }

  /** Reads the only private key of a PEM file, in PKCS #8, SEC 1 or PKCS #1. */
  public static PrivateKey parseKey(Bytes file) throws MalformedException {
    List<Pem> keys =
        Pem.parse(file).stream().filter(block -> block.label().endsWith("PRIVATE KEY")).toList();
    if (keys.size() != 1) {
      throw new MalformedException(
          keys.isEmpty()
              ? "it contains no private key in PEM"
              : "it contains several private keys");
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
      Signature signer = Signature.getInstance(Certificates.algorithmOf(key));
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
        .map(certificate -> Pem.format(Certificates.LABEL, Certificates.encode(certificate)))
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
