package io.kaiku.app.demo;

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
    DemoLatencyHistogram latencies) {
  static final DemoStats ZERO = new DemoStats(0, 0, 0, 0, 0, 0, new DemoLatencyHistogram());

  DemoStats plus(DemoStats other) {
    var sum = new DemoLatencyHistogram();
    sum.addAll(latencies);
    sum.addAll(other.latencies);
    return new DemoStats(
        published + other.published,
        delivered + other.delivered,
        missed + other.missed,
        duplicated + other.duplicated,
        reordered + other.reordered,
        failed + other.failed,
        sum);
  }
}
