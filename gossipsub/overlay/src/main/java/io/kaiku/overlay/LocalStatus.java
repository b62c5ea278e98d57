package io.kaiku.overlay;

import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.actor.TopicCounters;
import io.kaiku.gossipsub.actor.TopicState;
import io.kaiku.gossipsub.core.Score;
import io.kaiku.gossipsub.core.ordering.OrderingEvent;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.SiteAddress;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.overlay.core.MemberStatus;
import io.kaiku.overlay.core.MemberStatus.Limit;
import io.kaiku.overlay.core.MemberStatus.Link;
import io.kaiku.overlay.core.MemberStatus.Member;
import io.kaiku.overlay.core.MemberStatus.Membership;
import io.kaiku.overlay.core.ReportRouter;
import io.kaiku.overlay.core.SiteStatus;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/** Creates the status reports of this peer. Thread-safe. */
final class LocalStatus {
  private static final Comparator<Map.Entry<String, Long>> BUSIEST_FIRST =
      Map.Entry.<String, Long>comparingByValue()
          .reversed()
          .thenComparing(Map.Entry.comparingByKey());

  private final PeerHandle peer;
  private final PubSub pubSub;
  private final EventSampler sampler;
  private final OverlayService.LocalLabels labels;
  private final Supplier<SiteStatus> site;
  private final Supplier<Map<String, Long>> delays;
  private final RecentOperations operations;
  private final long startedMs = System.currentTimeMillis();

  LocalStatus(
      PeerHandle peer,
      PubSub pubSub,
      EventSampler sampler,
      OverlayService.LocalLabels labels,
      Supplier<SiteStatus> site,
      Supplier<Map<String, Long>> delays,
      RecentOperations operations) {
    this.delays = delays;
    this.peer = peer;
    this.pubSub = pubSub;
    this.sampler = sampler;
    this.labels = labels;
    this.site = site;
    this.operations = operations;
  }

  /**
   * Returns a report of the current state.
   *
   * @param everyMs the time until the next report
   * @param traceWindowMs the maximum age of the traced events to include
   * @param forRemotePeers whether to omit the neighbours that are not {@linkplain #isListed listed}
   */
  MemberStatus report(long everyMs, long traceWindowMs, boolean forRemotePeers) {
    List<PeerState> neighbours =
        peer.swarm().peers().stream().filter(state -> !forRemotePeers || isListed(state)).toList();
    Set<PeerId> listed = neighbours.stream().map(PeerState::peer).collect(Collectors.toSet());
    long nowMs = System.currentTimeMillis();
    Member member =
        new Member(
            peer.id().toString(),
            labels.name(),
            labels.dataCentre(),
            labels.agentVersion(),
            true,
            startedMs,
            peer.self().advertisedAddresses().stream()
                .filter(address -> !SiteAddress.is(address))
                .map(Multiaddr::toString)
                .toList(),
            peer.self().protocols(),
            links(neighbours),
            topics(listed),
            peer.limits().stream()
                .map(use -> new Limit(use.thing(), use.held(), use.most()))
                .toList());
    return new MemberStatus(
            member,
            nowMs,
            everyMs,
            sampler.since(nowMs - traceWindowMs),
            site.get(),
            operations.report(
                peer.tools().clock().nowMs(),
                server -> listed.contains(server) || server.equals(peer.id())))
        .sanitised(member.id());
  }

  /**
   * Returns whether other peers may learn of a neighbour. A Kaiku peer that neither reports nor
   * shares its signed record, such as the transport identity of a persona, is private. A peer that
   * has not been identified may be one.
   */
  private boolean isListed(PeerState neighbour) {
    return neighbour.identified()
        && (neighbour.protocols().contains(ReportRouter.PROTOCOL)
            || !peer.swarm().signedRecord(neighbour.peer()).isEmpty()
            || neighbour.protocols().stream().noneMatch(id -> id.startsWith("/kaiku/")));
  }

  /**
   * Describes the preferred connection to each peer. It also pings them, because round-trip times
   * are measured only on demand.
   */
  private List<Link> links(List<PeerState> neighbours) {
    List<Connection> connections =
        neighbours.stream()
            .flatMap(state -> state.connections().stream().limit(1))
            .limit(MemberStatus.MAX_CONNECTIONS)
            .toList();
    connections.forEach(Connection::ping);
    return connections.stream().map(this::link).toList();
  }

  private Link link(Connection connection) {
    Score score = pubSub.scores().get(connection.remotePeer());
    Connection.Stats stats = connection.stats();
    return new Link(
        connection.remotePeer().toString(),
        connection.direction() == Direction.OUTBOUND,
        connection.facts().transport(),
        stats.rttNanos() < 0 ? null : Math.round(stats.rttNanos() / 1e3) / 1e3,
        stats.bytesIn(),
        stats.bytesOut(),
        score == null ? 0 : Math.floor(10 * score.total()) / 10);
  }

  /** Describes the topics with the most events. */
  private List<Membership> topics(Set<PeerId> listed) {
    Set<String> names = new HashSet<>(pubSub.counters().publicTopics());
    names.addAll(pubSub.joinedTopics());
    names.remove(PubSub.OVERLAY_TOPIC);
    Map<String, Long> delaysMs = delays.get();
    // The counts are copied, because they change during the sort.
    return names.stream()
        .map(name -> Map.entry(name, pubSub.counters().peek(name).events()))
        .sorted(BUSIEST_FIRST)
        .limit(MemberStatus.MAX_TOPICS)
        .map(topic -> membership(topic.getKey(), listed, delaysMs.getOrDefault(topic.getKey(), 0L)))
        .toList();
  }

  private Membership membership(String topic, Set<PeerId> listed, long delayMs) {
    TopicState state = pubSub.state(topic);
    TopicCounters.Counts counts = pubSub.counters().peek(topic);
    return new Membership(
        topic,
        state.joined(),
        state.meshPeers().stream().filter(listed::contains).map(PeerId::toString).toList(),
        counts.published(),
        counts.received(),
        counts.missed(),
        counts.ordering(OrderingEvent.Counter.GAPS),
        counts.ordering(OrderingEvent.Counter.REPAIRED),
        counts.ordering(OrderingEvent.Counter.UNRECOVERED),
        delayMs);
  }
}
