package io.kaiku.trust.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.crypto.NativeCrypto;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.x509.CertificateFiles;
import io.kaiku.kernel.x509.Chains;
import io.kaiku.trust.proto.CertifiedMessage;
import java.security.GeneralSecurityException;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;

/**
 * A payload with a signature by the key of a certificate, and that certificate's chain. The signed
 * bytes begin with a domain separator, so a signature cannot be reused for another purpose or in a
 * TLS handshake.
 */
public record Certified(Bytes payload, List<X509Certificate> chain, Bytes signature) {

  /** The holder of a certificate's private key. */
  public interface Signer {
    /** Returns the certificate, followed by those of its intermediate CAs. */
    List<X509Certificate> chain();

    /** Signs data with the algorithm that {@link Certificates#algorithmOf} returns for the key. */
    Bytes sign(Bytes data);
  }

  /** Signs a payload, and returns the encoded result. */
  static Bytes seal(Signer signer, String domain, Bytes payload) {
    var message =
        CertifiedMessage.newBuilder()
            .setPayload(ProtoBytes.toByteString(payload))
            .setSignature(ProtoBytes.toByteString(signer.sign(signedBytes(domain, payload))));
    signer
        .chain()
        .forEach(link -> message.addChain(ProtoBytes.toByteString(CertificateFiles.encode(link))));
    return ProtoBytes.encode(message.build());
  }

  /** Decodes a signed payload without verifying its signature or its chain. */
  static Certified decode(Bytes encoded) throws MalformedException {
    CertifiedMessage message =
        TrustLimits.CERTIFIED_MESSAGE.parse(encoded, CertifiedMessage.parser());
    List<X509Certificate> chain = new ArrayList<>();
    for (var der : message.getChainList()) {
      chain.add(CertificateFiles.decode(ProtoBytes.fromByteString(der)));
    }
    checkLimits(chain);
    return new Certified(
        ProtoBytes.fromByteString(message.getPayload()),
        List.copyOf(chain),
        ProtoBytes.fromByteString(message.getSignature()));
  }

  /**
   * Returns the chain to send: the valid path, and then, if they fit, the other issuers in the
   * file, which a peer with other CAs may need.
   */
  public static List<X509Certificate> chainToSend(
      Authorities.Validated valid, List<X509Certificate> file) throws MalformedException {
    List<X509Certificate> all = new ArrayList<>(valid.path());
    for (int i = 0; i < all.size(); i++) {
      for (X509Certificate other : file) {
        if (!all.contains(other) && Chains.namesIssuer(all.get(i), other)) {
          all.add(other);
        }
      }
    }
    int anchor = valid.path().size() - 1;
    if (!file.contains(valid.authority())) {
      all.remove(anchor);
    }
    while (all.size() > anchor && !fits(all)) {
      all.removeLast();
    }
    checkLimits(all);
    return List.copyOf(all);
  }

  private static boolean fits(List<X509Certificate> chain) {
    return !chain.isEmpty()
        && chain.size() <= Certificates.MAX_CHAIN
        && sizeOf(chain) <= Certificates.MAX_CHAIN_BYTES;
  }

  private static int sizeOf(List<X509Certificate> chain) {
    return chain.stream().mapToInt(link -> CertificateFiles.encode(link).size()).sum();
  }

  /** Checks that a chain can be sent. */
  public static void checkLimits(List<X509Certificate> chain) throws MalformedException {
    if (!fits(chain)) {
      throw new MalformedException(
          "a chain must have 1 to "
              + Certificates.MAX_CHAIN
              + " certificates of at most "
              + Certificates.MAX_CHAIN_BYTES
              + " bytes in total, but has "
              + chain.size()
              + " of "
              + sizeOf(chain)
              + " bytes");
    }
  }

  /** Returns whether a key has signed some bytes. */
  private static boolean verifies(PublicKey key, Bytes data, Bytes signature)
      throws MalformedException {
    try {
      Signature verifier = NativeCrypto.signature(Certificates.algorithmOf(key), key);
      verifier.initVerify(key);
      verifier.update(data.asByteBuffer());
      return verifier.verify(signature.toArray());
    } catch (GeneralSecurityException malformed) {
      return false;
    }
  }

  /** Checks the signature, but not the chain. */
  void verify(String domain) throws MalformedException {
    if (!verifies(chain.getFirst().getPublicKey(), signedBytes(domain, payload), signature)) {
      throw new MalformedException("the signature was not made with the key of the certificate");
    }
  }

  private static Bytes signedBytes(String domain, Bytes payload) {
    return Varint.delimited(Bytes.utf8(domain)).concat(payload);
  }

  /** Checks that a signature is meant for the verifier's network. */
  static void requireNetwork(String what, String signed, String local) throws MalformedException {
    if (!signed.equals(local)) {
      throw new MalformedException(
          what
              + " is for "
              + describe(signed)
              + ", not for "
              + describe(local)
              + "; give all peers the same name (kaiku.node.network, --network)");
    }
  }

  private static String describe(String network) {
    return network.isEmpty() ? "a network without a name" : "the network " + network;
  }
}
