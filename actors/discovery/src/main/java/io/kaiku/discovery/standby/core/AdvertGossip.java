package io.kaiku.discovery.standby.core;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.TokenBucket;
import io.kaiku.kernel.machine.Outbox;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Floods adverts to the neighbours. Each neighbour has at most one request in flight, and a request
 * that fails is repeated at the next tick.
 */
final class AdvertGossip {
  /** The rate limit on verifying the adverts from one neighbour. The burst covers a full roster. */
  private static final int VERIFY_BURST = 128;

  private static final double VERIFY_PER_SECOND = 16;

  /** A longer queue is replaced by the content of the roster. */
  private static final int MAX_QUEUED = 256;

  private static final class Neighbour {
    final PeerId peer;
    final TokenBucket verifications;
    final LinkedHashMap<StandbyRoster.Key, StandbyRoster.Entry> queue = new LinkedHashMap<>();
    List<StandbyRoster.Entry> inFlight = List.of();

    Neighbour(PeerId peer, long nowMs) {
      this.peer = peer;
      this.verifications = new TokenBucket(VERIFY_BURST, VERIFY_PER_SECOND, nowMs);
    }
  }

  private final StandbyRoster roster;
  private final Map<PeerId, Neighbour> neighbours = new LinkedHashMap<>();
  private final Map<Long, Neighbour> requests = new LinkedHashMap<>();
  private long lastRequestId;

  AdvertGossip(StandbyRoster roster) {
    this.roster = roster;
  }

  /** Returns the connected peers that support the protocol, as a view. */
  Set<PeerId> neighbours() {
    return neighbours.keySet();
  }

  /** Sends the whole roster to a new neighbour. */
  void connected(PeerId peer, long nowMs, Outbox<StandbyMessage, ?, ?> out) {
    var neighbour = new Neighbour(peer, nowMs);
    neighbours.put(peer, neighbour);
    queueRoster(neighbour);
    send(neighbour, nowMs, out);
  }

  void disconnected(PeerId peer) {
    Neighbour neighbour = neighbours.remove(peer);
    if (neighbour != null) {
      requests.values().remove(neighbour);
    }
  }

  /** Charges signature checks to a neighbour, and returns whether they are within its limit. */
  boolean mayVerify(PeerId from, int count, long nowMs) {
    Neighbour neighbour = neighbours.get(from);
    return count == 0 || (neighbour != null && neighbour.verifications.take(count, nowMs));
  }

  /** Queues an advert for all neighbours except its source. */
  void forward(StandbyRoster.Entry entry, PeerId source) {
    for (Neighbour neighbour : neighbours.values()) {
      if (!neighbour.peer.equals(source)) {
        neighbour.queue.put(entry.key(), entry);
        if (neighbour.queue.size() > MAX_QUEUED) {
          queueRoster(neighbour);
        }
      }
    }
  }

  void flush(long nowMs, Outbox<StandbyMessage, ?, ?> out) {
    neighbours.values().forEach(neighbour -> send(neighbour, nowMs, out));
  }

  /** Handles the outcome of a request. */
  void completed(long requestId, boolean isAccepted, long nowMs, Outbox<StandbyMessage, ?, ?> out) {
    Neighbour neighbour = requests.remove(requestId);
    if (neighbour == null) {
      return;
    }
    List<StandbyRoster.Entry> sent = neighbour.inFlight;
    neighbour.inFlight = List.of();
    if (isAccepted) {
      send(neighbour, nowMs, out);
    } else {
      sent.stream()
          .filter(entry -> nowMs - entry.issuedMs() < StandbyRoster.TTL_MS)
          .forEach(entry -> neighbour.queue.putIfAbsent(entry.key(), entry));
    }
  }

  private void queueRoster(Neighbour neighbour) {
    neighbour.queue.clear();
    roster.entries().forEach(entry -> neighbour.queue.put(entry.key(), entry));
  }

  private void send(Neighbour neighbour, long nowMs, Outbox<StandbyMessage, ?, ?> out) {
    if (neighbour.queue.isEmpty() || !neighbour.inFlight.isEmpty()) {
      return;
    }
    List<StandbyRoster.Entry> batch = new ArrayList<>();
    while (batch.size() < StandbyMessage.MAX_ITEMS && !neighbour.queue.isEmpty()) {
      batch.add(neighbour.queue.pollFirstEntry().getValue());
    }
    neighbour.inFlight = batch;
    requests.put(++lastRequestId, neighbour);
    var items =
        batch.stream()
            .map(entry -> new StandbyMessage.Item(entry.envelope(), nowMs - entry.issuedMs()))
            .toList();
    out.ask(neighbour.peer, lastRequestId, new StandbyMessage(items, false));
  }
}
