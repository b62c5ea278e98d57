package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.GossipsubEvent.DropReason;
import io.kaiku.gossipsub.core.LocalTopics.LocalTopic;
import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import io.kaiku.gossipsub.core.rpc.Extension.PushMode;
import io.kaiku.gossipsub.core.rpc.Rpc.PeerInfo;
import io.kaiku.gossipsub.core.rpc.Rpc.Prune;
import io.kaiku.gossipsub.core.rpc.RpcCodec;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;

/**
 * With whom messages of a joined topic are exchanged (gossipsub v1.0 "Topic Membership", "Mesh
 * Maintenance"; v1.1 "PRUNE Backoff and Peer Exchange", "Outbound Mesh Quotas", "Opportunistic
 * Grafting").
 *
 * <p>Departs from the spec: a peer that subscribes is grafted at once while the mesh wants peers,
 * so that the first message after a subscription arrives. Peers of other data centres are grafted
 * only for want of others.
 */
final class Mesh {
  /** A GRAFT so soon after a PRUNE counts twice. */
  private static final long GRAFT_FLOOD_MS = 10_000;

  /** For a peer that has done nothing wrong, and may need us. */
  private static final long SHORT_BACKOFF_MS = 1_000;

  /** For a Kaiku peer that finds the mesh full: if those in it fail, we need each other soon. */
  private static final long FULL_BACKOFF_MS = 5_000;

  private static final int OPPORTUNISTIC_PEERS = 2;

  /** Sixteen of them fit into what rust-libp2p reads. */
  private static final int MAX_RECORD_BYTES = 900;

  final Backoffs backoffs;
  private final RouterContext context;
  private final GossipEmitter gossip;
  private final GossipsubConfig.MeshParams params;

  /** A peer in the mesh of a topic. */
  static final class Member {
    final Neighbour peer;

    /** Whether we have grafted it, not it us. */
    final boolean graftedLocally;

    /** What it wants pushed, and what we do; the rest belongs to {@link ChokeManager}. */
    PushMode outboundPush = PushMode.USUAL;

    PushMode inboundPush = PushMode.USUAL;

    /** Messages that it was the first to bring; decays. */
    double firstDeliveries;

    /** Whether it is one of the few that push large messages. */
    boolean eager;

    /** For how many more heartbeats it is to push all, and for how many it was last asked to. */
    int lease;

    int lastLease;

    Member(Neighbour peer, boolean graftedLocally) {
      this.peer = peer;
      this.graftedLocally = graftedLocally;
    }
  }

  Mesh(RouterContext context, GossipEmitter gossip) {
    this.context = context;
    this.gossip = gossip;
    this.params = context.config.mesh();
    this.backoffs = new Backoffs(context.config.timing().heartbeatMs());
  }

  /** JOIN: those we published to first, then others of the topic. */
  void join(LocalTopic topic) {
    graftSome(topic, Math.min(params.d(), topic.fanout.size()), topic.fanout::contains);
    topic.fanout.clear();
    fill(topic);
    context.topics.markChanged(topic);
  }

  /** LEAVE. */
  void leave(LocalTopic topic) {
    for (Member member : List.copyOf(topic.mesh)) {
      prune(topic, member.peer, context.config.timing().unsubscribeBackoffMs(), false);
    }
    context.topics.markChanged(topic);
  }

  /** A peer of the topic appeared. */
  void onSubscribed(LocalTopic topic, Neighbour peer) {
    if (count(topic, other -> peer.remote || !other.remote) < params.dLow()) {
      tryGraft(topic, peer);
    }
  }

  /** A peer of the topic left it, or is gone. */
  void removePeer(LocalTopic topic, Neighbour peer) {
    topic.fanout.remove(peer);
    if (topic.mesh.remove(topic.member(peer))) {
      context.topics.markChanged(topic);
      context.scorer.onPrune(peer, topic, context.nowMs);
    }
  }

  /** Grafts a peer, if nothing forbids it. */
  void tryGraft(LocalTopic topic, Neighbour peer) {
    if (params.d() > 0 && topic.peers.get(peer.index) && mayGraft(topic, peer)) {
      context.out.graft(peer.id, topic.name);
      add(topic, peer, true);
    }
  }

  /** A full mesh turns honest peers away, so one that should push and brings nothing goes. */
  void pruneIfFull(LocalTopic topic, Member failed) {
    if (topic.mesh.size() >= params.dHigh() && failed.firstDeliveries < 1) {
      expel(topic, failed.peer, false);
    }
  }

  /** GRAFT of a topic that we have joined. */
  void handleGraft(Neighbour from, LocalTopic topic) {
    if (topic.member(from) != null) {
      return;
    }
    topic.peers.set(from.index);
    context.topics.markChanged(topic);
    Backoffs.Backoff running = backoffs.active(topic.name, from.id, context.nowMs);
    if (running != null) {
      context.reportDrop(from.id, DropReason.EARLY_GRAFT, 1, topic.name);
      blame(from, running);
    }
    if (running != null || from.direct || from.score() < 0) {
      expel(topic, from, false);
    } else if (topic.mesh.size() >= params.dHigh() && !from.outbound) {
      long usualMs = context.config.timing().pruneBackoffMs();
      boolean soon = from.kaiku && params.dHigh() > 0;
      prune(topic, from, soon ? Math.min(FULL_BACKOFF_MS, usualMs) : usualMs, true);
    } else {
      add(topic, from, false);
    }
  }

  /**
   * A peer that was restarted has forgotten the back-offs of all its topics, so first offences
   * count once a heartbeat. One of v1.0 knows none, and tries again each heartbeat.
   */
  private void blame(Neighbour peer, Backoffs.Backoff broken) {
    long afterMs = context.nowMs - broken.startedMs;
    boolean excused =
        (broken.violations++ == 0 && peer.graftedEarly)
            || (peer.minorVersion == 0 && afterMs > context.config.timing().heartbeatMs() / 2);
    peer.graftedEarly = true;
    if (!excused) {
      context.scorer.addPenalty(peer, afterMs < GRAFT_FLOOD_MS ? 2 : 1);
    }
  }

  /** PRUNE; peers that it names are passed on only with a signed record, and if we lack some. */
  void handlePrune(Neighbour from, Prune prune) {
    LocalTopic topic = context.topics.joined(prune.topic());
    if (topic == null) {
      return;
    }
    removePeer(topic, from);
    long backoffMs =
        prune.backoffSeconds() == 0
            ? context.config.timing().pruneBackoffMs()
            : Backoffs.toMillis(prune.backoffSeconds());
    backoffs.add(topic.name, from.id, backoffMs, context.nowMs);
    if (topic.mesh.size() >= params.dLow() || !from.meetsThreshold(context.thresholds.acceptPx())) {
      return;
    }
    List<PeerInfo> named =
        prune.peers().stream()
            .filter(info -> !info.peerId().isEmpty() && !info.signedRecord().isEmpty())
            .limit(RpcCodec.MAX_EXCHANGED_PEERS)
            .map(info -> new PeerInfo(info.peerId().compact(), info.signedRecord().compact()))
            .toList();
    if (!named.isEmpty()) {
      context.out.emit(new GossipsubEvent.PeersExchanged(from.id, topic.name, named));
    }
  }

  /** What the heartbeat does for one topic. */
  void maintain(LocalTopic topic, boolean opportunistic) {
    boolean dense = count(topic, peer -> !peer.remote) >= params.dLow();
    for (int i = topic.mesh.size() - 1; i >= 0; i--) {
      Member member = topic.mesh.get(i);
      if (member.peer.score() < 0) {
        expel(topic, member.peer, false);
      } else if (dense
          && member.peer.remote
          && member.graftedLocally
          && member.firstDeliveries == 0
          && member.lease == 0) {
        prune(topic, member.peer, SHORT_BACKOFF_MS, false);
      }
    }
    if (topic.mesh.size() > params.dHigh()) {
      List<Neighbour> ranked = ranked(topic);
      ranked.subList(params.d(), ranked.size()).forEach(peer -> expel(topic, peer, true));
    }
    if (topic.mesh.size() == topic.peers.cardinality()) {
      return;
    }
    if (count(topic, peer -> !peer.remote) < params.dLow()) {
      fill(topic);
    }
    graftSome(
        topic,
        params.dOut() - count(topic, peer -> peer.outbound),
        peer -> peer.outbound && !peer.remote);
    if (opportunistic && topic.mesh.size() > 1) {
      double median =
          topic.mesh.stream()
              .mapToDouble(member -> member.peer.score())
              .sorted()
              .toArray()[topic.mesh.size() / 2];
      if (median < context.thresholds.opportunisticGraft()) {
        graftSome(topic, OPPORTUNISTIC_PEERS, peer -> !peer.remote && peer.score() > median);
      }
    }
  }

  /**
   * The mesh in the order in which its peers should stay: the best, then others at random, and
   * among the first D of them enough that we have dialed.
   */
  private List<Neighbour> ranked(LocalTopic topic) {
    List<Neighbour> ranked = new ArrayList<>();
    topic.mesh.forEach(member -> ranked.add(member.peer));
    context
        .shufflePrefix(ranked, ranked.size())
        .sort(Comparator.comparingDouble(Neighbour::score).reversed());
    context
        .shufflePrefix(ranked.subList(params.dScore(), ranked.size()), ranked.size())
        .sort(Comparator.comparing(peer -> peer.slow));
    long outbound = ranked.stream().limit(params.d()).filter(peer -> peer.outbound).count();
    int replaced = params.d() - 1;
    for (int i = params.d(); i < ranked.size() && outbound < params.dOut(); i++) {
      if (ranked.get(i).outbound) {
        while (ranked.get(replaced).outbound) {
          replaced--;
        }
        Collections.swap(ranked, i, replaced);
        outbound++;
      }
    }
    return ranked;
  }

  private void fill(LocalTopic topic) {
    graftSome(topic, params.d() - count(topic, peer -> !peer.remote), peer -> !peer.remote);
    graftSome(topic, params.dLow() - count(topic, peer -> true), peer -> peer.remote);
  }

  /** A slow peer keeps its place, but does not fill it. */
  private static int count(LocalTopic topic, Predicate<Neighbour> which) {
    int count = 0;
    for (Member member : topic.mesh) {
      count += !member.peer.slow && which.test(member.peer) ? 1 : 0;
    }
    return count;
  }

  private void graftSome(LocalTopic topic, int count, Predicate<Neighbour> which) {
    context
        .randomPeers(topic, count, peer -> which.test(peer) && mayGraft(topic, peer))
        .forEach(peer -> tryGraft(topic, peer));
  }

  private boolean mayGraft(LocalTopic topic, Neighbour peer) {
    return !peer.direct
        && !peer.slow
        && peer.score() >= 0
        && topic.member(peer) == null
        && !backoffs.blocksGraft(topic.name, peer.id, context.nowMs);
  }

  private void add(LocalTopic topic, Neighbour peer, boolean invited) {
    topic.mesh.add(new Member(peer, invited));
    context.topics.markChanged(topic);
    context.scorer.onGraft(peer, topic, context.nowMs);
    gossip.onGrafted(topic, peer);
  }

  private void expel(LocalTopic topic, Neighbour peer, boolean full) {
    prune(topic, peer, context.config.timing().pruneBackoffMs(), full);
  }

  private void prune(LocalTopic topic, Neighbour peer, long backoffMs, boolean full) {
    removePeer(topic, peer);
    backoffs.add(topic.name, peer.id, backoffMs, context.nowMs);
    context.out.prune(
        peer.id,
        peer.minorVersion == 0
            ? new Prune(topic.name, 0, List.of())
            : new Prune(topic.name, backoffMs / 1_000, full ? others(topic, peer) : List.of()));
  }

  /** Once a heartbeat for each peer: the answer is a hundred times the size of a GRAFT. */
  private List<PeerInfo> others(LocalTopic topic, Neighbour pruned) {
    if (pruned.peerExchangeSent || !context.config.gossip().peerExchange()) {
      return List.of();
    }
    pruned.peerExchangeSent = true;
    return context
        .randomPeers(
            topic,
            RpcCodec.MAX_EXCHANGED_PEERS,
            peer -> peer != pruned && !peer.direct && peer.score() >= 0)
        .stream()
        .map(peer -> new PeerInfo(peer.id.bytes(), context.links.signedRecord(peer.id)))
        .filter(
            info ->
                !info.signedRecord().isEmpty() && info.signedRecord().size() <= MAX_RECORD_BYTES)
        .toList();
  }
}
