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
 * Decides which peers receive a message in full and which only an IHAVE (gossipsub v1.0 "Message
 * Processing", v1.1 "Flood Publishing", v1.2 IDONTWANT, and the Kaiku extension).
 *
 * <p>The publisher pushes to all its subscribers, but to only one in each remote data centre: the
 * bridge, which then pushes to its own data centre. Both attach a {@link Served} list of the peers
 * and data centres that they have covered. Every other peer pushes along the mesh, except to peers
 * that are on that list or have sent IDONTWANT.
 */
final class MessageForwarder {
  /**
   * The maximum number of remote data centres for which a single entry peer is selected. Peers in
   * additional data centres are treated like peers of the local one.
   */
  static final int MAX_BRIDGES = 32;

  /** The most IDONTWANT ids that are accepted from one peer per heartbeat. */
  private static final int MAX_IDONTWANT_IDS = 1_000;

  private static final int IDONTWANT_TTL_HEARTBEATS = 3;

  private final RouterContext context;
  private final GossipEmitter gossip;
  private final PartialMessages partials;
  private final String dataCentre;
  private final int dataCentreMark;
  private final int mark;

  /**
   * The two subscribers through which messages enter a remote data centre. Messages are pushed to
   * {@code primary}, and announced with IHAVE to {@code standby} in case the push fails.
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

  /** Returns the peers to which a local message is pushed. */
  List<Neighbour> firstHop(LocalTopic topic) {
    boolean floodPublish = context.config.gossip().floodPublish();
    if (!floodPublish && topic.mesh.isEmpty()) {
      maintainFanout(topic);
    }
    List<Bridge> bridges = bridges(topic);
    return context.peers.select(
        topic.peers,
        peer -> {
          if (!isEligible(topic, peer)) {
            return false;
          }
          Bridge bridge = peer.remote ? bridgeTo(peer, bridges) : null;
          Member member = topic.member(peer);
          PushMode mode = member == null ? PushMode.USUAL : member.outboundPush;
          if (peer.direct || mode == PushMode.ALL || mode == PushMode.COPIES) {
            return true;
          }
          return bridge != null
              ? bridge.primary == peer
              : floodPublish || member != null || topic.fanout.contains(peer);
        });
  }

  /**
   * Sends a locally published message to the peers that {@link #firstHop} has selected, and returns
   * those that can read it.
   */
  List<Neighbour> publish(LocalTopic topic, Entry entry, List<Neighbour> firstHop) {
    List<Neighbour> targets = new ArrayList<>(firstHop);
    targets.removeIf(peer -> !peer.understands(entry.message()));
    // The list starts with the publisher's mark, and travels with the message to every subscriber.
    boolean hidesPublisher =
        entry.message().from() == null && !context.config.gossip().floodPublish();
    entry.served = hidesPublisher ? Served.EMPTY : servedList(Served.EMPTY, targets);
    if (topic.delegates == null || hidesPublisher) {
      push(entry, entry.served, targets, Priority.PUBLISH);
    } else {
      topic
          .delegates
          .groupByServed(entry.served, targets, context.nowMs)
          .forEach((served, peers) -> push(entry, served, peers, Priority.PUBLISH));
    }
    // The subscribers in a remote data centre may not be connected to each other.
    gossip.announce(
        topic,
        entry.id,
        context.peers.select(
            topic.peers,
            peer ->
                peer.remote
                    && peer.understands(entry.message())
                    && isEligible(topic, peer)
                    && !targets.contains(peer)));
    if (context.cache.size() > 0) {
      context.onPushed(entry);
    }
    return targets;
  }

  /**
   * Returns whether the publisher has sent a batch to every neighbour that supports streams, or
   * into its data centre, so that this peer need not forward it.
   */
  boolean isLastHop(LocalTopic topic, Served served, Neighbour publisher) {
    Predicate<Neighbour> needsBatch =
        peer -> {
          Member member = topic.member(peer);
          PushMode mode =
              peer.direct
                  ? PushMode.ALL
                  : member == null || member.outboundPush == PushMode.NONE
                      ? PushMode.USUAL
                      : member.outboundPush;
          return isPushed(
              mode, served, peer.mark, peer.remote && served.contains(peer.dataCentreMark));
        };
    return served.startsWith(publisher.mark)
        && context
            .peers
            .select(topic.peers, peer -> peer.streams && peer != publisher && needsBatch.test(peer))
            .isEmpty();
  }

  /** Forwards an accepted message, except to its author and to the peers that sent it. */
  void forward(LocalTopic topic, Entry entry, @Nullable Neighbour from, List<PeerId> sources) {
    Served served = entry.served;
    Predicate<Neighbour> needsMessage =
        peer ->
            !sources.contains(peer.id)
                && !peer.id.bytes().equals(entry.message().from())
                && peer.understands(entry.message())
                && isEligible(topic, peer);
    List<Neighbour> pushed = new ArrayList<>();
    List<Neighbour> announced = new ArrayList<>();
    boolean entersDataCentre =
        !dataCentre.isEmpty() && from != null && !from.dataCentre.equals(dataCentre);
    boolean fromPublisher = from != null && served.startsWith(from.mark);
    if (entersDataCentre) {
      pushed.addAll(
          context.peers.select(
              topic.peers, needsMessage.and(peer -> isUnservedLocalPeer(peer, served))));
    }
    if (entersDataCentre || fromPublisher) {
      for (Neighbour bridge : unservedBridges(topic, served)) {
        if (needsMessage.test(bridge)) {
          pushed.add(bridge);
        }
      }
    }
    if (entersDataCentre || !pushed.isEmpty()) {
      entry.served = servedList(served, pushed);
    }
    for (Member member : topic.mesh) {
      Neighbour peer = member.peer;
      if (needsMessage.test(peer) && !pushed.contains(peer)) {
        boolean declined = peer.unwanted != null && peer.unwanted.contains(entry.id);
        boolean hasEntered = peer.remote && entry.served.contains(peer.dataCentreMark);
        boolean eager =
            !declined
                && (!peer.kaiku
                    || isPushed(member.outboundPush, entry.served, peer.mark, hasEntered));
        if (eager) {
          pushed.add(peer);
        } else if (peer.kaiku) {
          announced.add(peer); // even after IDONTWANT, which may have referred to a forgery
        }
        if (eager && peer.remote && !peer.slow) {
          entry.served = entry.served.plus(List.of(peer.dataCentreMark));
        }
      }
    }
    if (!context.config.direct().isEmpty()) {
      pushed.addAll(
          context.peers.select(
              topic.peers,
              peer -> peer.direct && needsMessage.test(peer) && !pushed.contains(peer)));
    }
    push(entry, entry.served, pushed, Priority.FORWARD);
    addStandbys(
        topic,
        entry.served,
        fromPublisher || entersDataCentre,
        needsMessage.and(peer -> !pushed.contains(peer)),
        announced);
    gossip.announce(topic, entry.id, announced);
    if (entersDataCentre && !fromPublisher) {
      reportReached(entry, dataCentre);
    }
    context.onPushed(entry);
  }

  /**
   * Emits a back-pressure event for each peer that has a full send queue and can receive the
   * message of an RPC only through this peer. If the message comes from another data centre, these
   * are the peers of the local data centre. Otherwise they are the entry peers of the data centres
   * that the publisher has not served.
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
      if (context.network.isBusy(peer.id)) {
        context.out.emit(new GossipsubEvent.Backpressure(peer.id));
      }
    }
  }

  private boolean isUnservedLocalPeer(Neighbour peer, Served served) {
    return peer.dataCentre.equals(dataCentre) && !served.contains(peer.mark);
  }

  /**
   * For each remote data centre to which a message has not been sent yet, according to its {@link
   * Served} list, returns the peer through which messages enter that data centre.
   */
  private List<Neighbour> unservedBridges(LocalTopic topic, Served served) {
    List<Neighbour> targets = new ArrayList<>();
    for (Bridge bridge : bridges(topic)) {
      if (!served.contains(bridge.primary.dataCentreMark)) {
        targets.add(bridge.primary);
      }
    }
    return targets;
  }

  /** Sends IDONTWANT for a newly received large message to the mesh peers that would push it. */
  void sendIDontWant(LocalTopic topic, Entry entry, Neighbour from) {
    if (entry.message().data().size() < context.config.gossip().largeMessageBytes()) {
      return;
    }
    Rpc rpc = Rpc.idontwant(List.of(entry.id));
    for (Member member : topic.mesh) {
      Neighbour peer = member.peer;
      if (peer != from
          && peer.minorVersion >= 2
          && peer.understands(entry.message())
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

  /** Cancels queued copies of cached messages, and records the other ids for later forwarding. */
  void handleIDontWant(Neighbour from, List<Bytes> ids) {
    int allowed = Math.min(ids.size(), MAX_IDONTWANT_IDS - from.idontwantIds);
    from.idontwantIds += allowed;
    for (Bytes id : ids.subList(0, allowed)) {
      Entry sent = context.cache.get(id);
      if (sent == null) {
        if (from.unwanted == null) {
          from.unwanted =
              new SeenCache(
                  IDONTWANT_TTL_HEARTBEATS * context.config.timing().heartbeatMs(),
                  IDONTWANT_TTL_HEARTBEATS * MAX_IDONTWANT_IDS,
                  context.salt);
        }
        from.unwanted.add(id, context.nowMs);
      } else if (sent.nextWithSameId == null) {
        context.out.emit(new GossipsubEvent.IDontWantReceived(from.id, sent.id));
      }
    }
    context.reportDrop(from.id, DropReason.IDONTWANT_FLOOD, ids.size() - allowed, "");
  }

  /** Forwards a {@code Reached} towards the publisher, once per message and data centre. */
  void handleReached(Neighbour from, Extension.Reached reached) {
    Entry entry = context.cache.get(reached.id());
    if (entry == null) {
      return;
    }
    if (entry.from.equals(context.self)) {
      updateDelegate(from, entry, Served.markOf(reached.dataCentre()));
    }
    if (++from.reachedIds <= context.config.limits().peer().maxIds()
        && entry.increment(Extension.Reached.class) <= 2 * MAX_BRIDGES
        && entry.increment(reached.dataCentre()) == 1) {
      reportReached(entry, reached.dataCentre());
    }
  }

  private void updateDelegate(Neighbour delegate, Entry entry, int reached) {
    LocalTopic topic = context.topics.get(entry.topic);
    if (topic != null && !entry.served.contains(reached)) {
      if (topic.delegates == null) {
        topic.delegates = new DataCentreForwarderSelector(context.config.timing().heartbeatMs());
      }
      topic.delegates.onReached(reached, delegate);
    }
  }

  /**
   * Replaces fanout peers that have left or are below the publish threshold (v1.0, "Fanout
   * Maintenance").
   */
  void maintainFanout(LocalTopic topic) {
    topic.fanout.removeIf(peer -> !isEligible(topic, peer));
    topic.fanout.addAll(
        context.randomPeers(
            topic,
            context.config.mesh().d() - topic.fanout.size(),
            peer -> !peer.remote && !topic.fanout.contains(peer) && isEligible(topic, peer)));
  }

  private static boolean isPushed(PushMode mode, Served served, int receiver, boolean hasEntered) {
    return switch (mode) {
      case NONE -> false;
      case USUAL -> !served.contains(receiver) && !hasEntered;
      case ALL -> !served.contains(receiver);
      case COPIES -> true;
    };
  }

  private boolean isEligible(LocalTopic topic, Neighbour peer) {
    return peer.meetsThreshold(context.thresholds.publish())
        && !partials.requestsPartial(topic, peer);
  }

  /**
   * Adds the targets of a push to a {@link Served} list. Data centres are added before peers,
   * because the list may be too short for all peers, and room is left for the entries of {@link
   * DataCentreForwarderSelector}. A data centre whose entry peer is slow is omitted, so that other
   * peers forward the message into it.
   */
  private Served servedList(Served before, List<Neighbour> pushed) {
    List<Neighbour> targets = new ArrayList<>(pushed);
    targets.removeIf(peer -> peer.remote && peer.slow);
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

  /** Pushes a message, using one shared RPC for Kaiku peers and another for all other peers. */
  private void push(Entry entry, Served served, List<Neighbour> targets, Priority priority) {
    Rpc forKaiku = null;
    Rpc plain = null;
    for (Neighbour peer : targets) {
      if (peer.kaiku) {
        forKaiku =
            forKaiku == null
                ? Rpc.ofMessage(entry.message(), entry.id, priority, served)
                : forKaiku;
        context.out.send(peer.id, forKaiku);
      } else {
        plain = plain == null ? Rpc.ofMessage(entry.message(), entry.id, priority) : plain;
        context.out.send(peer.id, plain);
      }
    }
  }

  /**
   * Adds one IHAVE target per remote data centre. For a data centre that is already on the {@link
   * Served} list, a target is added only if {@code witness} is true, that is, if this peer is
   * connected to the publisher or is the peer at which the message entered its own data centre.
   */
  private void addStandbys(
      LocalTopic topic,
      Served served,
      boolean witness,
      Predicate<Neighbour> needsMessage,
      List<Neighbour> announced) {
    for (Bridge bridge : bridges(topic)) {
      boolean usePrimary =
          !served.contains(bridge.primary.mark)
              && (bridge.primary.outbound || served.contains(bridge.standby.mark));
      Neighbour peer = usePrimary ? bridge.primary : bridge.standby;
      if ((witness || !served.contains(peer.dataCentreMark))
          && needsMessage.test(peer)
          && !announced.contains(peer)) {
        announced.add(peer);
      }
    }
  }

  private void reportReached(Entry entry, String reached) {
    Neighbour before = context.peers.get(entry.from);
    if (entry.from.equals(context.self)) {
      if (context.retained.dataCentreAcks.onAck(entry.topic, entry.id, reached, context.nowMs)) {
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
      Map<String, List<Candidate>> byDataCentre = new LinkedHashMap<>();
      for (Neighbour peer :
          context.peers.select(topic.peers, peer -> peer.remote && isEligible(topic, peer))) {
        byDataCentre
            .computeIfAbsent(peer.dataCentre, first -> new ArrayList<>())
            .add(new Candidate(peer, cost(peer, bridgeTo(peer, topic.bridges))));
      }
      byDataCentre.values().forEach(all -> all.sort(Comparator.comparingLong(Candidate::cost)));
      topic.bridges =
          byDataCentre.values().stream()
              .limit(MAX_BRIDGES)
              .map(MessageForwarder::bridgeOf)
              .toList();
      topic.bridgesStale = false;
    }
    return topic.bridges;
  }

  private record Candidate(Neighbour peer, long cost) {}

  /**
   * Selects the primary and the standby entry peer of a data centre. The standby is an outbound
   * peer if possible, because an attacker can claim any data centre label and have a short
   * round-trip time.
   */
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
   * Returns the cost of using a peer as the entry into its data centre, based on its round-trip
   * time. The peer that is currently in use gets a discount, so that it is rarely replaced:
   * switching to another peer can reorder messages.
   */
  private long cost(Neighbour peer, @Nullable Bridge current) {
    if (peer.slow || peer.score() < 0) {
      return Long.MAX_VALUE;
    }
    long roundTripMs = context.network.roundTripMs(peer.id);
    long known = roundTripMs == 0 ? Integer.MAX_VALUE : roundTripMs;
    long cost = current != null && current.primary == peer ? roundTripMs * 2 / 3 - 10 : known;
    // A peer without event streams cannot pass batches into its data centre.
    return peer.streams ? cost : cost + 2L * Integer.MAX_VALUE;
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
