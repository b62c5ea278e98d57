package io.kaiku.discovery.pex.core;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.TokenBucket;
import java.util.Map;

/**
 * How many dials others may cause. A connected peer has a budget of its own; those that are gone
 * share one, so that leaving gains nothing; and those that we dial because we were connected to
 * them share another, so that names alone never keep us from coming back. A dial costs the more,
 * the more addresses it may try.
 */
final class DialBudgets {
  private final Map<PeerId, PeerExchange.Neighbour> neighbours;
  private final TokenBucket departed = bucket(PeerExchangeConfig.DIALS_OF_DEPARTED);
  private final TokenBucket returning = bucket(PeerExchangeConfig.DIALS_OF_DEPARTED);

  DialBudgets(Map<PeerId, PeerExchange.Neighbour> neighbours) {
    this.neighbours = neighbours;
  }

  /** Full, whatever the time is. */
  static TokenBucket bucket(int perMinute) {
    return new TokenBucket(perMinute, perMinute / 60.0, 0);
  }

  /** Whether a peer that was connected to us may be dialed, at so many addresses. */
  boolean mayReturn(int addresses, long nowMs) {
    return returning.take(cost(addresses), nowMs);
  }

  /** Whether a peer that we know only from {@code source} may be dialed, at so many addresses. */
  boolean mayDialFor(PeerId source, int addresses, long nowMs) {
    var neighbour = neighbours.get(source);
    return (neighbour == null ? departed : neighbour.dials).take(cost(addresses), nowMs);
  }

  /** No more than a full budget, so that nobody is out of reach for having many addresses. */
  private static int cost(int addresses) {
    int cost = Math.ceilDiv(addresses, PeerExchangeConfig.ADDRESSES_PER_DIAL);
    return Math.clamp(cost, 1, PeerExchangeConfig.DIALS_PER_SOURCE);
  }
}
