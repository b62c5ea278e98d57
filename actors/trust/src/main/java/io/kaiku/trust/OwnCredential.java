package io.kaiku.trust;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.trust.core.Authorities;
import io.kaiku.trust.core.Credential;
import io.kaiku.trust.core.TrustRules;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * This peer's certificate and CAs, and the short-lived credential that is signed with its key and
 * renewed periodically. Not thread-safe.
 */
final class OwnCredential {
  private static final Logger LOG = LoggerFactory.getLogger(PeerTrust.class);

  /**
   * The age at which the credential is renewed. It leaves time for several repair rounds of the
   * trust exchange, and for a short outage, before the previous credential expires.
   */
  private static final long RENEWAL_MS = Credential.LIFETIME_MS / 3;

  private final TrustFiles files;
  private final Identity identity;
  private final String network;
  private volatile TrustRules rules;
  private List<Object> content;
  private ServiceCertificate certificate;
  private volatile Authorities.Validated validated;
  private Bytes encoded = Bytes.EMPTY;
  private long issuedMs;
  private long renewedMs;

  /**
   * Issues the first credential.
   *
   * @throws UnusableFileException if the certificate is not valid now
   */
  OwnCredential(TrustFiles files, Identity identity, String network, long nowMs) {
    this.files = files;
    this.identity = identity;
    this.network = network;
    this.content = files.content();
    this.rules = files.rules(network);
    this.certificate = files.certificate(nowMs);
    this.validated = validate(certificate, rules, nowMs);
    issue(nowMs);
  }

  /** Returns the chain as it was last found valid. Any thread may call it. */
  Authorities.Validated validated() {
    return validated;
  }

  ServiceCertificate certificate() {
    return certificate;
  }

  Bytes encoded() {
    return encoded;
  }

  /** Returns the rules with the CAs that are in effect. Any thread may call it. */
  TrustRules rules() {
    return rules;
  }

  /**
   * Takes over the current content of the files.
   *
   * @throws UnusableFileException if a peer could not start with it. The certificate or the CAs,
   *     whichever is at fault, then stay as they were
   */
  void reload(long nowMs) {
    List<Object> latest = files.content();
    TrustRules next = files.rules(network);
    try {
      boolean isKept = latest.equals(content) && nowMs < validated.expiresMs();
      adopt(isKept ? certificate : files.certificate(next.authorities(), nowMs), next, nowMs);
      content = latest;
    } catch (UnusableFileException e) {
      content = List.of();
      MalformedException refusal = refusalBy(next, nowMs);
      if (refusal == null || refusalBy(rules, nowMs) != null) {
        rules = next;
        throw e;
      }
      UnusableFileException problem = files.unusableAuthorities(refusal);
      try {
        adopt(files.certificate(rules.authorities(), nowMs), rules, nowMs);
      } catch (UnusableFileException alsoUnusable) {
        e.addSuppressed(alsoUnusable);
        throw e;
      }
      problem.addSuppressed(e);
      throw problem;
    }
  }

  /** Returns why some rules refuse the certificate in use, or null. */
  private @Nullable MalformedException refusalBy(TrustRules by, long nowMs) {
    try {
      var unused = by.authorities().validate(certificate.chain(), nowMs);
      return null;
    } catch (MalformedException e) {
      return e;
    }
  }

  private void adopt(ServiceCertificate latest, TrustRules by, long nowMs) {
    Authorities.Validated checked = validate(latest, by, nowMs);
    if (!checked.service().equals(validated.service())) {
      // The peer's unacknowledged events carry the previous name.
      throw files.unusable(
          new MalformedException(
              "it names "
                  + checked.service()
                  + " instead of "
                  + validated.service()
                  + ", which needs a restart"));
    }
    boolean hasChanged = !latest.equals(certificate);
    boolean lastsLonger = checked.expiresMs() > validated.expiresMs();
    certificate = latest;
    validated = checked;
    rules = by;
    if (hasChanged || lastsLonger) {
      issue(nowMs);
    }
    if (hasChanged) {
      LOG.info(
          "this peer now uses a certificate that is valid until {}",
          Authorities.format(checked.expiresMs()));
    }
  }

  /** Issues a new credential if it is due, or if the clock has been set back. */
  boolean renewIfDue(long nowMs) {
    boolean isDue =
        nowMs >= renewedMs + RENEWAL_MS || nowMs < renewedMs - Authorities.CLOCK_SKEW_MS;
    if (isDue) {
      // Other peers refuse a time in the future, unless it only orders timeless credentials.
      issuedMs = validated.isTimeless() ? issuedMs : 0;
      issue(nowMs);
    }
    return isDue;
  }

  private void issue(long nowMs) {
    renewedMs = nowMs;
    issuedMs = Math.max(nowMs, issuedMs + 1);
    encoded = Credential.issue(identity, certificate, network, issuedMs);
  }

  private Authorities.Validated validate(ServiceCertificate pair, TrustRules by, long nowMs) {
    try {
      return by.authorities().validate(pair.chain(), nowMs);
    } catch (MalformedException e) {
      throw files.unusable(e);
    }
  }
}
