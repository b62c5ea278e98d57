package io.kaiku.app.demo;

import io.kaiku.overlay.core.Durations;
import java.util.Arrays;
import java.util.Objects;

/**
 * The cumulative statistics that a demo peer reports, or their sum over several peers.
 *
 * @param published events whose publish has completed, normally or not
 * @param delivered events of other peers that its subscriber received, without duplicates
 * @param missed events that the bus reported to its subscriber as missed
 * @param duplicated events that its subscriber received again
 * @param reordered events that its subscriber received after a later one of their publisher
 * @param failed events that could not be published
 */
record DemoStats(
    long published,
    long delivered,
    long missed,
    long duplicated,
    long reordered,
    long failed,
    Durations latencies) {
  static final DemoStats ZERO = new DemoStats(0, 0, 0, 0, 0, 0, Durations.of(new long[0]));

  DemoStats plus(DemoStats other) {
    double[] sum = new double[Durations.BUCKETS];
    latencies.addTo(sum, 1);
    other.latencies.addTo(sum, 1);
    return new DemoStats(
        published + other.published,
        delivered + other.delivered,
        missed + other.missed,
        duplicated + other.duplicated,
        reordered + other.reordered,
        failed + other.failed,
        Durations.of(Arrays.stream(sum).mapToLong(Math::round).toArray()));
  }

  /** Returns a percentile of the latencies, or 0 if there are none. */
  double latencyMillis(int percent) {
    double[] counts = new double[Durations.BUCKETS];
    latencies.addTo(counts, 1);
    return Objects.requireNonNullElse(Durations.percentileMs(counts, percent), 0.0);
  }
}
