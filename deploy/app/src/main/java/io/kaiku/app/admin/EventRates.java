package io.kaiku.app.admin;

import io.kaiku.streams.overlay.Overlay;
import io.kaiku.streams.overlay.Overlay.Member;
import io.kaiku.streams.overlay.Overlay.Membership;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Events per second of each peer and topic, averaged over about ten seconds. A rate is measured
 * between two reports of the peer, by the times of those reports: the overlay repeats a report
 * until the next one arrives.
 */
final class EventRates {
  private static final long WINDOW_MS = 10_000;

  /** The samples of each counter in the newest overlay, oldest first. */
  private Map<Counter, List<Sample>> samples = Map.of();

  private record Sample(long atMs, Membership counts) {}

  /**
   * Identifies a counter. The start time is part of the key because a peer's counts reset when it
   * restarts.
   */
  private record Counter(String peer, @Nullable Long startedMs, String topic) {}

  /** Events per second of one peer in one topic, or a sum of such rates. */
  record Rate(double published, double received) {
    static final Rate NONE = new Rate(0, 0);

    Rate plus(Rate other) {
      return new Rate(published + other.published, received + other.received);
    }
  }

  /**
   * Records the counts of a new overlay snapshot.
   *
   * @param reportTimes when each peer read its counts; the overlay's time is used where unknown
   */
  void update(Overlay overlay, Map<String, Long> reportTimes) {
    var current = new HashMap<Counter, List<Sample>>();
    for (var peer : overlay.peers()) {
      long atMs = reportTimes.getOrDefault(peer.id(), overlay.atMs());
      for (var topic : peer.topics()) {
        var counter = counter(peer, topic);
        var window = new ArrayList<>(samples.getOrDefault(counter, List.of()));
        // Drops a repeated report, and the samples that precede a reset of the clock or of the
        // counts.
        window.removeIf(old -> old.atMs >= atMs || total(old.counts) > total(topic));
        while (window.size() > 1 && window.get(1).atMs <= atMs - WINDOW_MS) {
          window.removeFirst();
        }
        window.add(new Sample(atMs, topic));
        current.put(counter, window);
      }
    }
    samples = current;
  }

  /** Returns the rate of a peer in a topic. Both must come from the latest snapshot. */
  Rate of(Member peer, Membership topic) {
    var window = samples.getOrDefault(counter(peer, topic), List.of());
    if (window.size() < 2) {
      return Rate.NONE;
    }
    var first = window.getFirst();
    double seconds = (window.getLast().atMs - first.atMs) / 1e3;
    return new Rate(
        (topic.published() - first.counts.published()) / seconds,
        (topic.received() - first.counts.received()) / seconds);
  }

  private static long total(Membership counts) {
    return counts.published() + counts.received();
  }

  private static Counter counter(Member peer, Membership topic) {
    return new Counter(peer.id(), peer.startedMs(), topic.name());
  }
}
