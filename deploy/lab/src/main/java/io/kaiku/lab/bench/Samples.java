package io.kaiku.lab.bench;

import java.util.Arrays;
import java.util.List;

/** Figures of rounds that were measured alike. */
record Samples(List<Double> values) {
  private static final double HUNDREDTHS = 100;

  Samples {
    values = List.copyOf(values);
  }

  /** The middle one, or the mean of the two in the middle. */
  double median() {
    double[] sorted = values.stream().mapToDouble(Double::doubleValue).sorted().toArray();
    if (sorted.length == 0) {
      throw new IllegalStateException("nothing was measured");
    }
    int middle = sorted.length / 2;
    return sorted.length % 2 == 1
        ? sorted[middle]
        : Arrays.stream(sorted, middle - 1, middle + 1).sum() / 2;
  }

  /** What so many percent of them do not exceed. */
  double percentile(double percent) {
    double[] sorted = values.stream().mapToDouble(Double::doubleValue).sorted().toArray();
    return sorted[Math.max(0, (int) Math.ceil(percent / 100 * sorted.length) - 1)];
  }

  double min() {
    return values.stream().mapToDouble(Double::doubleValue).min().orElse(Double.NaN);
  }

  double max() {
    return values.stream().mapToDouble(Double::doubleValue).max().orElse(Double.NaN);
  }

  /** All of them in their order, with two decimals. */
  List<Double> rounded() {
    return values.stream().map(Samples::rounded).toList();
  }

  /** A figure with two decimals. */
  static double rounded(double value) {
    return Math.round(value * HUNDREDTHS) / HUNDREDTHS;
  }
}
