package io.kaiku.app.demo;

import io.kaiku.overlay.core.Durations;
import java.util.Arrays;
import java.util.Locale;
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
 * @param warmUp the latencies of the events that were published during the {@link DemoWarmUp}
 * @param latencies the latencies of all other events
 */
record DemoStats(
    long published,
    long delivered,
    long missed,
    long duplicated,
    long reordered,
    long failed,
    Durations warmUp,
    Durations latencies) {
  static final DemoStats ZERO =
      new DemoStats(0, 0, 0, 0, 0, 0, Durations.of(new long[0]), Durations.of(new long[0]));

  DemoStats plus(DemoStats other) {
    return new DemoStats(
        published + other.published,
        delivered + other.delivered,
        missed + other.missed,
        duplicated + other.duplicated,
        reordered + other.reordered,
        failed + other.failed,
        sum(warmUp, other.warmUp),
        sum(latencies, other.latencies));
  }

  private static Durations sum(Durations one, Durations other) {
    double[] sum = counts(one);
    other.addTo(sum, 1);
    return Durations.of(Arrays.stream(sum).mapToLong(Math::round).toArray());
  }

  private static double[] counts(Durations durations) {
    double[] counts = new double[Durations.BUCKETS];
    durations.addTo(counts, 1);
    return counts;
  }

  private static long size(Durations durations) {
    return Math.round(Arrays.stream(counts(durations)).sum());
  }

  /** Returns whether an event that was published after the warm-up has been delivered. */
  boolean hasWarmedUp() {
    return size(latencies) > 0;
  }

  /** Returns the number of deliveries that {@link #latencyMillis} leaves out. */
  long leftOut() {
    return hasWarmedUp() ? size(warmUp) : 0;
  }

  /** Returns a sentence that says which deliveries {@link #latencyMillis} covers. */
  String describeLatencies() {
    return hasWarmedUp()
        ? String.format(
            Locale.ROOT,
            "the latencies leave out %d deliveries (p50 %.2f ms, p99 %.2f ms) of events that were"
                + " published while a JVM of the demo was starting, or in the next %d s",
            size(warmUp),
            percentile(warmUp, 50),
            percentile(warmUp, 99),
            DemoWarmUp.SETTLING_SECONDS)
        : "the latencies mostly show starting JVMs, because the run ended before all had warmed up;"
            + " use more --seconds";
  }

  /**
   * Returns a percentile of the latencies, of those of the warm-up until there are others, or 0.
   */
  double latencyMillis(int percent) {
    return percentile(hasWarmedUp() ? latencies : warmUp, percent);
  }

  private static double percentile(Durations durations, int percent) {
    return Objects.requireNonNullElse(Durations.percentileMs(counts(durations), percent), 0.0);
  }
}
