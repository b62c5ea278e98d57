package io.kaiku.node.trust;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.node.trust.core.Authorities;
import io.kaiku.node.trust.core.Credential;
import io.kaiku.node.trust.core.TrustRules;

/**
 * This peer's certificate, and the short-lived credential that is signed with its key and renewed
 * periodically. Not thread-safe.
 */
final class OwnCredential {
  /**
   * The age at which the credential is renewed. It leaves time for several repair rounds of the
   * trust exchange, and for a short outage, before the previous credential expires.
   */
  private static final long RENEWAL_MS = Credential.LIFETIME_MS / 3;

  private final TrustFiles files;
  private final Identity identity;
  private final String network;
  private ServiceCertificate certificate;
  private volatile Authorities.Validated validated;
  private Bytes encoded = Bytes.EMPTY;
  private long issuedMs;

  /**
   * Issues the first credential.
   *
   * @throws UnusableFileException if the certificate is not valid now
   */
  OwnCredential(TrustFiles files, Identity identity, String network, long nowMs) {
    this.files = files;
    this.identity = identity;
    this.network = network;
    this.certificate = files.certificate(nowMs);
    this.validated = validate(certificate, nowMs);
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

  /**
   * Takes over the current content of the files, and returns whether the certificate has changed.
   *
   * @throws UnusableFileException if it is not valid now; the previous certificate then stays
   */
  boolean reload(long nowMs) {
    ServiceCertificate latest = files.have(certificate) ? certificate : files.certificate(nowMs);
    Authorities.Validated checked = validate(latest, nowMs);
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
    if (hasChanged || lastsLonger) {
      issue(nowMs);
    }
    return hasChanged;
  }

  /** Issues a new credential if it is due, or if the clock has been set back. */
  boolean renewIfDue(long nowMs) {
    boolean isDue = nowMs >= issuedMs + RENEWAL_MS || nowMs < issuedMs - Authorities.CLOCK_SKEW_MS;
    if (isDue) {
      issuedMs = 0;
      issue(nowMs);
    }
    return isDue;
  }

  private void issue(long nowMs) {
    issuedMs = Math.max(nowMs, issuedMs + 1);
    encoded = Credential.issue(identity, certificate, network, issuedMs);
  }

  private Authorities.Validated validate(ServiceCertificate pair, long nowMs) {
    TrustRules rules = files.rules(network);
    try {
      return rules.authorities().validate(pair.chain(), nowMs);
    } catch (MalformedException e) {
      throw files.unusable(e);
    }
  }
}
