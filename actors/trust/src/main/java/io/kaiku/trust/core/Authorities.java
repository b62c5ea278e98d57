package io.kaiku.trust.core;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.x509.Chains;
import io.kaiku.kernel.x509.PathValidator;
import io.kaiku.kernel.x509.TrustAnchors;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;

/** The CAs that a peer trusts, and the rules for the certificate of a service. */
public record Authorities(TrustAnchors anchors) {
  /** How far the clock of a signer may be ahead of the verifier's. */
  public static final long CLOCK_SKEW_MS = PathValidator.CLOCK_SKEW_MS;

  /** The end of a certificate that has none: the last second of 9999 (RFC 5280, 4.1.2.5). */
  public static final long NEVER_MS = 253_402_300_799_000L;

  /**
   * A valid chain.
   *
   * @param path the service's certificate, its intermediate CAs, and the trusted CA
   */
  public record Validated(String service, List<X509Certificate> path) {
    public X509Certificate leaf() {
      return path.getFirst();
    }

    public X509Certificate authority() {
      return path.getLast();
    }

    /** Returns the earliest expiry in the path. */
    public long expiresMs() {
      return path.stream().mapToLong(Chains::endMs).min().orElseThrow();
    }

    /** Returns whether it is valid until it is revoked. No check then depends on a clock. */
    public boolean isTimeless() {
      return expiresMs() >= NEVER_MS;
    }
  }

  /** Trusts all of some certificates. */
  public Authorities(List<X509Certificate> certificates) {
    this(TrustAnchors.of(certificates));
  }

  /**
   * Validates a service's certificate, which is followed by other certificates in any order.
   *
   * @throws MalformedException with the reason why it is not valid now
   */
  public Validated validate(List<X509Certificate> chain, long nowMs) throws MalformedException {
    return validate(chain, nowMs, nowMs);
  }

  /** Validates a chain for an earlier time. The trusted CA may have been renewed since. */
  Validated validate(List<X509Certificate> chain, long timeMs, long nowMs)
      throws MalformedException {
    X509Certificate leaf = chain.getFirst();
    if (leaf.getBasicConstraints() >= 0 || anchors.trusted().contains(leaf)) {
      throw new MalformedException(
          "the certificate "
              + Chains.describe(leaf.getSubjectX500Principal())
              + (leaf.getBasicConstraints() >= 0 ? " is that of a CA" : " is listed in the CA file")
              + "; a service needs one of its own, which a CA has issued with CA:FALSE");
    }
    String service = Certificates.serviceOf(leaf);
    String subject = "the certificate of " + service;
    boolean[] usage = leaf.getKeyUsage();
    if (usage != null && !usage[0]) {
      throw new MalformedException(subject + " lacks the key usage digitalSignature");
    }
    if (Spiffe.isId(service)) {
      Spiffe.checkLeaf(leaf, service);
    }
    List<X509Certificate> path =
        new PathValidator(anchors, PathValidator.Purpose.SERVICE, subject, timeMs, nowMs)
            .validate(chain);
    Spiffe.checkDomain(path, service, anchors);
    return new Validated(service, path);
  }

  /** Returns a warning for each CA that is trusted more or less than it seems to be. */
  public List<String> warnings() {
    List<String> warnings = new ArrayList<>();
    anchors.restricted().forEach(one -> warnings.add(TrustAnchors.describeRestricted(one)));
    try {
      for (X509Certificate unbound : Spiffe.unboundIn(anchors)) {
        warnings.add(
            "the CA "
                + Chains.describe(unbound.getSubjectX500Principal())
                + " has no SPIFFE ID, unlike others in the CA file, so only name constraints can"
                + " keep it from issuing the IDs of their trust domains");
      }
      for (X509Certificate anchor : anchors.trusted()) {
        List<String> gaps = anchors.gapsInConstraints(anchor);
        if (!gaps.isEmpty() && Spiffe.domainsOf(anchor, anchors).isEmpty()) {
          warnings.add(
              "the CA "
                  + Chains.describe(anchor.getSubjectX500Principal())
                  + " has name constraints, but can still issue "
                  + String.join(" and ", gaps)
                  + "; constrain both DNS names and URIs, because either can name a service");
        }
      }
    } catch (MalformedException e) {
      warnings.add("a CA in the CA file is unusable: " + e.getMessage());
    }
    return warnings;
  }

  /** Returns a time for a message. */
  public static String format(long timeMs) {
    return Instant.ofEpochMilli(timeMs).truncatedTo(ChronoUnit.SECONDS).toString();
  }
}
