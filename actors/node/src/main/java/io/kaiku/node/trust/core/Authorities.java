package io.kaiku.node.trust.core;

import io.kaiku.kernel.bytes.MalformedException;
import java.security.GeneralSecurityException;
import java.security.cert.CertPathValidator;
import java.security.cert.CertPathValidatorException;
import java.security.cert.CertificateFactory;
import java.security.cert.PKIXCertPathValidatorResult;
import java.security.cert.PKIXParameters;
import java.security.cert.PKIXReason;
import java.security.cert.TrustAnchor;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Date;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * The CA certificates that a peer trusts. It validates chains with the JDK's PKIX algorithm (RFC
 * 5280), without CRLs or OCSP, because the policy lists what is revoked.
 */
public record Authorities(List<X509Certificate> certificates) {
  /** How far the clock of an issuer or a signer may be ahead of the verifier's. */
  public static final long CLOCK_SKEW_MS = 300_000;

  /**
   * A valid chain.
   *
   * @param authority the trusted certificate in which it ends
   * @param expiresMs the earliest expiry of the certificates in the chain and of the authority
   */
  public record Validated(
      String service, X509Certificate leaf, X509Certificate authority, long expiresMs) {}

  /**
   * Validates a chain that begins with a service's certificate, and may end with a trusted one.
   *
   * @throws MalformedException with the reason why it is not valid at that time
   */
  @SuppressWarnings("JavaUtilDate") // PKIX takes no Instant.
  public Validated validate(List<X509Certificate> chain, long timeMs) throws MalformedException {
    X509Certificate leaf = chain.getFirst();
    String service = Certificates.serviceOf(leaf);
    String subject = "the certificate of " + service;
    boolean[] usage = leaf.getKeyUsage();
    if (leaf.getBasicConstraints() >= 0 || certificates.contains(leaf)) {
      throw new MalformedException(subject + " is that of a CA; issue one for the service with it");
    }
    if (usage != null && !usage[0]) {
      throw new MalformedException(subject + " lacks the key usage digitalSignature");
    }
    List<X509Certificate> path =
        chain.stream().takeWhile(link -> link.equals(leaf) || !isRoot(link)).toList();
    long validatedMs = timeMs;
    long expiresMs = Long.MAX_VALUE;
    for (X509Certificate link : path) {
      requireCurrent(link, link.equals(leaf) ? subject : "the issuer of " + subject, timeMs);
      validatedMs = Math.max(validatedMs, startMs(link));
      expiresMs = Math.min(expiresMs, endMs(link));
    }
    try {
      var parameters = new PKIXParameters(anchorsFor(path.getLast(), subject, timeMs));
      parameters.setRevocationEnabled(false);
      parameters.setDate(new Date(validatedMs));
      var result =
          (PKIXCertPathValidatorResult)
              CertPathValidator.getInstance("PKIX")
                  .validate(
                      CertificateFactory.getInstance("X.509").generateCertPath(path), parameters);
      X509Certificate authority = latestLike(result.getTrustAnchor().getTrustedCert());
      return new Validated(service, leaf, authority, Math.min(expiresMs, endMs(authority)));
    } catch (GeneralSecurityException | RuntimeException e) { // The JDK throws many types.
      boolean isForeign =
          e instanceof CertPathValidatorException invalid
              && (invalid.getReason() == PKIXReason.NO_TRUST_ANCHOR
                  || invalid.getReason()
                      == CertPathValidatorException.BasicReason.INVALID_SIGNATURE);
      throw isForeign
          ? foreign(subject, path.getLast())
          : new MalformedException(subject + " is invalid: " + e.getMessage(), e);
    }
  }

  private boolean isRoot(X509Certificate link) {
    return certificates.stream().anyMatch(trusted -> isSameAuthority(trusted, link));
  }

  private static boolean isSameAuthority(X509Certificate one, X509Certificate other) {
    return one.getSubjectX500Principal().equals(other.getSubjectX500Principal())
        && one.getPublicKey().equals(other.getPublicKey());
  }

  /**
   * Returns the trusted certificate of a CA that expires last. A CA that has been renewed with the
   * same key may be listed twice.
   */
  private X509Certificate latestLike(X509Certificate authority) {
    X509Certificate latest = authority;
    for (X509Certificate other : certificates) {
      latest = isSameAuthority(other, latest) && endMs(other) > endMs(latest) ? other : latest;
    }
    return latest;
  }

  /**
   * Returns the currently valid trust anchors that may have issued {@code top}. PKIX itself does
   * not check the validity period of a trust anchor.
   */
  private Set<TrustAnchor> anchorsFor(X509Certificate top, String subject, long timeMs)
      throws MalformedException {
    Set<TrustAnchor> anchors = new LinkedHashSet<>();
    MalformedException problem = null;
    for (X509Certificate trusted : certificates) {
      if (trusted.getSubjectX500Principal().equals(top.getIssuerX500Principal())) {
        try {
          requireCurrent(trusted, "the CA of " + subject, timeMs);
          anchors.add(new TrustAnchor(trusted, null));
        } catch (MalformedException e) {
          problem = e;
        }
      }
    }
    if (anchors.isEmpty()) {
      throw problem != null ? problem : foreign(subject, top);
    }
    return anchors;
  }

  private static MalformedException foreign(String subject, X509Certificate top) {
    return new MalformedException(
        subject
            + " is not signed by a trusted CA, but by "
            + top.getIssuerX500Principal().getName()
            + "; if that is an intermediate CA, append its certificate to the service's");
  }

  private static void requireCurrent(X509Certificate certificate, String subject, long timeMs)
      throws MalformedException {
    if (timeMs >= endMs(certificate)) {
      throw new MalformedException(subject + " expired at " + format(endMs(certificate)));
    }
    if (timeMs < startMs(certificate) - CLOCK_SKEW_MS) {
      throw new MalformedException(
          subject + " is not valid before " + format(startMs(certificate)) + "; check the clocks");
    }
  }

  /** Returns when a certificate becomes valid. */
  public static long startMs(X509Certificate certificate) {
    return certificate.getNotBefore().toInstant().toEpochMilli();
  }

  /** Returns when a certificate expires. */
  public static long endMs(X509Certificate certificate) {
    return certificate.getNotAfter().toInstant().toEpochMilli();
  }

  /** Returns a time for a message. */
  public static String format(long timeMs) {
    return Instant.ofEpochMilli(timeMs).truncatedTo(ChronoUnit.SECONDS).toString();
  }
}
