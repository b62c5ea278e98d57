package io.kaiku.app.demo;

/**
 * The cumulative statistics that a demo peer reports, or their sum over several peers.
 *
 * @param published events that the peer published
 * @param delivered events of other peers that its subscriber received
 * @param missed events that its subscriber dropped on overflow
 * @param failed events that could not be published
 */
record DemoStats(
    long published, long delivered, long missed, long failed, DemoLatencyHistogram latencies) {
  static final DemoStats ZERO = new DemoStats(0, 0, 0, 0, new DemoLatencyHistogram());

  DemoStats plus(DemoStats other) {
    var sum = new DemoLatencyHistogram();
    sum.addAll(latencies);
    sum.addAll(other.latencies);
    return new DemoStats(
        published + other.published,
        delivered + other.delivered,
        missed + other.missed,
        failed + other.failed,
        sum);
  }
}
