package io.kaiku.telemetry;

import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

/** Buckets for numbers, whose labels state their bounds: {@code <= 10, <= 50, > 50}. */
final class NumericBuckets {
  private static final String AT_MOST = "<= ";

  private final double[] bounds;

  /** Throws {@link IllegalArgumentException} unless the bounds are finite and ascending. */
  NumericBuckets(double... bounds) {
    this.bounds = bounds.clone();
    if (!areValid(this.bounds)) {
      throw new IllegalArgumentException(
          "the bounds must be finite and ascending, and at least one");
    }
  }

  /** Returns the buckets that have these labels, or empty if the labels are not of that form. */
  static Optional<NumericBuckets> parse(List<String> labels) {
    double[] bounds =
        labels.stream()
            .filter(label -> label.matches(AT_MOST + "-?\\d+(\\.\\d+)?"))
            .mapToDouble(label -> Double.parseDouble(label.substring(AT_MOST.length())))
            .toArray();
    return Optional.of(bounds)
        .filter(NumericBuckets::areValid)
        .map(NumericBuckets::new)
        .filter(buckets -> labels.containsAll(buckets.labels()));
  }

  List<String> labels() {
    List<String> labels = new ArrayList<>();
    IntStream.rangeClosed(0, bounds.length).forEach(index -> labels.add(label(index)));
    return labels;
  }

  /** Returns the label for a value, or empty for NaN. */
  Optional<String> labelOf(double value) {
    return Double.isNaN(value)
        ? Optional.empty()
        : Optional.of(label((int) Arrays.stream(bounds).filter(bound -> bound < value).count()));
  }

  private String label(int index) {
    double bound = bounds[Math.min(index, bounds.length - 1)];
    return (index < bounds.length ? AT_MOST : "> ")
        + BigDecimal.valueOf(bound).stripTrailingZeros().toPlainString();
  }

  private static boolean areValid(double[] bounds) {
    return bounds.length > 0
        && Arrays.stream(bounds).allMatch(Double::isFinite)
        && IntStream.range(1, bounds.length).allMatch(i -> bounds[i - 1] < bounds[i]);
  }
}
