package io.kaiku.services.core;

import java.util.random.RandomGenerator;

/**
 * The lifetimes of offers. Every peer receives every renewal, so the interval between renewals
 * grows with the number of offers, as that of RTCP reports does (RFC 3550, section 6.2).
 */
final class Leases {
  /** The shortest interval between two renewals of an offer. */
  static final long MIN_RENEWAL_MS = 20_000;

  /** How long an offer outlasts the time at which its renewal is due. */
  static final long GRACE_MS = 40_000;

  /** The lifetime in a small network, which every peer supports. */
  static final long SHORT_MS = MIN_RENEWAL_MS + GRACE_MS;

  private static final long RENEWAL_PER_OFFER_MS = 2_500;
  private static final long MAX_RENEWAL_MS = 1_800_000;

  /** The longest lifetime that is issued or accepted. */
  static final long MAX_MS = MAX_RENEWAL_MS + GRACE_MS;

  private Leases() {}

  /**
   * Returns the lifetime of a new offer. Jitter spreads the renewals of peers that start together.
   */
  static long lifetimeMs(int offers, RandomGenerator random) {
    long meanMs = offers * RENEWAL_PER_OFFER_MS;
    return meanMs <= MIN_RENEWAL_MS
        ? SHORT_MS
        : Math.clamp(meanMs / 2 + random.nextLong(meanMs) + GRACE_MS, SHORT_MS, MAX_MS);
  }
}
