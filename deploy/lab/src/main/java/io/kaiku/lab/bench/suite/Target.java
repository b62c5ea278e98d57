package io.kaiku.lab.bench.suite;

import io.kaiku.lab.bench.compare.BenchCase;
import io.kaiku.lab.bench.compare.Metric;
import java.math.BigDecimal;
import java.util.List;
import java.util.Map;
import java.util.function.ToDoubleFunction;
import java.util.stream.Collectors;

/** What Kaiku should reach in one row of the {@link Suite}. */
sealed interface Target {
  /** Returns the worst value of Kaiku that meets the target, given those of the rivals. */
  double threshold(Metric metric, Map<Rival, Double> rivals);

  /** Returns the target as the table shows it. */
  String describe(Metric metric, List<Rival> rivals);

  static Target ratio(double least) {
    return new Ratio(rival -> least);
  }

  /** Returns the target that a benchmark itself has for a workload. */
  static Target of(BenchCase workload, Metric metric) {
    return new Ratio(rival -> workload.target(metric, rival.label()).orElseThrow());
  }

  /** A least {@link Metric#ratio} to each rival. */
  record Ratio(ToDoubleFunction<Rival> least) implements Target {
    @Override
    public double threshold(Metric metric, Map<Rival, Double> rivals) {
      return rivals.entrySet().stream()
          .map(
              rival ->
                  metric.higherIsBetter()
                      ? rival.getValue() * least.applyAsDouble(rival.getKey())
                      : rival.getValue() / least.applyAsDouble(rival.getKey()))
          .reduce(metric::better)
          .orElseThrow();
    }

    @Override
    public String describe(Metric metric, List<Rival> rivals) {
      var ratios = rivals.stream().mapToDouble(least).distinct().toArray();
      return ratios.length == 1
          ? plain(ratios[0])
          : rivals.stream()
              .map(rival -> plain(least.applyAsDouble(rival)) + " × " + rival.title())
              .collect(Collectors.joining(", "));
    }
  }

  /** A value in the metric's unit, whatever the rivals reach. */
  record Absolute(double value) implements Target {
    @Override
    public double threshold(Metric metric, Map<Rival, Double> rivals) {
      return value;
    }

    @Override
    public String describe(Metric metric, List<Rival> rivals) {
      return plain(value) + " " + metric.unit();
    }
  }

  private static String plain(double number) {
    return BigDecimal.valueOf(number).stripTrailingZeros().toPlainString();
  }
}
