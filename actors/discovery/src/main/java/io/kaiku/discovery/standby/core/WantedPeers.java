package io.kaiku.discovery.standby.core;

import io.kaiku.discovery.standby.core.SelfHealing.Event;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.Backoff;
import io.kaiku.kernel.limit.TokenBucket;
import io.kaiku.kernel.machine.Outbox;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;

/**
 * The peers to which self-healing keeps a connection. They are named anew at each tick, dialed with
 * back-off, and protected from pruning.
 */
final class WantedPeers {
  static final Backoff BACKOFF = new Backoff(2_000, 30_000);

  /** The rate limit on all dials, because adverts can name any address. */
  static final int DIAL_BURST = 32;

  static final int DIALS_PER_SECOND = 2;

  private static final class Attempts {
    int count;
    long nextMs;
    boolean hasFailed;
  }

  private final Predicate<PeerId> isConnected;
  private final TokenBucket dials = new TokenBucket(DIAL_BURST, DIALS_PER_SECOND, 0);
  private final Map<PeerId, Attempts> attempts = new LinkedHashMap<>();
  private Set<PeerId> wanted = new LinkedHashSet<>();
  private Set<PeerId> wantedBefore = new LinkedHashSet<>();

  WantedPeers(Predicate<PeerId> isConnected) {
    this.isConnected = isConnected;
  }

  /**
   * Names a peer for this tick, and dials it if that is due.
   *
   * @return false if the peer is not connected and a dial has failed
   */
  boolean want(PeerId peer, List<Multiaddr> addresses, long nowMs, Outbox<?, ?, Event> out) {
    wanted.add(peer);
    if (isConnected.test(peer)) {
      return true;
    }
    Attempts made = attempts.get(peer);
    if ((made == null || nowMs >= made.nextMs) && dials.take(nowMs)) {
      made = attempts.computeIfAbsent(peer, absent -> new Attempts());
      made.hasFailed |= made.count > 0; // The previous connection, if any, did not last.
      made.nextMs = nowMs + BACKOFF.delayMs(made.count++);
      out.emit(new Event.Dialing(peer, addresses));
      out.dial(peer);
    }
    return made == null || !made.hasFailed;
  }

  void dialFailed(PeerId peer) {
    Attempts made = attempts.get(peer);
    if (made != null) {
      made.hasFailed = true;
    }
  }

  /** Ends a tick, and releases the peers that were not named in it. */
  void commit(long nowMs, Outbox<?, ?, Event> out) {
    attempts
        .entrySet()
        .removeIf(
            entry ->
                nowMs >= entry.getValue().nextMs
                    && (!wanted.contains(entry.getKey()) || isConnected.test(entry.getKey())));
    if (!wanted.equals(wantedBefore)) {
      out.emit(new Event.Protect(List.copyOf(wanted)));
    }
    wantedBefore = wanted;
    wanted = new LinkedHashSet<>();
  }
}
