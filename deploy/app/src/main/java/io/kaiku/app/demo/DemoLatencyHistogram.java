package io.kaiku.app.demo;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonValue;
import java.util.Arrays;

/**
 * A log-linear histogram of latencies in microseconds, with a relative bucket width of at most
 * 1/16. It is small enough to send with every report, and histograms can be merged.
 */
final class DemoLatencyHistogram {
  /** The number of buckets. The last one counts all latencies above about 17 minutes. */
  static final int BUCKETS = 16 * 27;

  private final long[] counts;

  DemoLatencyHistogram() {
    this(new long[BUCKETS]);
  }

  private DemoLatencyHistogram(long[] counts) {
    this.counts = counts;
  }

  /** Restores a histogram from {@link #counts()}. */
  @JsonCreator(mode = JsonCreator.Mode.DELEGATING)
  static DemoLatencyHistogram of(long[] counts) {
    return new DemoLatencyHistogram(Arrays.copyOf(counts, BUCKETS));
  }

  void add(long micros) {
    counts[bucket(Math.max(0, micros))]++;
  }

  void addAll(DemoLatencyHistogram other) {
    for (int i = 0; i < BUCKETS; i++) {
      counts[i] += other.counts[i];
    }
  }

  /** Returns a copy of the counts without trailing zeros. */
  @JsonValue
  long[] counts() {
    int size = BUCKETS;
    while (size > 0 && counts[size - 1] == 0) {
      size--;
    }
    return Arrays.copyOf(counts, size);
  }

  /**
   * Returns the upper bound of the bucket that contains the percentile, in milliseconds, or 0 if
   * the histogram is empty.
   */
  double percentileMillis(double percent) {
    long total = Arrays.stream(counts).sum();
    long rank = Math.max(1, (long) Math.ceil(total * percent / 100));
    long seen = 0;
    for (int i = 0; i < BUCKETS; i++) {
      seen += counts[i];
      if (seen >= rank && counts[i] > 0) {
        return upperMicros(i) / 1_000.0;
      }
    }
    return 0;
  }

  /**
   * Returns the bucket of a value. Values below 16 have one each; above that, each power of two has
   * 16.
   */
  private static int bucket(long micros) {
    if (micros < 16) {
      return (int) micros;
    }
    int power = 63 - Long.numberOfLeadingZeros(micros);
    int step = (int) (micros >>> (power - 4)) & 15;
    return Math.min(BUCKETS - 1, (power - 3) * 16 + step);
  }

  private static long upperMicros(int bucket) {
    if (bucket < 16) {
      return bucket;
    }
    int power = bucket / 16 + 3;
    return ((16L + bucket % 16 + 1) << (power - 4)) - 1;
  }
}
