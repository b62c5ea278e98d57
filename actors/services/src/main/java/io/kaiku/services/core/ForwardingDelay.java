package io.kaiku.services.core;

import io.kaiku.kernel.limit.TokenBucket;
import io.kaiku.services.core.OfferTable.Entry;

/**
 * Decides how long a received offer may wait to share its requests with others. A renewal always
 * waits, and a change does so when there are many. The first providers of a service never wait,
 * because calls would fail meanwhile, and the first members of a queue group would not find each
 * other.
 */
final class ForwardingDelay {
  /** The burst of requests that forward changes without delay. The next field is their rate. */
  private static final int PROMPT_REQUESTS = 128;

  private static final int PROMPT_REQUESTS_PER_SECOND = 2;

  private static final int FIRST_PROVIDERS = 2;
  private static final long PER_NEIGHBOUR_MS = 250;
  private static final long MAX_MS = 5_000;

  private final TokenBucket prompt =
      new TokenBucket(PROMPT_REQUESTS, PROMPT_REQUESTS_PER_SECOND, 0);
  private final OfferTable offers;

  ForwardingDelay(OfferTable offers) {
    this.offers = offers;
  }

  /**
   * Returns the longest delay of an offer that is not yet in the table. It is at most an eighth of
   * the time that the replaced offer has left, so that one does not expire however many hops
   * follow.
   */
  long maxMs(ServiceOffer offer, int neighbours, long nowMs) {
    Entry replaced = offers.get(offer.peer());
    if (!offers.isRenewal(offer)
        && (prompt.take(Math.min(neighbours - 1, PROMPT_REQUESTS), nowMs)
            || isAmongTheFirst(offer))) {
      return 0;
    }
    long delayMs = Math.min(MAX_MS, PER_NEIGHBOUR_MS * neighbours);
    return replaced == null ? delayMs : Math.min(delayMs, (replaced.expiresMs - nowMs) / 8);
  }

  private boolean isAmongTheFirst(ServiceOffer offer) {
    return offer.services().keySet().stream()
        .anyMatch(protocol -> offers.providersOf(protocol) < FIRST_PROVIDERS);
  }
}
