package io.kaiku.kernel.x509;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import java.security.GeneralSecurityException;
import java.security.cert.CertPathValidator;
import java.security.cert.CertificateFactory;
import java.security.cert.PKIXParameters;
import java.security.cert.TrustAnchor;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.Date;
import java.util.List;
import java.util.stream.Stream;
import javax.security.auth.x500.X500Principal;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.jspecify.annotations.Nullable;

/**
 * Finds and validates the path from a certificate to a trust anchor (RFC 5280), without CRLs or
 * OCSP. The JDK's PKIX validator takes only the name and the key of an anchor. Like OpenSSL, this
 * class also applies the anchor's validity period and extensions.
 *
 * @param subject what messages call the certificate
 * @param timeMs the time at which the path must be valid
 * @param nowMs the time by which the anchor must have become valid. It is later than {@code timeMs}
 *     for an old signature, whose CA may have been renewed since
 */
public record PathValidator(
    TrustAnchors anchors, Purpose purpose, String subject, long timeMs, long nowMs) {
  /** How far the clock of an issuer may be ahead of the verifier's. */
  public static final long CLOCK_SKEW_MS = 300_000;

  /** The most partial paths that are tried, because a remote party chooses the certificates. */
  private static final int MAX_PATHS = 32;

  /** What a certificate is used for. */
  public enum Purpose {
    /** It identifies a service, which is both a client and a server. */
    SERVICE,
    /** It identifies the host of a TLS server. It may itself be a trust anchor. */
    SERVER
  }

  /**
   * Returns the shortest valid path, which begins with the first certificate and ends with an
   * anchor. The other certificates may be in any order, and need not belong to the path.
   *
   * @throws MalformedException with the reason why there is none
   */
  public List<X509Certificate> validate(List<X509Certificate> presented) throws MalformedException {
    try {
      List<X509Certificate> leaf = List.of(presented.getFirst());
      checkEach(leaf, false);
      return anchors.trusted().containsAll(leaf) ? leaf : search(presented);
    } catch (RuntimeException e) { // The parsers throw many types.
      throw new MalformedException(subject + " cannot be validated: " + Causes.describe(e), e);
    }
  }

  private List<X509Certificate> search(List<X509Certificate> presented) throws MalformedException {
    List<List<X509Certificate>> paths = new ArrayList<>();
    paths.add(List.of(presented.getFirst()));
    MalformedException problem = null;
    for (int i = 0; i < paths.size(); i++) {
      List<X509Certificate> path = paths.get(i);
      List<X509Certificate> trusted = issuersOf(path.getLast(), anchors.trusted());
      // A presented copy of a trusted CA is never used, because it could have fewer limits.
      if (trusted.isEmpty()) {
        for (X509Certificate issuer : issuersOf(path.getLast(), presented)) {
          if (!path.contains(issuer) && paths.size() < MAX_PATHS) {
            paths.add(append(path, issuer));
          }
        }
        continue;
      }
      try {
        return complete(path, trusted);
      } catch (MalformedException e) {
        problem = problem == null ? e : problem;
      }
    }
    throw problem != null ? problem : untrusted(paths.getLast().getLast());
  }

  private static List<X509Certificate> issuersOf(
      X509Certificate certificate, List<X509Certificate> candidates) {
    return candidates.stream()
        .filter(one -> Chains.namesIssuer(certificate, one))
        .distinct()
        .toList();
  }

  private static List<X509Certificate> append(List<X509Certificate> path, X509Certificate issuer) {
    return Stream.concat(path.stream(), Stream.of(issuer)).toList();
  }

  /**
   * Appends the anchor that expires last. A CA that was renewed with the same key may be listed
   * several times, and the limits of each current copy apply.
   */
  private List<X509Certificate> complete(
      List<X509Certificate> path, List<X509Certificate> candidates) throws MalformedException {
    List<X509Certificate> copies =
        candidates.stream()
            .filter(anchor -> TrustAnchors.isSignedBy(path.getLast(), anchor))
            .sorted(Comparator.comparingLong(Chains::endMs))
            .toList();
    if (copies.isEmpty()) {
      throw untrusted(path.getLast());
    }
    List<X509Certificate> current =
        copies.stream().filter(anchor -> periodProblem(anchor, nowMs) == null).toList();
    if (current.isEmpty()) {
      throw new MalformedException("the CA of " + subject + periodProblem(copies.getLast(), nowMs));
    }
    for (X509Certificate anchor : current) {
      List<X509Certificate> whole = append(path, anchor);
      checkEach(whole, true);
      checkIssuers(whole);
      checkSignatures(path);
      checkNames(Stream.concat(path.stream(), anchors.lineageOf(anchor).stream()).toList());
    }
    runPkix(path, current.getLast());
    return append(path, current.getLast());
  }

  /** Checks the period, the extensions and the extended key usage of each certificate. */
  private void checkEach(List<X509Certificate> path, boolean endsWithAnchor)
      throws MalformedException {
    List<KeyPurposeId> uses = new ArrayList<>(List.of(KeyPurposeId.id_kp_serverAuth));
    if (purpose == Purpose.SERVICE) {
      uses.add(KeyPurposeId.id_kp_clientAuth);
    }
    for (int i = 0; i < path.size(); i++) {
      X509Certificate link = path.get(i);
      String problem = periodProblem(link, endsWithAnchor && i == path.size() - 1 ? nowMs : timeMs);
      if (problem != null) {
        throw new MalformedException(describe(path, i) + problem);
      }
      CertificateExtensions.check(link, describe(path, i));
      var usage =
          ExtendedKeyUsage.getInstance(
              CertificateExtensions.valueOf(link, Extension.extendedKeyUsage));
      if (usage != null && !usage.hasKeyPurposeId(KeyPurposeId.anyExtendedKeyUsage)) {
        uses.removeIf(use -> !usage.hasKeyPurposeId(use));
      }
      if (uses.isEmpty()) {
        throw new MalformedException(
            describe(path, i)
                + " is only for other purposes; give it the extended key usage serverAuth"
                + (purpose == Purpose.SERVICE ? " and clientAuth" : ""));
      }
    }
  }

  private @Nullable String periodProblem(X509Certificate certificate, long startedByMs) {
    if (timeMs >= Chains.endMs(certificate)) {
      return " expired at " + certificate.getNotAfter().toInstant();
    }
    return startedByMs < Chains.startMs(certificate) - CLOCK_SKEW_MS
        ? " is not valid before " + certificate.getNotBefore().toInstant() + "; check the clocks"
        : null;
  }

  /** Checks that each CA may issue the certificates below it. */
  private void checkIssuers(List<X509Certificate> path) throws MalformedException {
    int intermediates = 0;
    for (int i = 1; i < path.size(); i++) {
      X509Certificate issuer = path.get(i);
      X509Certificate issued = path.get(i - 1);
      int limit =
          i == path.size() - 1 && isLegacyRoot(issuer)
              ? Integer.MAX_VALUE
              : issuer.getBasicConstraints();
      var usage = KeyUsage.getInstance(CertificateExtensions.valueOf(issuer, Extension.keyUsage));
      if (limit < 0 || (usage != null && !usage.hasUsages(KeyUsage.keyCertSign))) {
        throw new MalformedException(
            describe(path, i)
                + " may not issue certificates, because it lacks "
                + (limit < 0 ? "the basic constraint CA:TRUE" : "the key usage keyCertSign"));
      }
      if (intermediates > limit) {
        throw new MalformedException(
            describe(path, i)
                + " limits the path length to "
                + limit
                + " intermediate CAs, but the chain has "
                + intermediates);
      }
      if (Chains.namesIssuer(issued, issued)
          && issued.getPublicKey().getAlgorithm().equals(issuer.getPublicKey().getAlgorithm())) {
        throw new MalformedException(
            describe(path, i - 1)
                + " has the subject of its CA, so it counts as self-signed; give it another"
                + " subject");
      }
      intermediates += Chains.isSelfIssued(issuer) ? 0 : 1;
    }
  }

  /** Returns whether an anchor without basic constraints is a CA by its version or key usage. */
  private static boolean isLegacyRoot(X509Certificate anchor) {
    return CertificateExtensions.valueOf(anchor, Extension.basicConstraints) == null
        && (anchor.getKeyUsage() != null
            || (anchor.getVersion() == 1 && Chains.isSelfIssued(anchor)));
  }

  /**
   * Verifies from the top, so that only certified keys are used. It precedes the comparison of
   * names, whose cost is quadratic, so that an outsider cannot cause that work.
   */
  private void checkSignatures(List<X509Certificate> path) throws MalformedException {
    for (int i = path.size() - 1; i > 0; i--) {
      if (!TrustAnchors.isSignedBy(path.get(i - 1), path.get(i))) {
        throw new MalformedException(
            describe(path, i)
                + " has another key than the one that has signed; present the CA's"
                + " matching certificate");
      }
    }
  }

  private void checkNames(List<X509Certificate> path) throws MalformedException {
    List<GeneralName> below = NameScope.namesOfLeaf(path.getFirst(), purpose == Purpose.SERVER);
    for (int i = 1; i < path.size(); i++) {
      var scope = new NameScope(path.get(i));
      for (GeneralName name : below) {
        if (!scope.allows(name)) {
          throw new MalformedException(
              describe(path, i)
                  + " has name constraints that do not allow "
                  + NameScope.describe(name));
        }
      }
      if (!Chains.isSelfIssued(path.get(i))) {
        below.addAll(NameScope.namesOf(path.get(i)));
      }
    }
  }

  /** Runs the JDK's validation, which adds the strength of algorithms and certificate policies. */
  @SuppressWarnings("JavaUtilDate") // PKIX takes no Instant.
  private void runPkix(List<X509Certificate> path, X509Certificate anchor)
      throws MalformedException {
    try {
      var parameters = new PKIXParameters(Collections.singleton(new TrustAnchor(anchor, null)));
      parameters.setRevocationEnabled(false);
      parameters.setPolicyQualifiersRejected(false); // They are notices, and restrict nothing.
      parameters.setDate(
          new Date(path.stream().mapToLong(Chains::startMs).reduce(timeMs, Math::max)));
      CertPathValidator.getInstance("PKIX")
          .validate(CertificateFactory.getInstance("X.509").generateCertPath(path), parameters);
    } catch (GeneralSecurityException e) {
      throw new MalformedException(subject + " is invalid: " + e.getMessage(), e);
    }
  }

  private String describe(List<X509Certificate> path, int index) {
    return index == 0
        ? subject
        : "the issuer "
            + Chains.describe(path.get(index).getSubjectX500Principal())
            + " of "
            + subject;
  }

  private MalformedException untrusted(X509Certificate top) {
    X500Principal issuer = top.getIssuerX500Principal();
    List<X509Certificate> skipped = issuersOf(top, anchors.restricted());
    List<X509Certificate> namesakes =
        anchors.trusted().stream()
            .filter(one -> one.getSubjectX500Principal().equals(issuer))
            .toList();
    String advice;
    if (!skipped.isEmpty()) {
      advice = TrustAnchors.describeRestricted(skipped.getFirst());
    } else if (namesakes.stream().anyMatch(one -> TrustAnchors.isSignedBy(top, one))) {
      advice =
          "the trusted copy of that CA has another serial number or key identifier than the"
              + " authorityKeyIdentifier demands, so issue the certificate again";
    } else if (!namesakes.isEmpty()) {
      advice = "the trusted CA of that name has another key, so list both in the CA file";
    } else if (Chains.isSelfIssued(top)) {
      advice = "to trust that CA, add it to the CA file";
    } else if (Chains.describe(issuer).startsWith("CN=Kaiku CA ")) {
      advice =
          "it is from another network, or from a peer of another user or machine without a ticket";
    } else {
      advice = "if that is an intermediate CA, add it to the certificate file";
    }
    return new MalformedException(
        subject
            + " is not signed by a trusted CA, but by "
            + Chains.describe(issuer)
            + "; "
            + advice);
  }
}
