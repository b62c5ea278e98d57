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
 * Tells others which messages we have, and hands out those we are asked for (gossipsub v1.0 "Gossip
 * Emission"; v1.1 "Adaptive Gossip Dissemination", "Spam Protection Measures").
 *
 * <p>Departs from the spec: a peer that enters our mesh is told of recent messages at once, so that
 * what was published while it came is not lost to it; and Kaiku peers are told between heartbeats
 * of what was not pushed to them.
 */
final class GossipEmitter {
  private final RouterContext context;
  private final PartialMessages partials;
  private final GossipsubConfig.GossipParams params;
  private final GossipsubConfig.PeerLimits limits;
  private List<Notice> notices = new ArrayList<>();
  private final List<Newcomer> newcomers = new ArrayList<>(0);

  /** Who was told at the last heartbeats, the latest first. */
  private final List<Map<LocalTopic, Set<Neighbour>>> toldBefore = new ArrayList<>();

  private record Notice(LocalTopic topic, Bytes id, List<Neighbour> to) {}

  private record Newcomer(LocalTopic topic, Neighbour peer) {}

  GossipEmitter(RouterContext context, PartialMessages partials) {
    this.context = context;
    this.partials = partials;
    this.params = context.config.gossip();
    this.limits = context.config.limits().peer();
  }

  /** IWANT: hands out what we have; nothing is said of what we have not. */
  void handleIWant(Neighbour from, List<Bytes> wanted) {
    if (wanted.isEmpty() || !from.meetsThreshold(context.thresholds.gossip())) {
      return;
    }
    int heard = Math.min(wanted.size(), limits.maxIds() - from.iwantIdsReceived);
    from.iwantIdsReceived += heard;
    List<GossipMessage> found = new ArrayList<>();
    for (Bytes id : wanted.subList(0, heard)) {
      for (Entry entry = context.cache.get(id); entry != null; entry = entry.nextWithSameId) {
        if (context.topics.configOf(entry.message.topic()).access().maySubscribe(from.id)
            && entry.increment(from.id) <= limits.maxRetransmissions()) {
          if (from.kaiku) {
            context.out.send(
                from.id, Rpc.ofMessage(entry.message, entry.id, Priority.FORWARD, entry.served));
          } else {
            found.add(entry.message);
          }
        }
      }
    }
    context.reportDrop(from.id, DropReason.IWANT_FLOOD, wanted.size() - heard, "");
    context.out.sendSplit(from.id, Rpc.ofMessages(found));
  }

  /** Tells peers of a message soon, together with others. */
  void announce(LocalTopic topic, Bytes id, List<Neighbour> to) {
    if (!to.isEmpty()) {
      notices.add(new Notice(topic, id, to));
      context.scheduleRepair();
    }
  }

  /** Sends what is to be announced. */
  void flush() {
    Map<Neighbour, Map<LocalTopic, List<Bytes>>> news = new LinkedHashMap<>();
    for (Notice notice : notices) {
      for (Neighbour peer : notice.to) {
        news.computeIfAbsent(peer, first -> new LinkedHashMap<>(2))
            .computeIfAbsent(notice.topic, first -> new ArrayList<>())
            .add(notice.id);
      }
    }
    notices = new ArrayList<>();
    news.forEach(
        (peer, topics) -> {
          if (context.peers.get(peer.id) == peer) {
            topics.forEach((topic, ids) -> context.out.ihave(peer, topic.name, ids));
          }
        });
  }

  /** A peer has entered our mesh. */
  void onGrafted(LocalTopic topic, Neighbour peer) {
    if (context.cache.size() > 0 && listens(topic, peer)) {
      newcomers.add(new Newcomer(topic, peer));
    }
  }

  /** Tells those that have entered meshes in this step what they may have missed. */
  void gossipToGrafted() {
    if (!newcomers.isEmpty()) {
      Map<String, MessageCache.Recent> byTopic = context.cache.recent(params.historyGossip());
      for (Newcomer one : newcomers) {
        MessageCache.Recent recent = byTopic.get(one.topic.name);
        if (recent != null) {
          context.out.ihave(one.peer, one.topic.name, selection(recent.ids));
        }
      }
      newcomers.clear();
    }
  }

  /** What the heartbeat does: tells of recent messages, then lets the oldest go. */
  void heartbeat() {
    Map<LocalTopic, Set<Neighbour>> now = new HashMap<>();
    for (var recent : context.cache.recent(params.historyGossip()).entrySet()) {
      LocalTopic topic = context.topics.get(recent.getKey());
      if (topic != null) {
        now.put(topic, new HashSet<>(tell(topic, recent.getValue())));
      }
    }
    toldBefore.addFirst(now);
    if (toldBefore.size() >= params.historyGossip()) {
      toldBefore.removeLast();
    }
    context.cache.shift();
  }

  /** Of our neighbours in this data centre and us, about one tells a peer of each other. */
  private List<Neighbour> tell(LocalTopic topic, MessageCache.Recent recent) {
    Predicate<Neighbour> outside =
        peer ->
            !peer.direct
                && topic.member(peer) == null
                && !topic.fanout.contains(peer)
                && listens(topic, peer);
    List<Neighbour> near =
        context.peers.select(topic.peers, peer -> !peer.remote && outside.test(peer));
    List<Neighbour> told =
        new ArrayList<>(
            context.shufflePrefix(
                near, Math.max(params.dLazy(), (int) (params.factor() * near.size()))));
    if (!topic.bridges.isEmpty()) {
      int here =
          context
              .peers
              .select(topic.peers, peer -> !peer.remote && !peer.dataCentre.isEmpty())
              .size();
      if (context.random.nextInt(1 + here) == 0) {
        told.addAll(
            context.randomPeers(
                topic, topic.bridges.size(), peer -> peer.remote && outside.test(peer)));
      }
    }
    for (Neighbour peer : told) {
      context.out.ihave(peer, topic.name, selection(recent.newest(untold(topic, peer))));
    }
    return told;
  }

  /** How many windows a peer is told of. Kaiku peers remember offers, and need none twice. */
  private int untold(LocalTopic topic, Neighbour peer) {
    for (int beats = 1; peer.kaiku && beats <= toldBefore.size(); beats++) {
      if (toldBefore.get(beats - 1).getOrDefault(topic, Collections.emptySet()).contains(peer)) {
        return beats;
      }
    }
    return params.historyGossip();
  }

  private boolean listens(LocalTopic topic, Neighbour peer) {
    return peer.meetsThreshold(context.thresholds.gossip())
        && !partials.requestsPartial(topic, peer);
  }

  /** Peers who cannot be told all are told different stretches, each in its order. */
  private List<Bytes> selection(List<Bytes> ids) {
    int most = Math.ceilDiv(limits.maxIds(), 2);
    int from = ids.size() <= most ? 0 : context.random.nextInt(ids.size() - most + 1);
    return ids.subList(from, Math.min(ids.size(), from + most));
  }
}
