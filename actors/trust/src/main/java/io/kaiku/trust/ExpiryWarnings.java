package io.kaiku.trust;

import io.kaiku.kernel.x509.Chains;
import io.kaiku.trust.core.Authorities;
import io.kaiku.trust.core.Certificates;
import io.kaiku.trust.core.SignedPolicy;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Warns once an hour of each certificate that needs attention. Not thread-safe. */
final class ExpiryWarnings {
  private static final Logger LOG = LoggerFactory.getLogger(PeerTrust.class);

  /** The remaining share of a certificate's lifetime below which its renewal is overdue. */
  private static final double OVERDUE_SHARE = 0.15;

  private static final long INTERVAL_MS = 3_600_000;

  private long ownWarnedMs;
  private long signerWarnedMs;

  /** Warns if the renewal of this peer's certificate is overdue. */
  void checkOwn(Authorities.Validated chain, long nowMs) {
    long lifetimeMs = Chains.endMs(chain.leaf()) - Chains.startMs(chain.leaf());
    if (chain.expiresMs() - nowMs < OVERDUE_SHARE * (double) lifetimeMs
        && nowMs - ownWarnedMs >= INTERVAL_MS) {
      ownWarnedMs = nowMs;
      LOG.warn(
          "the certificate of {}, or its CA, expires at {}, and other peers will then refuse this"
              + " peer; renew it",
          chain.service(),
          Authorities.format(chain.expiresMs()));
    }
  }

  /**
   * Warns if the signer of the policy in effect has expired.
   *
   * @param expiresMs as {@link io.kaiku.trust.core.TrustState#signerExpiresMs} returns it
   */
  void checkSigner(SignedPolicy policy, long expiresMs, long nowMs) {
    if (expiresMs > 0 && expiresMs <= nowMs && nowMs - signerWarnedMs >= INTERVAL_MS) {
      signerWarnedMs = nowMs;
      LOG.warn(
          "{} is in effect, but its signer's certificate {} expired at {}, so peers with an older"
              + " policy refuse it; apply it again with a current certificate",
          policy,
          Certificates.serialOf(policy.chain().getFirst()),
          Authorities.format(expiresMs));
    }
  }
}
