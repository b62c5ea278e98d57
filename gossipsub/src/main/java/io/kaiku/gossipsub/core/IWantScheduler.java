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
 * Asks for messages that peers have announced and nobody has pushed (gossipsub v1.0 "Message
 * Processing"; v1.1 "Spam Protection Measures").
 *
 * <p>Departs from the spec: not everybody who has a message is asked for it, but one or two, and
 * twice as many each time that they are late. Kaiku peers announce early, so their offers wait for
 * the copy that is probably on its way.
 */
final class IWantScheduler {
  /** Messages that were asked for and are followed, and offers that wait, of all peers. */
  static final int MAX_MESSAGES = 20_000;

  /** Whatever the others have offered, so many wait of everybody. */
  private static final int SURE_OFFERS = 100;

  private static final long PROMISE_MS = 3_000;

  /** While so many messages are pushed, a late one probably stands in a queue. */
  private static final int BUSY = 300;

  /** What a poor link carries: large messages are waited for longer. */
  private static final int BYTES_PER_MS = 1_000;

  private final RouterContext context;
  private final GossipsubConfig.PeerLimits limits;
  private final LinkedHashMap<Bytes, Asked> asked = new LinkedHashMap<>();
  private final Map<Neighbour, List<Offer>> offers = new LinkedHashMap<>();

  /** One request of each peer and heartbeat, the oldest first. */
  private final ArrayDeque<Promise> promises = new ArrayDeque<>(0);

  private int offered;

  private record Asked(long sinceMs, List<PeerId> peers) {}

  private record Offer(LocalTopic topic, Bytes id, long sinceMs, long patienceMs) {}

  private record Promise(Neighbour peer, int news, Offer offer, long dueMs) {}

  IWantScheduler(RouterContext context) {
    this.context = context;
    this.limits = context.config.limits().peer();
  }

  /** IHAVE. */
  void handleIHave(Neighbour from, List<IHave> announced) {
    if (announced.isEmpty() || !from.meetsThreshold(context.thresholds.gossip())) {
      return;
    }
    boolean listens =
        ++from.ihaveRpcs <= limits.maxIhaveRpcs() * (from.kaiku ? RpcBatcher.KAIKU_IHAVE_RPCS : 1);
    int refused = 0;
    for (IHave ihave : announced) {
      LocalTopic topic = context.topics.joined(ihave.topic());
      if (!listens) {
        refused += ihave.ids().size();
      } else if (topic != null && topic.config.access().isMember(from.id)) {
        refused += hear(from, topic, ihave.ids());
      }
    }
    context.reportDrop(from.id, DropReason.IHAVE_FLOOD, refused, "");
  }

  /** Returns how many ids were too many. */
  private int hear(Neighbour from, LocalTopic topic, List<Bytes> ids) {
    long patienceMs = 0;
    int refused = 0;
    for (Bytes id : ids) {
      if (!misses(topic, id)) {
        continue;
      }
      if (from.iwantIdsSent >= limits.maxIds()) {
        refused++;
        continue;
      }
      patienceMs = patienceMs == 0 ? patienceMs(from, topic) : patienceMs;
      var offer = new Offer(topic, id.compact(), context.nowMs, patienceMs);
      boolean taken = (!from.kaiku && ask(from, offer)) || keep(from, offer);
      refused += taken ? 0 : 1;
    }
    return refused;
  }

  /** A message has come; whether its sender was asked for it. */
  boolean onMessage(Bytes id, Neighbour from) {
    Asked request = asked.isEmpty() ? null : asked.remove(id);
    return request != null && request.peers.contains(from.id);
  }

  /** Asks for what is overdue: those first that we have dialed, then the best. */
  void requestOverdue() {
    long keptMs = context.config.timing().heartbeatMs() * context.config.gossip().historyLength();
    List<Neighbour> peers = new ArrayList<>(offers.keySet());
    peers.sort(
        Comparator.<Neighbour, Boolean>comparing(peer -> peer.remote || peer.slow)
            .thenComparing(peer -> !peer.outbound)
            .thenComparingDouble(peer -> -peer.score()));
    for (Neighbour peer : peers) {
      List<Offer> waiting = Objects.requireNonNull(offers.get(peer));
      // While the oldest arrive by themselves we only lag behind, and asking would make it worse.
      boolean flows = !misses(waiting.getFirst().topic, waiting.getFirst().id);
      List<Offer> left = new ArrayList<>();
      for (Offer offer : waiting) {
        long ageMs = context.nowMs - offer.sinceMs;
        boolean due = ageMs >= keptMs / 2 || (!flows && ageMs >= offer.patienceMs);
        if (misses(offer.topic, offer.id) && !(due && ask(peer, offer)) && ageMs < keptMs) {
          left.add(offer);
        }
      }
      offered += left.size() - waiting.size();
      offers.compute(peer, (same, before) -> left.isEmpty() ? null : left);
    }
    if (!offers.isEmpty()) {
      context.scheduleRepair();
    }
  }

  /** A peer that has brought other messages meanwhile is busy, or we are: it has not lied. */
  void heartbeat() {
    while (!asked.isEmpty()
        && context.nowMs - asked.firstEntry().getValue().sinceMs >= PROMISE_MS) {
      asked.pollFirstEntry();
    }
    while (!promises.isEmpty() && promises.element().dueMs - context.nowMs <= 0) {
      Promise promise = promises.remove();
      if (promise.news == promise.peer.newMessages
          && misses(promise.offer.topic, promise.offer.id)) {
        context.reportDrop(promise.peer.id, DropReason.BROKEN_PROMISE, 1, promise.offer.topic.name);
        context.scorer.addPenalty(promise.peer, 1);
      }
    }
  }

  void removePeer(Neighbour gone) {
    List<Offer> waiting = offers.remove(gone);
    offered -= waiting == null ? 0 : waiting.size();
  }

  /** Messages that were asked for, and offers that wait. */
  int size() {
    return asked.size() + offered;
  }

  /** Across data centres by lot, so that one of us asks and serves the others. */
  private long patienceMs(Neighbour from, LocalTopic topic) {
    int bytes = topic.stats == null ? 0 : topic.stats.meanBytes;
    boolean busy = topic.stats != null && topic.stats.pushed > BUSY;
    return (busy ? context.config.timing().heartbeatMs() : 0)
        + context.repairIntervalMs() * (from.remote ? 1 + context.random.nextInt(4) : 1)
        + bytes / BYTES_PER_MS;
  }

  private boolean keep(Neighbour from, Offer offer) {
    List<Offer> waiting = offers.computeIfAbsent(from, first -> new ArrayList<>());
    if (waiting.size() >= (offered < MAX_MESSAGES ? limits.maxIds() : SURE_OFFERS)) {
      return false;
    }
    waiting.add(offer);
    offered++;
    context.scheduleRepair();
    return true;
  }

  /** Whether the peer was asked, now or before; else others still have time. */
  private boolean ask(Neighbour peer, Offer offer) {
    Asked request = asked.get(offer.id);
    if (request != null && request.peers.contains(peer.id)) {
      return true;
    }
    if (peer.iwantIdsSent >= limits.maxIds()) {
      return false;
    }
    if (request == null) {
      request = new Asked(context.nowMs, new ArrayList<>(1));
      asked.put(offer.id, request);
      if (asked.size() > MAX_MESSAGES) {
        asked.pollFirstEntry();
      }
    }
    long rounds = Math.min(10, (context.nowMs - request.sinceMs) / (2 * offer.patienceMs));
    if (request.peers.size() >= (peer.kaiku ? 1L : 2L) << rounds) {
      return false;
    }
    request.peers.add(peer.id);
    if (peer.iwantIdsSent++ == 0) {
      promises.add(new Promise(peer, peer.newMessages, offer, context.nowMs + PROMISE_MS));
    }
    context.out.iwant(peer.id, offer.id);
    return true;
  }

  private boolean misses(LocalTopic topic, Bytes id) {
    return topic.joined
        && !id.isEmpty()
        && id.size() <= GossipsubConfig.RouterLimits.MAX_ID_BYTES
        && !topic.seen.contains(id)
        && !context.validationQueue.contains(id);
  }
}
