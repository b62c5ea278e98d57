package io.kaiku.queue.core;

import io.kaiku.kernel.id.PeerId;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Decides when a member of a queue group sends its status to each other peer. One request to a peer
 * is open at a time. Not thread-safe.
 */
final class StatusExchanges {
  /** The interval at which members exchange their status if no owner has changed. */
  private static final long INTERVAL_MS = 500;

  private final LocalMember self;
  private final Map<PeerId, Sent> latest = new HashMap<>();

  /** The recipients of the open requests, by the counter of their status. */
  private final Map<Long, PeerId> open = new HashMap<>();

  private record Sent(long counter, long atMs) {}

  StatusExchanges(LocalMember self) {
    this.self = self;
  }

  /** Returns the given peers that must be sent a status now, and forgets all other peers. */
  List<PeerId> due(Set<PeerId> peers, long nowMs) {
    latest.keySet().retainAll(peers);
    return peers.stream().filter(peer -> isDue(latest.get(peer), nowMs)).toList();
  }

  private boolean isDue(@Nullable Sent last, long nowMs) {
    return last == null
        || (!open.containsKey(last.counter)
            && (self.isOutdated(last.counter) || nowMs - last.atMs >= INTERVAL_MS));
  }

  void onSent(PeerId peer, long counter, long nowMs) {
    latest.put(peer, new Sent(counter, nowMs));
    open.put(counter, peer);
  }

  /** Ends an open request, and returns its recipient. */
  PeerId end(long counter) {
    return Objects.requireNonNull(open.remove(counter));
  }
}
