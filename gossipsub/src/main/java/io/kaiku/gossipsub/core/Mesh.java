package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.GossipsubEvent.DropReason;
import io.kaiku.gossipsub.core.LocalTopics.LocalTopic;
import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import io.kaiku.gossipsub.core.rpc.Extension.PushMode;
import io.kaiku.gossipsub.core.rpc.Rpc.PeerInfo;
import io.kaiku.gossipsub.core.rpc.Rpc.Prune;
import io.kaiku.gossipsub.core.rpc.RpcCodec;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;

/**
 * Maintains the mesh of each joined topic (gossipsub v1.0 "Topic Membership", "Mesh Maintenance";
 * v1.1 "PRUNE Backoff and Peer Exchange", "Outbound Mesh Quotas", "Opportunistic Grafting").
 *
 * <p>Departs from the spec: while the mesh is below D_low, a new subscriber is grafted at once, so
 * that it receives the first message after its subscription. Peers in other data centres are
 * grafted only if there are too few local ones.
 */
final class Mesh {
  /** The time after a PRUNE within which a GRAFT is penalised twice. */
  private static final long GRAFT_FLOOD_MS = 10_000;

  /** The back-off for a well-behaved peer that may need to graft again soon. */
  private static final long SHORT_BACKOFF_MS = 1_000;

  /**
   * The back-off for a Kaiku peer that finds the mesh full. The back-off is short because that peer
   * is needed soon if mesh peers fail.
   */
  private static final long FULL_BACKOFF_MS = 5_000;

  /**
   * How many offered peers are dialed after a PRUNE with at most that back-off. A starting peer is
   * still making other connections, and if its mesh stays too small, its next GRAFT brings another
   * offer.
   */
  private static final int PEERS_PER_REPEATED_OFFER = 2;

  private static final int OPPORTUNISTIC_PEERS = 2;

  /**
   * The largest signed record in a PRUNE. Sixteen of this size fit rust-libp2p's control size
   * limit.
   */
  private static final int MAX_RECORD_BYTES = 900;

  final BackoffTable backoffs;
  private final RouterContext context;
  private final GossipEmitter gossip;
  private final GossipsubConfig.MeshParams params;

  /** A peer in the mesh of a topic. */
  static final class Member {
    final Neighbour peer;

    /** Whether the local peer sent the GRAFT that added this member. */
    final boolean graftedLocally;

    /** Which messages this peer pushes to the member, as the member has requested. */
    PushMode outboundPush = PushMode.USUAL;

    /**
     * Which messages the member was asked to push. {@link ChokeManager} owns this and the following
     * fields.
     */
    PushMode inboundPush = PushMode.USUAL;

    /** A decaying count of the messages that the member delivered first. */
    double firstDeliveries;

    /** Whether the member is one of the few that push large messages. */
    boolean eager;

    /**
     * The number of heartbeats for which the member still pushes all messages. The next field is
     * the length of the last such period.
     */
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
    this.backoffs = new BackoffTable(context.config.timing().heartbeatMs());
  }

  /** Builds the mesh of a newly joined topic, starting with its fanout peers. */
  void join(LocalTopic topic) {
    graftSome(topic, Math.min(params.d(), topic.fanout.size()), topic.fanout::contains);
    topic.fanout.clear();
    fill(topic);
    context.topics.markChanged(topic);
  }

  /** Prunes all mesh peers of a topic that is being left. */
  void leave(LocalTopic topic) {
    for (Member member : List.copyOf(topic.mesh)) {
      prune(topic, member.peer, context.config.timing().unsubscribeBackoffMs(), false);
    }
    context.topics.markChanged(topic);
  }

  /** Grafts a new subscriber if the mesh is below D_low. */
  void onSubscribed(LocalTopic topic, Neighbour peer) {
    if (count(topic, other -> peer.remote || !other.remote) < params.dLow()) {
      tryGraft(topic, peer);
    }
  }

  /** Removes a peer from the mesh and the fanout, without sending a PRUNE. */
  void removePeer(LocalTopic topic, Neighbour peer) {
    topic.fanout.remove(peer);
    if (topic.mesh.remove(topic.member(peer))) {
      context.topics.markChanged(topic);
      context.scorer.onPrune(peer, topic, context.nowMs);
    }
  }

  /** Grafts a subscriber if it is eligible. */
  void tryGraft(LocalTopic topic, Neighbour peer) {
    if (params.d() > 0 && topic.peers.get(peer.index) && mayGraft(topic, peer)) {
      context.out.graft(peer.id, topic.name);
      add(topic, peer, true);
    }
  }

  /**
   * Prunes a peer that was asked to push messages but delivers none, if the mesh is full. Such a
   * peer would otherwise keep honest peers out of the mesh.
   */
  void pruneIfFull(LocalTopic topic, Member unproductive) {
    if (topic.mesh.size() >= params.dHigh() && unproductive.firstDeliveries < 1) {
      pruneWithDefaultBackoff(topic, unproductive.peer, false);
    }
  }

  /** Handles a GRAFT for a joined topic. */
  void handleGraft(Neighbour from, LocalTopic topic) {
    if (topic.member(from) != null) {
      return;
    }
    topic.peers.set(from.index);
    context.topics.markChanged(topic);
    BackoffTable.Backoff backoff = backoffs.active(topic.name, from.id, context.nowMs);
    if (backoff != null) {
      context.reportDrop(from.id, DropReason.EARLY_GRAFT, 1, topic.name);
      penaliseEarlyGraft(from, backoff);
    }
    if (backoff != null || from.direct || from.score() < 0) {
      pruneWithDefaultBackoff(topic, from, false);
    } else if (topic.mesh.size() >= params.dHigh() && !from.outbound) {
      long defaultMs = context.config.timing().pruneBackoffMs();
      boolean shortBackoff = from.kaiku && params.dHigh() > 0;
      prune(topic, from, shortBackoff ? Math.min(FULL_BACKOFF_MS, defaultMs) : defaultMs, true);
    } else {
      add(topic, from, false);
    }
  }

  /**
   * Applies the behaviour penalty (P7) for a GRAFT during back-off. A restarted peer has lost the
   * back-offs of all its topics, so first violations count only once per heartbeat. A v1.0 peer has
   * no back-offs and retries at each heartbeat, which is not penalised.
   */
  private void penaliseEarlyGraft(Neighbour peer, BackoffTable.Backoff backoff) {
    long elapsedMs = context.nowMs - backoff.startedMs;
    boolean excused =
        (backoff.violations++ == 0 && peer.graftedEarly)
            || (peer.minorVersion == 0 && elapsedMs > context.config.timing().heartbeatMs() / 2);
    peer.graftedEarly = true;
    if (!excused) {
      context.scorer.addPenalty(peer, elapsedMs < GRAFT_FLOOD_MS ? 2 : 1);
    }
  }

  /**
   * Handles a PRUNE. Exchanged peers are reported only if they have a signed record and the mesh is
   * below D_low.
   */
  void handlePrune(Neighbour from, Prune prune) {
    LocalTopic topic = context.topics.joined(prune.topic());
    if (topic == null) {
      return;
    }
    removePeer(topic, from);
    long backoffMs =
        prune.backoffSeconds() == 0
            ? context.config.timing().pruneBackoffMs()
            : BackoffTable.toMillis(prune.backoffSeconds());
    backoffs.add(topic.name, from.id, backoffMs, context.nowMs);
    if (topic.mesh.size() >= params.dLow() || !from.meetsThreshold(context.thresholds.acceptPx())) {
      return;
    }
    List<PeerInfo> offered =
        prune.peers().stream()
            .filter(info -> !info.peerId().isEmpty() && !info.signedRecord().isEmpty())
            .limit(RpcCodec.MAX_EXCHANGED_PEERS)
            .filter(this::isStranger)
            .limit(backoffMs <= FULL_BACKOFF_MS ? PEERS_PER_REPEATED_OFFER : Long.MAX_VALUE)
            .map(info -> new PeerInfo(info.peerId().compact(), info.signedRecord().compact()))
            .toList();
    if (!offered.isEmpty()) {
      context.out.emit(new GossipsubEvent.PeersExchanged(from.id, topic.name, offered));
    }
  }

  private boolean isStranger(PeerInfo offered) {
    try {
      PeerId peer = PeerId.fromBytes(offered.peerId());
      return !peer.equals(context.self) && context.peers.get(peer) == null;
    } catch (MalformedException e) {
      return false;
    }
  }

  /** Performs the heartbeat's mesh maintenance for one topic. */
  void maintain(LocalTopic topic, boolean opportunistic) {
    boolean dense = count(topic, peer -> !peer.remote) >= params.dLow();
    for (int i = topic.mesh.size() - 1; i >= 0; i--) {
      Member member = topic.mesh.get(i);
      if (member.peer.score() < 0) {
        pruneWithDefaultBackoff(topic, member.peer, false);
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
      ranked
          .subList(params.d(), ranked.size())
          .forEach(peer -> pruneWithDefaultBackoff(topic, peer, true));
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
   * Returns the mesh peers in the order in which to keep them: the D_score best, then the rest at
   * random, with at least D_out outbound peers among the first D.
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

  /** Counts the matching mesh peers. Slow peers stay in the mesh but do not count towards D. */
  private static int count(LocalTopic topic, Predicate<Neighbour> filter) {
    int count = 0;
    for (Member member : topic.mesh) {
      count += !member.peer.slow && filter.test(member.peer) ? 1 : 0;
    }
    return count;
  }

  private void graftSome(LocalTopic topic, int count, Predicate<Neighbour> filter) {
    context
        .randomPeers(topic, count, peer -> filter.test(peer) && mayGraft(topic, peer))
        .forEach(peer -> tryGraft(topic, peer));
  }

  private boolean mayGraft(LocalTopic topic, Neighbour peer) {
    return !peer.direct
        && !peer.slow
        && peer.score() >= 0
        && topic.member(peer) == null
        && !backoffs.blocksGraft(topic.name, peer.id, context.nowMs);
  }

  private void add(LocalTopic topic, Neighbour peer, boolean graftedLocally) {
    topic.mesh.add(new Member(peer, graftedLocally));
    context.topics.markChanged(topic);
    context.scorer.onGraft(peer, topic, context.nowMs);
    gossip.onGrafted(topic, peer);
  }

  private void pruneWithDefaultBackoff(LocalTopic topic, Neighbour peer, boolean withPeerExchange) {
    prune(topic, peer, context.config.timing().pruneBackoffMs(), withPeerExchange);
  }

  private void prune(LocalTopic topic, Neighbour peer, long backoffMs, boolean withPeerExchange) {
    removePeer(topic, peer);
    backoffs.add(topic.name, peer.id, backoffMs, context.nowMs);
    context.out.prune(
        peer.id,
        peer.minorVersion == 0
            ? new Prune(topic.name, 0, List.of())
            : new Prune(
                topic.name,
                backoffMs / 1_000,
                withPeerExchange ? peersToExchange(topic, peer) : List.of()));
  }

  /**
   * Returns the peers to offer in a PRUNE. Each peer gets them once per heartbeat, because the list
   * is a hundred times the size of a GRAFT.
   */
  private List<PeerInfo> peersToExchange(LocalTopic topic, Neighbour pruned) {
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
        .map(peer -> new PeerInfo(peer.id.bytes(), context.network.signedRecord(peer.id)))
        .filter(
            info ->
                !info.signedRecord().isEmpty() && info.signedRecord().size() <= MAX_RECORD_BYTES)
        .toList();
  }
}
