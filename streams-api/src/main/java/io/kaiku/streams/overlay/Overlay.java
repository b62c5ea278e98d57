package io.kaiku.streams.overlay;

import io.kaiku.overlay.core.MemberStatus;
import io.kaiku.overlay.core.OverlayView;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A snapshot of the network, aggregated from the reports of its members. Topics with a subscriber
 * allow-list are omitted.
 *
 * <p>Jackson can serialise this record directly. An unknown value is null, an empty string or an
 * empty list. Timestamps are milliseconds since the epoch. A latency between two peers is the
 * difference of their clocks, and is never negative, so synchronise the clocks of all hosts.
 *
 * @param atMs when the snapshot was taken
 * @param self the ID of the watching peer
 * @param deliveredPercent the percentage of the last minute's traced events that reached the
 *     subscribed members, reduced by the share that their subscribers missed, and rounded down
 * @param p99Ms the 99th percentile latency of the traced events that crossed data centres
 * @param missed the number of events that subscribers missed in the last minute
 * @param peers all known peers, at most 1,000
 * @param topics the totals of each topic, at most 1,000
 * @param events the 50 most recent traced events, newest first; each publisher selects a sample
 * @param notes the 200 most recent changes since watching began, newest first
 * @see OverlayMonitor#watch
 */
public record Overlay(
    long atMs,
    String self,
    @Nullable Double deliveredPercent,
    @Nullable Double p99Ms,
    long missed,
    List<Member> peers,
    List<Topic> topics,
    List<Event> events,
    List<Note> notes) {

  /** Copies the lists. */
  public Overlay {
    peers = List.copyOf(peers);
    topics = List.copyOf(topics);
    events = List.copyOf(events);
    notes = List.copyOf(notes);
  }

  static Overlay of(OverlayView view) {
    return new Overlay(
        view.atMs(),
        view.self(),
        view.deliveredPercent(),
        view.p99Ms(),
        view.missed(),
        map(view.peers(), Overlay::member),
        map(
            view.topics(),
            t -> new Topic(t.name(), t.peers(), t.published(), t.received(), t.missed())),
        map(view.events(), Overlay::event),
        map(view.notes(), n -> new Note(n.atMs(), n.peer(), n.kind(), n.text())));
  }

  private static Member member(MemberStatus.Member m) {
    return new Member(
        m.id(),
        m.name(),
        m.dataCentre(),
        m.version(),
        m.reports(),
        m.startedMs(),
        m.addresses(),
        m.protocols(),
        map(m.connections(), Overlay::link),
        map(m.topics(), Overlay::membership),
        map(m.limits(), l -> new Limit(l.name(), l.held(), l.most())));
  }

  private static Link link(MemberStatus.Link l) {
    return new Link(
        l.peer(), l.outbound(), l.transport(), l.rttMs(), l.bytesIn(), l.bytesOut(), l.score());
  }

  private static Membership membership(MemberStatus.Membership t) {
    return new Membership(
        t.name(), t.subscribed(), t.mesh(), t.published(), t.received(), t.missed());
  }

  private static Event event(OverlayView.TracedEvent e) {
    var arrivals = map(e.arrivals(), a -> new Arrival(a.peer(), a.via(), a.afterMs()));
    return new Event(e.id(), e.topic(), e.publisher(), e.atMs(), arrivals);
  }

  private static <T, R> List<R> map(List<T> list, Function<T, R> mapper) {
    return list.stream().map(mapper).toList();
  }

  /**
   * A peer of the network.
   *
   * @param id its peer ID
   * @param name its display name, or the end of its ID if it has none
   * @param dataCentre its data centre
   * @param version its implementation, such as {@code kaiku/1.0.0}
   * @param reports whether it sends reports. If not, the values come from its neighbours, and its
   *     event counts are zero.
   * @param startedMs when it started
   * @param addresses its advertised addresses
   * @param protocols the protocol IDs that it supports
   * @param connections one connection per connected peer, at most 100
   * @param topics its busiest topics, at most 50
   * @param limits its resource use; empty if it does not report any
   */
  public record Member(
      String id,
      String name,
      String dataCentre,
      String version,
      boolean reports,
      @Nullable Long startedMs,
      List<String> addresses,
      List<String> protocols,
      List<Link> connections,
      List<Membership> topics,
      List<Limit> limits) {

    /** Copies the lists. */
    public Member {
      addresses = List.copyOf(addresses);
      protocols = List.copyOf(protocols);
      connections = List.copyOf(connections);
      topics = List.copyOf(topics);
      limits = List.copyOf(limits);
    }
  }

  /**
   * A peer's use of a limited resource.
   *
   * @param name {@code connections}, {@code substreams}, or {@code memory}, which is in bytes
   * @param held the amount in use
   * @param most the limit
   */
  public record Limit(String name, long held, long most) {}

  /**
   * A connection, as seen from one of its ends.
   *
   * @param peer the peer at the other end
   * @param outbound whether this end dialed
   * @param transport the transport, such as {@code tcp}
   * @param rttMs the smoothed round-trip time
   * @param bytesIn the bytes received since the connection was opened
   * @param bytesOut the bytes sent since the connection was opened
   * @param score this end's gossipsub score for the other; a peer with a negative score is in no
   *     mesh
   */
  public record Link(
      String peer,
      boolean outbound,
      String transport,
      @Nullable Double rttMs,
      long bytesIn,
      long bytesOut,
      @Nullable Double score) {}

  /**
   * A peer's state in one topic. The counts are totals since the peer started.
   *
   * @param name the topic
   * @param subscribed whether the peer has joined it
   * @param mesh the IDs of its mesh peers
   * @param published the number of events that it published
   * @param received the number of events that it received from other peers
   * @param missed the number of events that its subscribers missed
   */
  public record Membership(
      String name,
      boolean subscribed,
      List<String> mesh,
      long published,
      long received,
      long missed) {

    /** Copies the list. */
    public Membership {
      mesh = List.copyOf(mesh);
    }
  }

  /**
   * The totals of a topic over all members.
   *
   * @param name the topic
   * @param peers the number of subscribed peers
   * @param published the sum of {@link Membership#published}
   * @param received the sum of {@link Membership#received}
   * @param missed the sum of {@link Membership#missed}
   */
  public record Topic(String name, int peers, long published, long received, long missed) {}

  /**
   * A traced event and its path through the network.
   *
   * @param id the message ID in hexadecimal
   * @param topic the topic of the event
   * @param publisher the peer ID of the publisher
   * @param atMs when it was published
   * @param arrivals its first arrival at each member, earliest first. Through {@link Arrival#via}
   *     they form a tree rooted at the publisher.
   */
  public record Event(
      String id, String topic, String publisher, long atMs, List<Arrival> arrivals) {

    /** Copies the list. */
    public Event {
      arrivals = List.copyOf(arrivals);
    }
  }

  /**
   * The first arrival of a traced event at a peer.
   *
   * @param peer the receiving peer
   * @param via the sending peer: the publisher, another member, or a peer that does not report
   * @param afterMs the time since publication
   */
  public record Arrival(String peer, String via, double afterMs) {}

  /**
   * A change in the network.
   *
   * @param atMs when the watcher noticed it
   * @param peer the affected peer
   * @param kind {@code joined}, {@code left}, {@code lost}, {@code connected}, {@code disconnected}
   *     or {@code missed}
   * @param text a sentence for display
   */
  public record Note(long atMs, String peer, String kind, String text) {}
}
