package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.GossipsubEvent.DropReason;
import io.kaiku.gossipsub.core.LocalTopics.LocalTopic;
import io.kaiku.gossipsub.core.Mesh.Member;
import io.kaiku.gossipsub.core.MessageCache.Entry;
import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import io.kaiku.gossipsub.core.rpc.Extension;
import io.kaiku.gossipsub.core.rpc.Extension.PushMode;
import io.kaiku.gossipsub.core.rpc.Extension.Served;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.Rpc.Priority;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Decides to whom a message is pushed, and to whom it is only announced (gossipsub v1.0 "Message
 * Processing", v1.1 "Flood Publishing", v1.2; docs/extension.md).
 *
 * <p>The publisher pushes to all its peers, but to only one in each other data centre, which does
 * the same within its own. Both write beside the message whom they have served. Everybody else
 * pushes along the mesh, to those who are not named there and have not declined.
 */
final class MessageForwarder {
  /** Data centres that are bridged to; the peers of further ones are treated one by one. */
  static final int MAX_BRIDGES = 32;

  /** Ids in IDONTWANT that are heard of one peer between two heartbeats, and for how many. */
  private static final int MAX_DECLINED = 1_000;

  private static final int DECLINED_BEATS = 3;

  private final RouterContext context;
  private final GossipEmitter gossip;
  private final PartialMessages partials;
  private final String dataCentre;
  private final int dataCentreMark;
  private final int mark;

  /**
   * The way into another data centre: one peer is pushed to, and one is told in case that fails.
   */
  record Bridge(Neighbour primary, Neighbour standby) {}

  MessageForwarder(RouterContext context, GossipEmitter gossip, PartialMessages partials) {
    this.context = context;
    this.gossip = gossip;
    this.partials = partials;
    this.dataCentre = context.config.dataCentre();
    this.dataCentreMark = Served.markOf(dataCentre);
    this.mark = Served.markOf(context.self);
  }

  /** Who gets a message of ours first. */
  List<Neighbour> firstHop(LocalTopic topic) {
    boolean floods = context.config.gossip().floodPublish();
    if (!floods && topic.mesh.isEmpty()) {
      maintainFanout(topic);
    }
    List<Bridge> bridges = bridges(topic);
    return context.peers.select(
        topic.peers,
        peer -> {
          if (!takes(topic, peer)) {
            return false;
          }
          Bridge bridge = peer.remote ? bridgeTo(peer, bridges) : null;
          Member member = topic.member(peer);
          PushMode wish = member == null ? PushMode.USUAL : member.outboundPush;
          if (peer.direct || wish == PushMode.ALL || wish == PushMode.COPIES) {
            return true;
          }
          return bridge != null
              ? bridge.primary == peer
              : floods || member != null || topic.fanout.contains(peer);
        });
  }

  /** Sends a message of ours to its first hop. */
  void publish(LocalTopic topic, Entry entry, List<Neighbour> targets) {
    entry.served = serving(Served.EMPTY, targets);
    if (topic.delegates == null) {
      push(entry, entry.served, targets, Priority.PUBLISH);
    } else {
      topic
          .delegates
          .groupByServed(entry.served, targets, context.nowMs)
          .forEach((served, peers) -> push(entry, served, peers, Priority.PUBLISH));
    }
    // Subscribers of one data centre need not be connected with one another.
    gossip.announce(
        topic,
        entry.id,
        context.peers.select(
            topic.peers, peer -> peer.remote && takes(topic, peer) && !targets.contains(peer)));
  }

  /** Sends an accepted message on, but to nobody who has sent it. */
  void forward(LocalTopic topic, Entry entry, @Nullable Neighbour from, List<PeerId> sources) {
    Served served = entry.served;
    Predicate<Neighbour> lacks =
        peer ->
            !sources.contains(peer.id)
                && !peer.id.bytes().equals(entry.message.from())
                && takes(topic, peer);
    List<Neighbour> pushed = new ArrayList<>();
    List<Neighbour> told = new ArrayList<>();
    boolean enters = !dataCentre.isEmpty() && from != null && !from.dataCentre.equals(dataCentre);
    boolean firstHand = from != null && served.startsWith(from.mark);
    if (enters) {
      pushed.addAll(
          context.peers.select(topic.peers, lacks.and(peer -> isOursToServe(peer, served))));
    }
    if (enters || firstHand) {
      for (Neighbour bridge : unservedBridges(topic, served)) {
        if (lacks.test(bridge)) {
          pushed.add(bridge);
        }
      }
    }
    if (enters || !pushed.isEmpty()) {
      entry.served = serving(served, pushed);
    }
    for (Member member : topic.mesh) {
      Neighbour peer = member.peer;
      if (lacks.test(peer) && !pushed.contains(peer)) {
        boolean declined = peer.unwanted != null && peer.unwanted.contains(entry.id);
        boolean hasEntered = peer.remote && entry.served.contains(peer.dataCentreMark);
        boolean eager =
            !declined
                && (!peer.kaiku
                    || isPushed(member.outboundPush, entry.served, peer.mark, hasEntered));
        if (eager) {
          pushed.add(peer);
        } else if (peer.kaiku) {
          told.add(peer); // also if it has declined: what it had may have been a forgery
        }
        if (eager && peer.remote && !peer.slow) {
          entry.served = entry.served.plus(List.of(peer.dataCentreMark));
        }
      }
    }
    if (!context.config.direct().isEmpty()) {
      pushed.addAll(
          context.peers.select(
              topic.peers, peer -> peer.direct && lacks.test(peer) && !pushed.contains(peer)));
    }
    push(entry, entry.served, pushed, Priority.FORWARD);
    addStandbys(
        topic, entry.served, firstHand || enters, lacks.and(peer -> !pushed.contains(peer)), told);
    gossip.announce(topic, entry.id, told);
    if (enters && !firstHand) {
      passBack(entry, dataCentre);
    }
  }

  /**
   * Reports the full send queues among the peers that depend on this one alone for the message of
   * an RPC. These are the peers of the local data centre if the message comes from another one, and
   * otherwise the bridges that its publisher has left to this peer.
   */
  void applyBackpressure(Neighbour from, Rpc rpc) {
    GossipMessage message = dataCentre.isEmpty() ? null : rpc.singleMessage();
    LocalTopic topic = message == null ? null : context.topics.joined(message.topic());
    if (topic == null || (!from.remote && !rpc.served().startsWith(from.mark))) {
      return;
    }
    List<Neighbour> dependents =
        from.remote
            ? context.peers.select(topic.peers, peer -> !peer.remote)
            : unservedBridges(topic, rpc.served());
    for (Neighbour peer : dependents) {
      if (context.links.isBusy(peer.id)) {
        context.out.emit(new GossipsubEvent.Backpressure(peer.id));
      }
    }
  }

  private boolean isOursToServe(Neighbour peer, Served served) {
    return peer.dataCentre.equals(dataCentre) && !served.contains(peer.mark);
  }

  /** The bridges into data centres that are not served. */
  private List<Neighbour> unservedBridges(LocalTopic topic, Served served) {
    List<Neighbour> targets = new ArrayList<>();
    for (Bridge bridge : bridges(topic)) {
      if (!served.contains(bridge.primary.dataCentreMark)) {
        targets.add(bridge.primary);
      }
    }
    return targets;
  }

  /** Says IDONTWANT of a large message that has just come, to those who would push it. */
  void sendIDontWant(LocalTopic topic, Entry entry, Neighbour from) {
    if (entry.message.data().size() < context.config.gossip().largeMessageBytes()) {
      return;
    }
    Rpc rpc = Rpc.idontwant(List.of(entry.id));
    for (Member member : topic.mesh) {
      Neighbour peer = member.peer;
      if (peer != from
          && peer.minorVersion >= 2
          && (!peer.kaiku
              || isPushed(
                  member.inboundPush,
                  entry.served,
                  mark,
                  peer.remote && entry.served.contains(dataCentreMark)))) {
        context.out.send(peer.id, rpc);
      }
    }
  }

  /** IDONTWANT: what we have sent is cancelled if it still waits, the rest is remembered. */
  void handleIDontWant(Neighbour from, List<Bytes> ids) {
    int heard = Math.min(ids.size(), MAX_DECLINED - from.idontwantIds);
    from.idontwantIds += heard;
    for (Bytes id : ids.subList(0, heard)) {
      Entry sent = context.cache.get(id);
      if (sent == null) {
        if (from.unwanted == null) {
          from.unwanted =
              new SeenCache(
                  DECLINED_BEATS * context.config.timing().heartbeatMs(),
                  DECLINED_BEATS * MAX_DECLINED,
                  context.salt);
        }
        from.unwanted.add(id, context.nowMs);
      } else if (sent.nextWithSameId == null) {
        context.out.emit(new GossipsubEvent.IDontWantReceived(from.id, sent.id));
      }
    }
    context.reportDrop(from.id, DropReason.IDONTWANT_FLOOD, ids.size() - heard, "");
  }

  /** Each data centre is passed back once. */
  void handleReached(Neighbour from, Extension.Reached reached) {
    Entry entry = context.cache.get(reached.id());
    if (entry == null) {
      return;
    }
    if (entry.from.equals(context.self)) {
      appoint(from, entry, Served.markOf(reached.dataCentre()));
    }
    if (++from.reachedIds <= context.config.limits().peer().maxIds()
        && entry.increment(Extension.Reached.class) <= 2 * MAX_BRIDGES
        && entry.increment(reached.dataCentre()) == 1) {
      passBack(entry, reached.dataCentre());
    }
  }

  private void appoint(Neighbour deputy, Entry ours, int reached) {
    LocalTopic topic = context.topics.get(ours.message.topic());
    if (topic != null && !ours.served.contains(reached)) {
      if (topic.delegates == null) {
        topic.delegates = new BridgeDelegates(context.config.timing().heartbeatMs());
      }
      topic.delegates.onReached(reached, deputy);
    }
  }

  /** Replaces those that have left the topic or our trust (v1.0, "Fanout Maintenance"). */
  void maintainFanout(LocalTopic topic) {
    topic.fanout.removeIf(peer -> !takes(topic, peer));
    topic.fanout.addAll(
        context.randomPeers(
            topic,
            context.config.mesh().d() - topic.fanout.size(),
            peer -> !peer.remote && !topic.fanout.contains(peer) && takes(topic, peer)));
  }

  private static boolean isPushed(PushMode wish, Served served, int receiver, boolean hasEntered) {
    return switch (wish) {
      case NONE -> false;
      case USUAL -> !served.contains(receiver) && !hasEntered;
      case ALL -> !served.contains(receiver);
      case COPIES -> true;
    };
  }

  private boolean takes(LocalTopic topic, Neighbour peer) {
    return peer.meetsThreshold(context.thresholds.publish())
        && !partials.requestsPartial(topic, peer);
  }

  /**
   * Data centres come before peers, for which there may be no room: some is left for deputies. One
   * whose bridge is slow is not named, so others serve it.
   */
  private Served serving(Served before, List<Neighbour> pushed) {
    List<Neighbour> targets = pushed.stream().filter(peer -> !peer.remote || !peer.slow).toList();
    Set<Integer> marks = new LinkedHashSet<>();
    marks.add(mark);
    if (!dataCentre.isEmpty()) {
      marks.add(dataCentreMark);
    }
    for (Neighbour peer : targets) {
      if (!peer.dataCentre.isEmpty()) {
        marks.add(peer.dataCentreMark);
      }
    }
    for (Neighbour peer : targets) {
      if (peer.kaiku && marks.size() < Served.MAX_MARKS - MAX_BRIDGES) {
        marks.add(peer.mark);
      }
    }
    return before.plus(marks);
  }

  /** One RPC serves all Kaiku peers, and one all others. */
  private void push(Entry entry, Served served, List<Neighbour> targets, Priority priority) {
    Rpc ours = null;
    Rpc plain = null;
    for (Neighbour peer : targets) {
      if (peer.kaiku) {
        ours = ours == null ? Rpc.ofMessage(entry.message, entry.id, priority, served) : ours;
        context.out.send(peer.id, ours);
      } else {
        plain = plain == null ? Rpc.ofMessage(entry.message, entry.id, priority) : plain;
        context.out.send(peer.id, plain);
      }
    }
  }

  /**
   * A data centre that was served is told by witnesses: those next to the publisher, and those
   * where the message enters another. Any other is told by all.
   */
  private void addStandbys(
      LocalTopic topic,
      Served served,
      boolean witness,
      Predicate<Neighbour> lacks,
      List<Neighbour> told) {
    for (Bridge bridge : bridges(topic)) {
      boolean firstWillDo =
          !served.contains(bridge.primary.mark)
              && (bridge.primary.outbound || served.contains(bridge.standby.mark));
      Neighbour peer = firstWillDo ? bridge.primary : bridge.standby;
      if ((witness || !served.contains(peer.dataCentreMark))
          && lacks.test(peer)
          && !told.contains(peer)) {
        told.add(peer);
      }
    }
  }

  private void passBack(Entry entry, String reached) {
    Neighbour before = context.peers.get(entry.from);
    if (entry.from.equals(context.self)) {
      if (context.retained.dataCentreAcks.onAck(
          entry.message.topic(), entry.id, reached, context.nowMs)) {
        context.retained.publishes().onReached(entry.id, reached);
      }
    } else if (before != null && before.kaiku) {
      context.out.send(
          before.id,
          Rpc.ofExtensions(Priority.URGENT, List.of(new Extension.Reached(entry.id, reached))));
    }
  }

  private List<Bridge> bridges(LocalTopic topic) {
    if (topic.bridgesStale && !dataCentre.isEmpty()) {
      Map<String, List<Candidate>> byLabel = new LinkedHashMap<>();
      for (Neighbour peer :
          context.peers.select(topic.peers, peer -> peer.remote && takes(topic, peer))) {
        byLabel
            .computeIfAbsent(peer.dataCentre, first -> new ArrayList<>())
            .add(new Candidate(peer, cost(peer, bridgeTo(peer, topic.bridges))));
      }
      byLabel.values().forEach(all -> all.sort(Comparator.comparingLong(Candidate::cost)));
      topic.bridges =
          byLabel.values().stream().limit(MAX_BRIDGES).map(MessageForwarder::bridgeOf).toList();
      topic.bridgesStale = false;
    }
    return topic.bridges;
  }

  private record Candidate(Neighbour peer, long cost) {}

  /** Anybody can claim a label and be near, so the standby is one that we have dialed, if any. */
  private static Bridge bridgeOf(List<Candidate> bestFirst) {
    Neighbour first = bestFirst.getFirst().peer;
    Neighbour standby =
        bestFirst.stream()
            .map(Candidate::peer)
            .skip(1)
            .min(Comparator.comparing(peer -> peer.slow || !peer.outbound))
            .orElse(first);
    return new Bridge(first, standby);
  }

  /**
   * The round trip. A bridge stays unless another is far better, for a change disturbs the order.
   */
  private long cost(Neighbour peer, @Nullable Bridge present) {
    if (peer.slow || peer.score() < 0) {
      return Long.MAX_VALUE;
    }
    long roundTripMs = context.links.roundTripMs(peer.id);
    long known = roundTripMs == 0 ? Integer.MAX_VALUE : roundTripMs;
    return present != null && present.primary == peer ? roundTripMs * 2 / 3 - 10 : known;
  }

  private static @Nullable Bridge bridgeTo(Neighbour peer, List<Bridge> bridges) {
    for (Bridge bridge : bridges) {
      if (bridge.primary.dataCentre.equals(peer.dataCentre)) {
        return bridge;
      }
    }
    return null;
  }
}
