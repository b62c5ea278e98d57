package io.kaiku.lab.bench;

import io.kaiku.app.cli.JsonFields;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.function.DoubleFunction;

/** The values of one quantity over several rounds. */
record SampleSeries(List<Double> values) {
  private static final double HUNDREDTHS = 100;

  SampleSeries {
    values = List.copyOf(values);
  }

  /** Returns the median; for an even count, the mean of the two middle values. */
  double median() {
    double[] sorted = values.stream().mapToDouble(Double::doubleValue).sorted().toArray();
    if (sorted.length == 0) {
      throw new IllegalStateException("no samples were recorded");
    }
    int middle = sorted.length / 2;
    return sorted.length % 2 == 1
        ? sorted[middle]
        : Arrays.stream(sorted, middle - 1, middle + 1).sum() / 2;
  }

  /** Returns the nearest-rank percentile. */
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

  /** Returns the values in their original order, rounded to two decimals. */
  List<Double> rounded() {
    return values.stream().map(SampleSeries::rounded).toList();
  }

  /** Rounds a value to two decimals. */
  static double rounded(double value) {
    return Math.round(value * HUNDREDTHS) / HUNDREDTHS;
  }

  boolean hasRange() {
    return values.size() > 1;
  }

  String range(DoubleFunction<String> format) {
    return format.apply(min()) + " to " + format.apply(max());
  }

  JsonFields addTo(JsonFields json) {
    return json.put("median", rounded(median()))
        .put("min", rounded(min()))
        .put("max", rounded(max()))
        .put("rounds", rounded());
  }

  /** Formats a value with three or more significant digits. */
  static String text(double value) {
    return String.format(Locale.ROOT, value < 10 ? "%.2f" : value < 100 ? "%.1f" : "%,.0f", value);
  }
}
