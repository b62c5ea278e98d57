package io.kaiku.overlay.core;

import io.kaiku.swarm.peers.PeerLabels;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The status report of one member. These records define the wire format: their component names are
 * its JSON fields. The API's {@code Overlay} and {@code Sighting} document their meaning.
 *
 * @param atMs when the report was created, by the member's clock
 * @param everyMs the time until its next report
 * @param sightings the traced events that it recently published or received, oldest first
 * @param site how it reaches other data centres
 * @param operations null if it has no observer
 */
public record MemberStatus(
    Member member,
    long atMs,
    long everyMs,
    List<TraceEvent> sightings,
    SiteStatus site,
    @Nullable OperationReport operations) {
  public static final int MAX_CONNECTIONS = 100;
  public static final int MAX_TOPICS = 50;
  public static final int MAX_TRACE_EVENTS = 200;

  /** The number of traced events per report that keep their metadata, which bounds its size. */
  private static final int MAX_WITH_METADATA = 20;

  private static final int MAX_ADDRESSES = 16;
  private static final int MAX_PROTOCOLS = 64;
  private static final int MAX_LIMITS = 8;
  private static final int MAX_MESH = 32;
  private static final int MAX_TEXT = 512;
  private static final int SHORT_ID_LENGTH = 8;
  private static final long MAX_NUMBER = 1L << 52;
  private static final long MAX_INTERVAL_MS = 60_000;

  /** A peer, as it reports itself or as its neighbours report it. */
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
      List<Limit> limits) {}

  /** One end of a connection. */
  public record Link(
      String peer,
      boolean outbound,
      String transport,
      @Nullable Double rttMs,
      long bytesIn,
      long bytesOut,
      @Nullable Double score) {}

  /**
   * A member's state and counters for one topic.
   *
   * @param delayMs about how long events wait for its slowest subscriber
   */
  public record Membership(
      String name,
      boolean subscribed,
      List<String> mesh,
      long published,
      long received,
      long missed,
      long gaps,
      long repaired,
      long unrecovered,
      long delayMs) {}

  /** The use and the maximum of one resource. */
  public record Limit(String name, long held, long most) {}

  /**
   * The publication or arrival of a traced event at the member.
   *
   * @param metadata present only in the publisher's report of a numbered event
   */
  public record TraceEvent(
      String event,
      String topic,
      String publisher,
      String via,
      double atMs,
      @Nullable EventMetadata metadata) {}

  /** Copies the list. */
  public MemberStatus {
    sightings = List.copyOf(sightings);
  }

  /**
   * Returns this report with its lists truncated, its numbers clamped and control characters
   * removed. Every report passes through here before it is sent or used.
   *
   * @param author the peer that signed the report, which replaces the ID inside it
   */
  public MemberStatus sanitised(String author) {
    return new MemberStatus(
        new Member(
            author,
            displayName(author, PeerLabels.clean(member.name())),
            PeerLabels.clean(member.dataCentre()),
            text(member.version()),
            true,
            number(Objects.requireNonNull(member.startedMs())),
            truncate(member.addresses(), MAX_ADDRESSES, MemberStatus::text),
            truncate(member.protocols(), MAX_PROTOCOLS, MemberStatus::text),
            truncate(member.connections(), MAX_CONNECTIONS, MemberStatus::sanitise),
            truncate(member.topics(), MAX_TOPICS, MemberStatus::sanitise),
            truncate(member.limits(), MAX_LIMITS, MemberStatus::sanitise)),
        number(atMs),
        Math.clamp(everyMs, 1, MAX_INTERVAL_MS),
        sanitisedSightings(),
        site.sanitised(),
        operations == null ? null : operations.sanitised());
  }

  private List<TraceEvent> sanitisedSightings() {
    List<TraceEvent> kept = sightings.subList(0, Math.min(sightings.size(), MAX_TRACE_EVENTS));
    List<TraceEvent> newestFirst = new ArrayList<>();
    int withMetadata = 0;
    for (TraceEvent trace : kept.reversed()) {
      EventMetadata metadata = trace.metadata();
      newestFirst.add(
          sanitise(
              trace,
              metadata != null && ++withMetadata <= MAX_WITH_METADATA
                  ? metadata.sanitised()
                  : null));
    }
    return newestFirst.reversed();
  }

  /** Returns the name of a peer, or the end of its ID if it has none. */
  static String displayName(String id, String name) {
    return name.isEmpty() ? id.substring(Math.max(0, id.length() - SHORT_ID_LENGTH)) : name;
  }

  private static Link sanitise(Link link) {
    Double rttMs = link.rttMs();
    Double score = link.score();
    return new Link(
        PeerLabels.clean(link.peer()),
        link.outbound(),
        text(link.transport()),
        rttMs == null ? null : time(rttMs),
        number(link.bytesIn()),
        number(link.bytesOut()),
        score != null && Math.abs(score) <= MAX_NUMBER ? score : null);
  }

  private static Membership sanitise(Membership topic) {
    return new Membership(
        text(topic.name()),
        topic.subscribed(),
        truncate(topic.mesh(), MAX_MESH, PeerLabels::clean),
        number(topic.published()),
        number(topic.received()),
        number(topic.missed()),
        number(topic.gaps()),
        number(topic.repaired()),
        number(topic.unrecovered()),
        number(topic.delayMs()));
  }

  private static Limit sanitise(Limit limit) {
    return new Limit(text(limit.name()), number(limit.held()), number(limit.most()));
  }

  private static TraceEvent sanitise(TraceEvent trace, @Nullable EventMetadata metadata) {
    return new TraceEvent(
        text(trace.event()),
        text(trace.topic()),
        PeerLabels.clean(trace.publisher()),
        PeerLabels.clean(trace.via()),
        time(trace.atMs()),
        metadata);
  }

  static <T> List<T> truncate(List<T> list, int maxSize, UnaryOperator<T> sanitiser) {
    return list.stream().limit(maxSize).map(sanitiser).toList();
  }

  private static String text(String value) {
    return PeerLabels.clean(value, MAX_TEXT);
  }

  static long number(long value) {
    return Math.clamp(value, 0, MAX_NUMBER);
  }

  /** Replaces NaN and out-of-range values with 0. */
  static double time(double value) {
    return value >= 0 && value <= MAX_NUMBER ? value : 0;
  }
}
