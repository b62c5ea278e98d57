package io.kaiku.lab.bench.soak;

import java.util.List;

/**
 * The level of a resource in three consecutive windows of equal length, each as the median of its
 * samples, which single peaks do not move.
 *
 * <p>A leak raises the level in every window. A cache that fills up, or a pool that grows once,
 * raises it in one. A resource therefore grows if both rises exceed its tolerance, or if the last
 * one is far beyond it, which catches a leak that starts late.
 */
record Trend(double first, double second, double third) {
  /** Three samples in each window, so that a median can ignore one. */
  static final int MIN_SAMPLES = 9;

  private static final int LATE_FACTOR = 8;

  /** Returns the trend of at least one sample. */
  static Trend of(List<Double> samples) {
    int size = samples.size();
    int window = Math.max(1, size / 3);
    int middle = (size - window) / 2;
    return new Trend(
        median(samples.subList(0, window)),
        median(samples.subList(middle, middle + window)),
        median(samples.subList(size - window, size)));
  }

  /** Returns the part of each level that exceeds a base. */
  Trend above(double base) {
    return new Trend(first - base, second - base, third - base);
  }

  /** Returns whether the resource grows, if it does not depend on the load. */
  boolean grows(double tolerance) {
    return grows(tolerance, new Trend(1, 1, 1));
  }

  /**
   * Returns whether the resource grows. Caches hold the traffic of a fixed time, so the level may
   * rise in proportion to the load, as it does when a busy machine recovers.
   */
  boolean grows(double tolerance, Trend load) {
    double early = second - first * Math.max(1, load.second / load.first);
    double late = third - second * Math.max(1, load.third / load.second);
    return (early > tolerance && late > tolerance) || late > LATE_FACTOR * tolerance;
  }

  /** Returns the lower median. The mean of two samples could turn one step into two rises. */
  private static double median(List<Double> samples) {
    return samples.stream().sorted().toList().get((samples.size() - 1) / 2);
  }
}
