package io.kaiku.streams.overlay;

import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.actor.TopicState;
import io.kaiku.gossipsub.core.Score;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.node.PeerHandle;
import io.kaiku.streams.RemotePeer;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** This peer, as it describes itself to others. Thread-safe. */
final class LocalStatus {
  private static final Comparator<Map.Entry<String, Long>> BUSIEST =
      Map.Entry.<String, Long>comparingByValue()
          .reversed()
          .thenComparing(Map.Entry.comparingByKey());

  private final PeerHandle peer;
  private final PubSub pubSub;
  private final EventSampler traffic;
  private final RemotePeer.Labels labels;
  private final long startedMs = System.currentTimeMillis();

  LocalStatus(PeerHandle peer, PubSub pubSub, EventSampler traffic, RemotePeer.Labels labels) {
    this.peer = peer;
    this.pubSub = pubSub;
    this.traffic = traffic;
    this.labels = labels;
  }

  /**
   * How it is doing now.
   *
   * @param everyMs how often that is told
   * @param sightingsMs for how long traced events are
   */
  MemberStatus now(long everyMs, long sightingsMs) {
    long nowMs = System.currentTimeMillis();
    Overlay.Member member =
        new Overlay.Member(
            peer.id().toString(),
            labels.name(),
            labels.dataCentre(),
            labels.agentVersion(),
            true,
            startedMs,
            peer.self().advertisedAddresses().stream().map(Multiaddr::toString).toList(),
            peer.self().protocols(),
            links(),
            topics(),
            peer.limits().stream()
                .map(use -> new Overlay.Limit(use.thing(), use.held(), use.most()))
                .toList());
    return new MemberStatus(member, nowMs, everyMs, traffic.since(nowMs - sightingsMs))
        .cleaned(member.id());
  }

  /** Round trips are only measured while somebody wants to know. */
  private List<Overlay.Link> links() {
    List<Connection> ways =
        peer.swarm().peers().stream()
            .flatMap(state -> state.connections().stream().limit(1))
            .limit(MemberStatus.MAX_CONNECTIONS)
            .toList();
    ways.forEach(Connection::ping);
    return ways.stream().map(this::link).toList();
  }

  private Overlay.Link link(Connection way) {
    Score score = pubSub.scores().get(way.remotePeer());
    Connection.Stats stats = way.stats();
    return new Overlay.Link(
        way.remotePeer().toString(),
        way.direction() == Direction.OUTBOUND,
        way.facts().transport(),
        stats.rttNanos() < 0 ? null : Math.round(stats.rttNanos() / 1e3) / 1e3,
        stats.bytesIn(),
        stats.bytesOut(),
        score == null ? 0 : Math.floor(10 * score.total()) / 10);
  }

  /** Those with most events. */
  private List<Overlay.Membership> topics() {
    Set<String> names = new HashSet<>(traffic.topics());
    names.addAll(pubSub.joinedTopics());
    names.remove(PubSub.OVERLAY_TOPIC);
    return names.stream()
        .map(name -> Map.entry(name, traffic.peek(name).events())) // counts go on while it sorts
        .sorted(BUSIEST)
        .limit(MemberStatus.MAX_TOPICS)
        .map(topic -> membership(topic.getKey()))
        .toList();
  }

  private Overlay.Membership membership(String topic) {
    TopicState state = pubSub.state(topic);
    EventSampler.Counts counts = traffic.peek(topic);
    return new Overlay.Membership(
        topic,
        state.joined(),
        state.meshPeers().stream().map(PeerId::toString).toList(),
        counts.published.sum(),
        counts.received.sum(),
        counts.missed.sum());
  }
}
