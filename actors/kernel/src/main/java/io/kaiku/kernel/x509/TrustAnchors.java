package io.kaiku.kernel.x509;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import org.bouncycastle.asn1.x509.GeneralName;

/**
 * The content of a file of trusted CAs. Each is a trust anchor, even if it is not a root.
 *
 * @param restricted those that OpenSSL's trust settings limit to some uses. As for {@code openssl
 *     verify}, they are not trusted
 */
public record TrustAnchors(List<X509Certificate> trusted, List<X509Certificate> restricted) {
  /** Trusts all of some certificates. */
  public static TrustAnchors of(List<X509Certificate> trusted) {
    return new TrustAnchors(List.copyOf(trusted), List.of());
  }

  /** Parses a PEM file, which must have a trusted certificate. */
  public static TrustAnchors parse(Bytes file) throws MalformedException {
    List<X509Certificate> trusted = new ArrayList<>();
    List<X509Certificate> restricted = new ArrayList<>();
    for (CertificateFiles.Entry entry : CertificateFiles.entries(file)) {
      (entry.isRestricted() ? restricted : trusted).add(entry.certificate());
    }
    if (trusted.isEmpty()) {
      throw new MalformedException(describeRestricted(restricted.getFirst()));
    }
    return new TrustAnchors(List.copyOf(trusted), List.copyOf(restricted));
  }

  /** Returns why one of the {@link #restricted} CAs is not trusted, and the remedy. */
  public static String describeRestricted(X509Certificate authority) {
    return "the CA "
        + Chains.describe(authority.getSubjectX500Principal())
        + " is skipped, because the CA file has it as a "
        + CertificateFiles.TRUSTED_LABEL
        + " for only some uses; to trust it, convert it with `openssl x509 -in FILE`";
  }

  /**
   * Returns an anchor, followed by the trusted CAs above it, nearest first. Listing an intermediate
   * CA beside its root does not lift the root's limits on names.
   */
  public List<X509Certificate> lineageOf(X509Certificate anchor) {
    List<X509Certificate> lineage = new ArrayList<>(List.of(anchor));
    for (int i = 0; i < lineage.size(); i++) {
      X509Certificate below = lineage.get(i);
      for (X509Certificate other : trusted) {
        if (!Chains.isSelfIssued(below)
            && !lineage.contains(other)
            && Chains.namesIssuer(below, other)
            && isSignedBy(below, other)) {
          lineage.add(other);
        }
      }
    }
    return lineage;
  }

  /**
   * Describes the service names that an anchor can issue freely despite its name constraints,
   * because each constraint applies to only one form of names. It is empty without constraints.
   */
  public List<String> gapsInConstraints(X509Certificate anchor) throws MalformedException {
    List<Integer> forms;
    try {
      forms = lineageOf(anchor).stream().flatMap(one -> new NameScope(one).forms()).toList();
    } catch (RuntimeException e) { // BouncyCastle throws many types.
      throw new MalformedException(
          "the name constraints for "
              + Chains.describe(anchor.getSubjectX500Principal())
              + " are malformed",
          e);
    }
    List<String> gaps = new ArrayList<>();
    if (!forms.contains(GeneralName.dNSName)) {
      gaps.add("any DNS name");
    }
    if (!forms.contains(GeneralName.uniformResourceIdentifier)) {
      gaps.add("any SPIFFE ID");
    }
    return forms.isEmpty() ? List.of() : gaps;
  }

  static boolean isSignedBy(X509Certificate certificate, X509Certificate issuer) {
    try {
      certificate.verify(issuer.getPublicKey());
      return true;
    } catch (GeneralSecurityException otherKey) {
      return false;
    }
  }
}
