package io.kaiku.lab.bench.compare;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.JsonFields;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.function.DoubleFunction;

/** The values of one quantity over several rounds. */
public record SampleSeries(List<Double> values) {
  private static final double HUNDREDTHS = 100;

  public SampleSeries {
    values = List.copyOf(values);
  }

  /**
   * Returns the durations in the field {@code eachNanos} of a worker's response, in microseconds.
   */
  public static SampleSeries microsOf(JsonNode response) {
    return new SampleSeries(
        response.path("eachNanos").valueStream().map(nanos -> nanos.asDouble() / 1e3).toList());
  }

  /** Returns the median; for an even count, the mean of the two middle values. */
  public double median() {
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
  public double percentile(double percent) {
    double[] sorted = values.stream().mapToDouble(Double::doubleValue).sorted().toArray();
    return sorted[Math.max(0, (int) Math.ceil(percent / 100 * sorted.length) - 1)];
  }

  public double min() {
    return values.stream().mapToDouble(Double::doubleValue).min().orElse(Double.NaN);
  }

  public double max() {
    return values.stream().mapToDouble(Double::doubleValue).max().orElse(Double.NaN);
  }

  /** Returns the values in their original order, rounded to two decimals. */
  List<Double> rounded() {
    return values.stream().map(SampleSeries::rounded).toList();
  }

  /** Rounds a value to two decimals. */
  public static double rounded(double value) {
    return Math.round(value * HUNDREDTHS) / HUNDREDTHS;
  }

  public boolean hasRange() {
    return values.size() > 1;
  }

  public String range(DoubleFunction<String> format) {
    return format.apply(min()) + " to " + format.apply(max());
  }

  public JsonFields addTo(JsonFields json) {
    return json.put("median", rounded(median()))
        .put("min", rounded(min()))
        .put("max", rounded(max()))
        .put("rounds", rounded());
  }

  /** Formats a value with three or more significant digits, unless it is a whole number. */
  static String text(double value) {
    boolean isWhole = value >= 100 || value == Math.rint(value);
    return String.format(Locale.ROOT, isWhole ? "%,.0f" : value < 10 ? "%.2f" : "%.1f", value);
  }
}
