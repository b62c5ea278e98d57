package io.kaiku.streams.overlay;

import io.kaiku.overlay.core.EventMetadata;
import io.kaiku.overlay.core.OverlayView;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The facts about one {@link Overlay} snapshot that its records have no components for. Immutable.
 * Later releases may add methods.
 *
 * @see OverlayMonitor#watchWithDetails
 */
public final class OverlayDetails {
  private static final Repairs NO_REPAIRS = new Repairs(0, 0, 0);

  private final Map<String, Long> reportTimes;
  private final Map<String, Repairs> topics = new HashMap<>();

  /** The repairs by peer ID and topic. */
  private final Map<List<String>, Repairs> memberships = new HashMap<>();

  private final Map<List<String>, Long> delaysMs = new HashMap<>();

  /** The metadata by publisher and event ID. */
  private final Map<List<String>, Metadata> events = new HashMap<>();

  /**
   * The gaps in the event streams of a topic, as totals since the peers started. They are zero for
   * peers that do not report them.
   *
   * @param gaps the number of gaps for which a repair was requested
   * @param repaired the number of events that were received through repairs
   * @param unrecovered the number of events that could not be recovered
   */
  public record Repairs(long gaps, long repaired, long unrecovered) {}

  /**
   * What the publisher has reported about a traced event, with texts cut to 128 characters. The
   * events of a batch share one trace, which describes the first of them.
   *
   * @param epoch the epoch of its stream
   * @param sequence its number in that stream
   * @param key its key, or an empty string
   * @param subject its subject, or an empty string
   * @param headers its first eight headers. Their values may be secret, so they are empty except
   *     for {@code traceparent} and {@code tracestate}.
   */
  public record Metadata(
      String epoch, long sequence, String key, String subject, Map<String, String> headers) {}

  OverlayDetails(OverlayView view) {
    reportTimes = view.reportTimes();
    for (var topic : view.topics()) {
      topics.put(topic.name(), new Repairs(topic.gaps(), topic.repaired(), topic.unrecovered()));
    }
    for (var peer : view.peers()) {
      for (var topic : peer.topics()) {
        delaysMs.put(List.of(peer.id(), topic.name()), topic.delayMs());
        memberships.put(
            List.of(peer.id(), topic.name()),
            new Repairs(topic.gaps(), topic.repaired(), topic.unrecovered()));
      }
    }
    for (var event : view.events()) {
      EventMetadata data = event.metadata();
      if (data != null) {
        events.put(
            List.of(event.publisher(), event.id()),
            new Metadata(
                data.epoch(), data.sequence(), data.key(), data.subject(), data.headers()));
      }
    }
  }

  /** Returns the times that {@link OverlayMonitor#watchWithReportTimes} describes. */
  public Map<String, Long> reportTimes() {
    return reportTimes;
  }

  /** Returns the repairs in a topic, summed over all members. */
  public Repairs repairs(Overlay.Topic topic) {
    return topics.getOrDefault(topic.name(), NO_REPAIRS);
  }

  /** Returns the repairs of one member in one of its topics. */
  public Repairs repairs(Overlay.Member member, Overlay.Membership topic) {
    return memberships.getOrDefault(List.of(member.id(), topic.name()), NO_REPAIRS);
  }

  /** Returns about how long the live events of a topic wait for a member's slowest subscriber. */
  public long delayMs(Overlay.Member member, Overlay.Membership topic) {
    return delaysMs.getOrDefault(List.of(member.id(), topic.name()), 0L);
  }

  /**
   * Returns the metadata of a traced event. It is absent if the event is not numbered, or was not
   * among the 20 newest in its publisher's report.
   */
  public Optional<Metadata> metadata(Overlay.Event event) {
    return Optional.ofNullable(events.get(List.of(event.publisher(), event.id())));
  }
}
