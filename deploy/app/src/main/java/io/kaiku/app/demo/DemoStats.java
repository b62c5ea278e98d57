package io.kaiku.app.demo;

/**
 * What the peers of one data centre have done so far, as a member process reports it.
 *
 * @param published events that its peers published
 * @param delivered events of others that its subscribers received
 * @param missed events that its subscribers were told they missed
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
