package io.kaiku.overlay.core;

import io.kaiku.overlay.core.MemberStatus.Member;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The network as one watcher sees it at one moment. The API's {@code Overlay} documents the
 * components that it shares with this record.
 *
 * @param reportTimes when each reporting member created its latest report, by its own clock
 * @param sites how each reporting member reaches other data centres, by its ID
 * @param operations the recent operations of the members that report them, by their IDs
 */
public record OverlayView(
    long atMs,
    String self,
    @Nullable Double deliveredPercent,
    @Nullable Double p99Ms,
    long missed,
    List<Member> peers,
    List<TopicTotals> topics,
    List<TracedEvent> events,
    List<Note> notes,
    Map<String, Long> reportTimes,
    Map<String, SiteStatus> sites,
    Map<String, OperationReport> operations) {

  /** The counters of one topic, summed over all members. */
  public record TopicTotals(
      String name,
      int peers,
      long published,
      long received,
      long missed,
      long gaps,
      long repaired,
      long unrecovered) {}

  /** A traced event and its arrivals, earliest first. */
  public record TracedEvent(
      String id,
      String topic,
      String publisher,
      long atMs,
      List<Arrival> arrivals,
      @Nullable EventMetadata metadata) {}

  /** The first arrival of a traced event at one member. */
  public record Arrival(String peer, String via, double afterMs) {}

  /** An entry of the activity log. */
  public record Note(long atMs, String peer, String kind, String text) {}
}
