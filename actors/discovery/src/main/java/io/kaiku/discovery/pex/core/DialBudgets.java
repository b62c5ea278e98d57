package io.kaiku.discovery.pex.core;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.TokenBucket;
import java.util.Map;

/**
 * Rate-limits the dials that remote peers can cause by advertising entries.
 *
 * <p>Each connected source has its own budget. Disconnected sources share one, so a source gains
 * nothing by reconnecting. Redials of previously connected peers have a separate budget, so
 * advertised entries cannot prevent them, and so have the probes of {@link SplitDetector}. A dial
 * costs more if the peer has many addresses.
 */
final class DialBudgets {
  private final Map<PeerId, PeerExchange.Neighbour> neighbours;
  private final TokenBucket disconnectedSources = bucket(PeerExchangeConfig.SHARED_DIALS);
  private final TokenBucket redials = bucket(PeerExchangeConfig.SHARED_DIALS);
  private final TokenBucket probes = bucket(PeerExchangeConfig.SHARED_DIALS);

  DialBudgets(Map<PeerId, PeerExchange.Neighbour> neighbours) {
    this.neighbours = neighbours;
  }

  /** Returns a bucket that starts full. */
  static TokenBucket bucket(int perMinute) {
    return new TokenBucket(perMinute, perMinute / 60.0, 0);
  }

  /** Charges a dial of a previously connected peer, and returns whether it is allowed. */
  boolean tryRedial(int addresses, long nowMs) {
    return redials.take(cost(addresses), nowMs);
  }

  /** Charges a probe of another data centre, and returns whether it is allowed. */
  boolean tryProbe(int addresses, long nowMs) {
    return probes.take(cost(addresses), nowMs);
  }

  /** Charges a dial of a peer that {@code source} advertised, and returns whether it is allowed. */
  boolean tryDial(PeerId source, int addresses, long nowMs) {
    var neighbour = neighbours.get(source);
    return (neighbour == null ? disconnectedSources : neighbour.dials).take(cost(addresses), nowMs);
  }

  /** Returns the cost of a dial. It never exceeds a full budget, so every peer can be dialed. */
  private static int cost(int addresses) {
    int cost = Math.ceilDiv(addresses, PeerExchangeConfig.ADDRESSES_PER_DIAL);
    return Math.clamp(cost, 1, PeerExchangeConfig.DIALS_PER_SOURCE);
  }
}
