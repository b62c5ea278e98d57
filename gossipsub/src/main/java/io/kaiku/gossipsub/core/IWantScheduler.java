package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.GossipsubEvent.DropReason;
import io.kaiku.gossipsub.core.LocalTopics.LocalTopic;
import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import io.kaiku.gossipsub.core.rpc.Rpc.IHave;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * Sends IWANT for messages that peers have announced but not pushed (gossipsub v1.0 "Message
 * Processing"; v1.1 "Spam Protection Measures").
 *
 * <p>Departs from the spec: a message is requested from one or two of the peers that announced it,
 * and from twice as many each time they are late. Kaiku peers announce early, so their IHAVEs are
 * deferred while a pushed copy is probably in transit.
 */
final class IWantScheduler {
  /** The limit for tracked requests, and for deferred IHAVE ids, over all peers. */
  static final int MAX_MESSAGES = 20_000;

  /** The number of deferred ids that every peer may have, even if the total limit is reached. */
  private static final int MIN_IHAVES_PER_PEER = 100;

  private static final long PROMISE_TIMEOUT_MS = 3_000;

  /**
   * The load threshold: if more messages than this were pushed to this peer recently, a late
   * message is probably still in a send queue rather than lost.
   */
  private static final int BUSY_MESSAGES = 300;

  /** The assumed throughput of a slow connection, so that large messages are given more time. */
  private static final int BYTES_PER_MS = 1_000;

  private final RouterContext context;
  private final GossipsubConfig.PeerLimits limits;
  private final LinkedHashMap<Bytes, IWantRequest> requests = new LinkedHashMap<>();
  private final Map<Neighbour, List<PendingIHave>> pendingByPeer = new LinkedHashMap<>();

  /**
   * The IWANT requests that are tracked to detect broken promises (P7), oldest first. One request
   * is sampled per peer and heartbeat.
   */
  private final ArrayDeque<Promise> promises = new ArrayDeque<>(0);

  private int pendingCount;

  private record IWantRequest(long sinceMs, List<PeerId> peers) {}

  private record PendingIHave(LocalTopic topic, Bytes id, long sinceMs, long delayMs) {}

  private record Promise(Neighbour peer, int newMessages, PendingIHave pending, long dueMs) {}

  IWantScheduler(RouterContext context) {
    this.context = context;
    this.limits = context.config.limits().peer();
  }

  void handleIHave(Neighbour from, List<IHave> announced) {
    if (announced.isEmpty() || !from.meetsThreshold(context.thresholds.gossip())) {
      return;
    }
    boolean withinLimit =
        ++from.ihaveRpcs <= limits.maxIhaveRpcs() * (from.kaiku ? RpcBatcher.KAIKU_IHAVE_RPCS : 1);
    int dropped = 0;
    for (IHave ihave : announced) {
      LocalTopic topic = context.topics.joined(ihave.topic());
      if (!withinLimit) {
        dropped += ihave.ids().size();
      } else if (topic != null && topic.config.access().isMember(from.id)) {
        dropped += addIds(from, topic, ihave.ids());
      }
    }
    context.reportDrop(from.id, DropReason.IHAVE_FLOOD, dropped, "");
  }

  /** Requests or defers the missing ids, and returns how many exceeded a limit. */
  private int addIds(Neighbour from, LocalTopic topic, List<Bytes> ids) {
    long delayMs = 0;
    int dropped = 0;
    for (Bytes id : ids) {
      if (!isMissing(topic, id)) {
        continue;
      }
      if (from.iwantIdsSent >= limits.maxIds()) {
        dropped++;
        continue;
      }
      delayMs = delayMs == 0 ? delayMs(from, topic) : delayMs;
      var pending = new PendingIHave(topic, id.compact(), context.nowMs, delayMs);
      boolean accepted = (!from.kaiku && tryRequest(from, pending)) || defer(from, pending);
      dropped += accepted ? 0 : 1;
    }
    return dropped;
  }

  /**
   * Ends the request for a received message, and returns whether it was requested from its sender.
   */
  boolean onMessage(Bytes id, Neighbour from) {
    IWantRequest request = requests.isEmpty() ? null : requests.remove(id);
    return request != null && request.peers.contains(from.id);
  }

  /**
   * Requests the overdue messages, preferring responsive peers in the local data centre, then
   * outbound peers, then higher scores.
   */
  void requestOverdue() {
    long cacheTtlMs =
        context.config.timing().heartbeatMs() * context.config.gossip().historyLength();
    List<Neighbour> peers = new ArrayList<>(pendingByPeer.keySet());
    peers.sort(
        Comparator.<Neighbour, Boolean>comparing(peer -> peer.remote || peer.slow)
            .thenComparing(peer -> !peer.outbound)
            .thenComparingDouble(peer -> -peer.score()));
    for (Neighbour peer : peers) {
      List<PendingIHave> waiting = Objects.requireNonNull(pendingByPeer.get(peer));
      // If the oldest messages arrive by push, this peer merely lags, and IWANT would add to the
      // load.
      boolean arriving = !isMissing(waiting.getFirst().topic, waiting.getFirst().id);
      List<PendingIHave> remaining = new ArrayList<>();
      for (PendingIHave pending : waiting) {
        long ageMs = context.nowMs - pending.sinceMs;
        boolean due = ageMs >= cacheTtlMs / 2 || (!arriving && ageMs >= pending.delayMs);
        if (isMissing(pending.topic, pending.id)
            && !(due && tryRequest(peer, pending))
            && ageMs < cacheTtlMs) {
          remaining.add(pending);
        }
      }
      pendingCount += remaining.size() - waiting.size();
      pendingByPeer.compute(peer, (same, before) -> remaining.isEmpty() ? null : remaining);
    }
    if (!pendingByPeer.isEmpty()) {
      context.scheduleRepair();
    }
  }

  /**
   * Expires requests and penalises broken promises (P7). A peer that has delivered other messages
   * meanwhile is not penalised, because one side is probably just busy.
   */
  void heartbeat() {
    while (!requests.isEmpty()
        && context.nowMs - requests.firstEntry().getValue().sinceMs >= PROMISE_TIMEOUT_MS) {
      requests.pollFirstEntry();
    }
    while (!promises.isEmpty() && promises.element().dueMs - context.nowMs <= 0) {
      Promise promise = promises.remove();
      if (promise.newMessages == promise.peer.newMessages
          && isMissing(promise.pending.topic, promise.pending.id)) {
        context.reportDrop(
            promise.peer.id, DropReason.BROKEN_PROMISE, 1, promise.pending.topic.name);
        context.scorer.addPenalty(promise.peer, 1);
      }
    }
  }

  void removePeer(Neighbour peer) {
    List<PendingIHave> waiting = pendingByPeer.remove(peer);
    pendingCount -= waiting == null ? 0 : waiting.size();
  }

  /** Returns the number of tracked requests and deferred ids. */
  int size() {
    return requests.size() + pendingCount;
  }

  /**
   * Returns how long to wait for a push before sending IWANT. If the IHAVE came from another data
   * centre, the delay is random, so that only one peer of the local data centre requests the
   * message and forwards it to the rest.
   */
  private long delayMs(Neighbour from, LocalTopic topic) {
    int bytes = topic.stats == null ? 0 : topic.stats.meanBytes;
    boolean busy = topic.stats != null && topic.stats.pushed > BUSY_MESSAGES;
    return (busy ? context.config.timing().heartbeatMs() : 0)
        + context.repairIntervalMs() * (from.remote ? 1 + context.random.nextInt(4) : 1)
        + bytes / BYTES_PER_MS;
  }

  private boolean defer(Neighbour from, PendingIHave pending) {
    List<PendingIHave> waiting = pendingByPeer.computeIfAbsent(from, unused -> new ArrayList<>());
    if (waiting.size() >= (pendingCount < MAX_MESSAGES ? limits.maxIds() : MIN_IHAVES_PER_PEER)) {
      return false;
    }
    waiting.add(pending);
    pendingCount++;
    context.scheduleRepair();
    return true;
  }

  /**
   * Sends an IWANT unless enough other peers have been asked. Returns whether this peer has been
   * asked, now or earlier.
   */
  private boolean tryRequest(Neighbour peer, PendingIHave pending) {
    IWantRequest request = requests.get(pending.id);
    if (request != null && request.peers.contains(peer.id)) {
      return true;
    }
    if (peer.iwantIdsSent >= limits.maxIds()) {
      return false;
    }
    if (request == null) {
      request = new IWantRequest(context.nowMs, new ArrayList<>(1));
      requests.put(pending.id, request);
      if (requests.size() > MAX_MESSAGES) {
        requests.pollFirstEntry();
      }
    }
    long rounds = Math.min(10, (context.nowMs - request.sinceMs) / (2 * pending.delayMs));
    if (request.peers.size() >= (peer.kaiku ? 1L : 2L) << rounds) {
      return false;
    }
    request.peers.add(peer.id);
    if (peer.iwantIdsSent++ == 0) {
      promises.add(
          new Promise(peer, peer.newMessages, pending, context.nowMs + PROMISE_TIMEOUT_MS));
    }
    context.out.iwant(peer.id, pending.id);
    return true;
  }

  private boolean isMissing(LocalTopic topic, Bytes id) {
    return topic.joined
        && !id.isEmpty()
        && id.size() <= GossipsubConfig.RouterLimits.MAX_ID_BYTES
        && !topic.seen.contains(id)
        && !context.validationQueue.contains(id);
  }
}
