package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.GossipsubEvent.DropReason;
import io.kaiku.gossipsub.core.LocalTopics.LocalTopic;
import io.kaiku.gossipsub.core.MessageCache.Entry;
import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.Rpc.Priority;
import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Sends IHAVE and answers IWANT (gossipsub v1.0 "Gossip Emission"; v1.1 "Adaptive Gossip
 * Dissemination", "Spam Protection Measures").
 *
 * <p>Departs from the spec: a newly grafted peer gets an IHAVE for recent messages at once, so that
 * it does not lose those published while it was joining. Kaiku peers also get IHAVEs between
 * heartbeats, for messages that were not pushed to them. Web pages get every IHAVE, because they
 * usually have no other neighbour, and cannot repair a loss.
 */
final class GossipEmitter {
  private final RouterContext context;
  private final PartialMessages partials;
  private final GossipsubConfig.GossipParams params;
  private final GossipsubConfig.PeerLimits limits;
  private List<PendingIHave> pendingIHaves = new ArrayList<>();
  private final List<GraftedPeer> grafted = new ArrayList<>(0);

  /** The gossip targets of the last heartbeats, most recent first. */
  private final List<Map<LocalTopic, Set<Neighbour>>> recentTargets = new ArrayList<>();

  private record PendingIHave(LocalTopic topic, Bytes id, List<Neighbour> to) {}

  private record GraftedPeer(LocalTopic topic, Neighbour peer) {}

  GossipEmitter(RouterContext context, PartialMessages partials) {
    this.context = context;
    this.partials = partials;
    this.params = context.config.gossip();
    this.limits = context.config.limits().peer();
  }

  /** Sends the requested messages that are in the cache, and ignores the other ids. */
  void handleIWant(Neighbour from, List<Bytes> wanted) {
    if (wanted.isEmpty() || !from.meetsThreshold(context.thresholds.gossip())) {
      return;
    }
    int allowed = Math.min(wanted.size(), limits.maxIds() - from.iwantIdsReceived);
    from.iwantIdsReceived += allowed;
    List<GossipMessage> found = new ArrayList<>();
    for (Bytes id : wanted.subList(0, allowed)) {
      for (Entry entry = context.cache.get(id); entry != null; entry = entry.nextWithSameId) {
        if (context.maySubscribe(entry.topic, from.id)
            && (from.streams || !entry.isBatch)
            && entry.increment(from.id) <= limits.maxRetransmissions()) {
          GossipMessage message = entry.load();
          if (message != null && from.kaiku) {
            context.out.send(
                from.id, Rpc.ofMessage(message, entry.id, Priority.FORWARD, entry.served));
          } else if (message != null) {
            found.add(message);
          }
        }
      }
    }
    context.reportDrop(from.id, DropReason.IWANT_FLOOD, wanted.size() - allowed, "");
    context.out.sendSplit(from.id, Rpc.ofMessages(found));
  }

  /** Queues an IHAVE for the next {@link #flush}. */
  void announce(LocalTopic topic, Bytes id, List<Neighbour> to) {
    if (!to.isEmpty()) {
      pendingIHaves.add(new PendingIHave(topic, id, to));
      context.scheduleRepair();
    }
  }

  /** Sends the queued IHAVEs, batched by peer and topic. */
  void flush() {
    Map<Neighbour, Map<LocalTopic, List<Bytes>>> idsByPeer = new LinkedHashMap<>();
    for (PendingIHave pending : pendingIHaves) {
      for (Neighbour peer : pending.to) {
        idsByPeer
            .computeIfAbsent(peer, unused -> new LinkedHashMap<>(2))
            .computeIfAbsent(pending.topic, unused -> new ArrayList<>())
            .add(pending.id);
      }
    }
    pendingIHaves = new ArrayList<>();
    idsByPeer.forEach(
        (peer, topics) -> {
          if (context.peers.get(peer.id) == peer) {
            topics.forEach((topic, ids) -> context.out.ihave(peer, topic.name, ids));
          }
        });
  }

  /** Records that a peer has entered a mesh. */
  void onGrafted(LocalTopic topic, Neighbour peer) {
    if (context.cache.size() > 0 && acceptsGossip(topic, peer)) {
      grafted.add(new GraftedPeer(topic, peer));
    }
  }

  /** Sends an IHAVE for recent messages to the peers that were grafted in this step. */
  void gossipToGrafted() {
    if (!grafted.isEmpty()) {
      Map<String, MessageCache.Recent> byTopic = context.cache.recent(params.historyGossip());
      for (GraftedPeer newcomer : grafted) {
        MessageCache.Recent recent = byTopic.get(newcomer.topic.name);
        if (recent != null) {
          context.out.ihave(newcomer.peer, newcomer.topic.name, sample(recent.ids));
        }
      }
      grafted.clear();
    }
  }

  /** Emits gossip about recent messages, then shifts the message cache. */
  void heartbeat() {
    Map<LocalTopic, Set<Neighbour>> targetsByTopic = new HashMap<>();
    for (var recent : context.cache.recent(params.historyGossip()).entrySet()) {
      LocalTopic topic = context.topics.get(recent.getKey());
      if (topic != null) {
        targetsByTopic.put(topic, new HashSet<>(emitGossip(topic, recent.getValue())));
      }
    }
    recentTargets.addFirst(targetsByTopic);
    if (recentTargets.size() >= params.historyGossip()) {
      recentTargets.removeLast();
    }
    context.cache.shift();
  }

  /**
   * Emits gossip for one topic, and returns the targets. If n connected subscribers share this
   * peer's data centre, this peer also gossips to remote data centres with probability 1/(n+1), so
   * that about one of the n+1 peers does so in each heartbeat.
   */
  private List<Neighbour> emitGossip(LocalTopic topic, MessageCache.Recent recent) {
    Predicate<Neighbour> outside =
        peer ->
            !peer.direct
                && topic.member(peer) == null
                && !topic.fanout.contains(peer)
                && acceptsGossip(topic, peer);
    List<Neighbour> local =
        context.peers.select(
            topic.peers, peer -> !peer.remote && !isPage(peer) && outside.test(peer));
    List<Neighbour> targets =
        new ArrayList<>(
            context.shufflePrefix(
                local, Math.max(params.dLazy(), (int) (params.factor() * local.size()))));
    targets.addAll(context.peers.select(topic.peers, peer -> isPage(peer) && outside.test(peer)));
    if (!topic.bridges.isEmpty()) {
      int localPeers =
          context
              .peers
              .select(topic.peers, peer -> !peer.remote && !peer.dataCentre.isEmpty())
              .size();
      if (context.random.nextInt(1 + localPeers) == 0) {
        targets.addAll(
            context.randomPeers(
                topic, topic.bridges.size(), peer -> peer.remote && outside.test(peer)));
      }
    }
    for (Neighbour peer : targets) {
      context.out.ihave(peer, topic.name, sample(recent.newest(windowsToSend(topic, peer))));
    }
    return targets;
  }

  /**
   * Returns how many heartbeat windows of the message cache to announce to a peer. Kaiku peers
   * remember the IHAVEs that they receive, so no window is announced to them twice.
   */
  private int windowsToSend(LocalTopic topic, Neighbour peer) {
    for (int age = 1; peer.kaiku && age <= recentTargets.size(); age++) {
      if (recentTargets.get(age - 1).getOrDefault(topic, Collections.emptySet()).contains(peer)) {
        return age;
      }
    }
    return params.historyGossip();
  }

  private static boolean isPage(Neighbour peer) {
    return peer.browser && !peer.kaiku && !peer.remote;
  }

  private boolean acceptsGossip(LocalTopic topic, Neighbour peer) {
    return peer.meetsThreshold(context.thresholds.gossip())
        && !partials.requestsPartial(topic, peer);
  }

  /**
   * Returns the ids, or a random contiguous range if there are too many, so that peers get
   * different ones.
   */
  private List<Bytes> sample(List<Bytes> ids) {
    int max = Math.ceilDiv(limits.maxIds(), 2);
    int from = ids.size() <= max ? 0 : context.random.nextInt(ids.size() - max + 1);
    return ids.subList(from, Math.min(ids.size(), from + max));
  }
}
