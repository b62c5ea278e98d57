package io.kaiku.streams.overlay;

import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The whole overlay at one moment, as one peer knows it: what members say of themselves and of
 * their neighbours. Topics that name their subscribers are left out. Jackson writes it as it is;
 * what is not known is null, an empty text or an empty list. Points in time are in milliseconds
 * since 1970.
 *
 * <p>Times between peers are taken from the clocks of both, so hosts need to have theirs
 * synchronised: what these differ by is in every such time. None is below 0.
 *
 * @param self who this was seen by
 * @param deliveredPercent how many of the traced events of the last minute have come to the members
 *     that had subscribed, less the share that subscribers missed; rounded down
 * @param p99Ms how long 99 % of these took at most that came from another data centre
 * @param missed how many events subscribers were too slow for in the last minute
 * @param events the newest traced ones, the newest first: a sample that each publisher chooses
 * @param notes what happened since somebody began to watch, the newest first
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

  /** Keeps immutable lists. */
  public Overlay {
    peers = List.copyOf(peers);
    topics = List.copyOf(topics);
    events = List.copyOf(events);
    notes = List.copyOf(notes);
  }

  /**
   * One peer.
   *
   * @param id its PeerId
   * @param name what it is called; if it has no name, the end of its PeerId
   * @param version what it runs, such as {@code kaiku/0.1.0}
   * @param reports whether it tells of itself; if not, this is what its neighbours say, who count
   *     no events of it
   * @param startedMs when it began
   * @param connections one for each peer that it is connected to, 100 at most
   * @param topics those with most events, 50 at most
   * @param limits what bounds it; empty if it does not say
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

    /** Keeps immutable lists. Members of former versions have no limits. */
    public Member {
      addresses = List.copyOf(addresses);
      protocols = List.copyOf(protocols);
      connections = List.copyOf(connections);
      topics = List.copyOf(topics);
      limits = List.copyOf(Objects.requireNonNullElse(limits, List.of()));
    }
  }

  /**
   * What a peer may hold.
   *
   * @param name {@code connections}, {@code substreams}, or {@code memory}, which is in bytes
   */
  public record Limit(String name, long held, long most) {}

  /**
   * A connection, as one of its ends sees it.
   *
   * @param peer the other end
   * @param outbound whether this end dialed
   * @param transport such as {@code tcp}
   * @param rttMs the smoothed round trip
   * @param bytesIn received since it is open
   * @param bytesOut sent since it is open
   * @param score what gossipsub at this end thinks of the other; below zero it is in no mesh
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
   * What one peer has to do with a topic; counts begin with its start.
   *
   * @param mesh with whom it exchanges the events of the topic in full
   * @param published how many events it published
   * @param received how many it got of others
   * @param missed how many its subscribers were too slow for
   */
  public record Membership(
      String name,
      boolean subscribed,
      List<String> mesh,
      long published,
      long received,
      long missed) {

    /** Keeps an immutable list. */
    public Membership {
      mesh = List.copyOf(mesh);
    }
  }

  /**
   * A topic over all its members.
   *
   * @param peers how many subscribe to it
   * @param published the sum of what members count, as are the others
   */
  public record Topic(String name, int peers, long published, long received, long missed) {}

  /**
   * A traced event, and to whom it came.
   *
   * @param id what identifies it in its topic, in hexadecimal digits
   * @param arrivals each member once, the first at the beginning; with {@link Arrival#via} they are
   *     a tree whose root is the publisher
   */
  public record Event(
      String id, String topic, String publisher, long atMs, List<Arrival> arrivals) {

    /** Keeps an immutable list. */
    public Event {
      arrivals = List.copyOf(arrivals);
    }
  }

  /**
   * An event came to a peer.
   *
   * @param via who sent it there first: the publisher, another member that has it, or a peer that
   *     does not report
   * @param afterMs how long after it was published
   */
  public record Arrival(String peer, String via, double afterMs) {}

  /**
   * Something that happened, in plain language.
   *
   * @param peer to whom
   * @param kind {@code joined}, {@code left}, {@code lost}, {@code connected}, {@code disconnected}
   *     or {@code missed}
   */
  public record Note(long atMs, String peer, String kind, String text) {}
}
