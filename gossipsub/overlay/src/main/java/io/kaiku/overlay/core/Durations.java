package io.kaiku.overlay.core;

import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A histogram of durations in the form that status reports carry. Bucket {@code i} counts those
 * nearest to 2<sup>i/4</sup> µs, so a percentile is off by at most 9 %, up to an hour.
 *
 * @param first the bucket of the first count
 */
public record Durations(int first, List<Long> counts) {
  public static final int BUCKETS = 128;

  private static final double BUCKETS_PER_DOUBLING = 4;

  /** Returns the bucket that counts a duration. */
  public static int bucketOf(long nanos) {
    double doublings = StrictMath.log(Math.max(1, nanos / 1e3)) / StrictMath.log(2);
    return (int) Math.min(BUCKETS - 1, Math.round(BUCKETS_PER_DOUBLING * doublings));
  }

  /** Returns the histogram of a count for each bucket. */
  public static Durations of(long[] buckets) {
    int end = buckets.length;
    while (end > 0 && buckets[end - 1] == 0) {
      end--;
    }
    int first = 0;
    while (first < end && buckets[first] == 0) {
      first++;
    }
    return new Durations(first, Arrays.stream(buckets, first, end).boxed().toList());
  }

  /**
   * Returns a percentile in milliseconds, or null if all buckets are empty.
   *
   * @param weights a count or a rate for each bucket
   */
  public static @Nullable Double percentileMs(double[] weights, int percent) {
    double left = Arrays.stream(weights).sum() * percent / 100;
    for (int bucket = 0; bucket < weights.length; bucket++) {
      left -= weights[bucket];
      if (left <= 0 && weights[bucket] > 0) {
        return Math.round(StrictMath.pow(2, bucket / BUCKETS_PER_DOUBLING)) / 1e3;
      }
    }
    return null;
  }

  /** Adds each count, multiplied by a factor, to the weight of its bucket. */
  public void addTo(double[] weights, double factor) {
    for (int i = 0; i < counts.size(); i++) {
      weights[first + i] += factor * counts.get(i);
    }
  }

  Durations sanitised() {
    int start = Math.clamp(first, 0, BUCKETS - 1);
    return new Durations(
        start, MemberStatus.truncate(counts, BUCKETS - start, MemberStatus::number));
  }
}
