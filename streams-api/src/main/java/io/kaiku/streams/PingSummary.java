package io.kaiku.streams;

import java.time.Duration;
import java.util.List;
import java.util.stream.LongStream;

/**
 * The statistics of a series of pings.
 *
 * @param answered the number of pings that received a response
 * @param failed the number of pings that did not
 * @param times the round-trip times; all zero if no ping received a response
 * @see Peer#ping
 */
public record PingSummary(long answered, long failed, Times times) {

  /**
   * The distribution of round-trip times.
   *
   * @param min the minimum
   * @param mean the arithmetic mean
   * @param max the maximum
   * @param p50 the median
   * @param p99 the 99th percentile
   */
  public record Times(Duration min, Duration mean, Duration max, Duration p50, Duration p99) {}

  /** Summarises the round-trip times of the successful pings among {@code sent} pings. */
  static PingSummary of(List<Duration> roundTrips, long sent) {
    int answered = roundTrips.size();
    long[] nanos = roundTrips.stream().mapToLong(Duration::toNanos).sorted().toArray();
    if (answered == 0) {
      nanos = new long[1];
    }
    int count = nanos.length;
    return new PingSummary(
        answered,
        sent - answered,
        new Times(
            Duration.ofNanos(nanos[0]),
            Duration.ofNanos(LongStream.of(nanos).sum() / count),
            Duration.ofNanos(nanos[count - 1]),
            Duration.ofNanos(nanos[(count - 1) / 2]),
            Duration.ofNanos(nanos[(99 * count + 99) / 100 - 1])));
  }
}
