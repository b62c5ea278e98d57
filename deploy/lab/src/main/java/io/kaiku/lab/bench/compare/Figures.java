package io.kaiku.lab.bench.compare;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.stream.Collectors;

/** The values of one measurement, in the order in which the table shows them. */
public final class Figures {
  final Map<Metric, Double> values = new LinkedHashMap<>();

  public Figures put(Metric metric, double value) {
    values.put(metric, value);
    return this;
  }

  /** Keeps the highest of the values that a metric is given. */
  public void putHighest(Metric metric, double value) {
    values.merge(metric, value, Math::max);
  }

  /** Adds the CPU time of each role in microseconds per operation, preceded by their sum. */
  public void putCpu(Metric sum, Map<Metric, Double> secondsByRole, long operations) {
    put(sum, secondsByRole.values().stream().reduce(0.0, Double::sum) * 1e6 / operations);
    secondsByRole.forEach((role, seconds) -> put(role, seconds * 1e6 / operations));
  }

  String describe() {
    return values.entrySet().stream()
        .map(figure -> SampleSeries.text(figure.getValue()) + " " + figure.getKey().unit().strip())
        .collect(Collectors.joining("; "));
  }
}
