package io.kaiku.lab.bench;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.bench.Benchmark.Metric;
import io.kaiku.lab.bench.Measurements.Row;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Collects the measurements of a {@link Benchmark} and formats their medians and ratios. Every
 * ratio compares Kaiku's median with another contender's, and is above 1 if Kaiku is better.
 */
final class BenchmarkResults {
  private static final Metric CPU =
      new Metric("cpuSeconds", "CPU seconds per round, both processes", false);

  /** These benchmarks have one workload. */
  private static final String ONLY = "";

  final Measurements<String> table = new Measurements<>(title -> title);
  private final List<Metric> metrics;

  /** Creates empty results for these metrics, of which the first is the primary one. */
  BenchmarkResults(List<Metric> metrics) {
    this.metrics = metrics;
  }

  /** Records one value for some of the metrics. */
  void add(String contender, Map<Metric, Double> measured) {
    metrics.stream()
        .filter(measured::containsKey)
        .forEach(
            metric ->
                table.add(
                    ONLY, contender, Map.of(metric, Objects.requireNonNull(measured.get(metric)))));
  }

  /** Records the CPU time that a contender's two processes used in one round. */
  void addCpuSeconds(String contender, double seconds) {
    table.add(ONLY, contender, Map.of(CPU, seconds));
  }

  JsonFields json(String benchmark) {
    var json = JsonFields.document().put("bench", benchmark);
    // Also write Kaiku's medians as top-level JSON fields, where existing scripts read them.
    for (var metric : metrics) {
      samples(Contender.KAIKU, metric)
          .ifPresent(samples -> json.put(metric.name(), SampleSeries.rounded(samples.median())));
    }
    var toBest = ratios(BenchmarkResults::isCompetitor);
    if (!toBest.isEmpty()) {
      json.put("ratioToBest", Collections.min(toBest.values())).put("ratios", toBest);
    }
    ratioToFloor().ifPresent(ratio -> json.put("ratioToFloor", ratio));
    var toBaseline = ratios(Contender.BASELINE::equals);
    if (!toBaseline.isEmpty()) {
      json.put("ratiosToBaseline", toBaseline);
    }
    var contenders = JsonFields.document();
    table.rows().stream()
        .flatMap(row -> row.samples().keySet().stream())
        .distinct()
        .forEach(contender -> contenders.put(contender, contenderJson(contender)));
    return json.put("contenders", contenders);
  }

  private JsonFields contenderJson(String contender) {
    var json = JsonFields.document();
    for (var metric : metrics) {
      samples(contender, metric)
          .ifPresent(samples -> json.put(metric.name(), samples.addTo(JsonFields.document())));
    }
    return json.put(
        "cpuSeconds", SampleSeries.rounded(table.row(ONLY, CPU).median(contender).orElseThrow()));
  }

  List<String> lines() {
    return table.lines("ratio (above 1 favours Kaiku)", BenchmarkResults::compare);
  }

  private static String compare(Row<String> row) {
    return Stream.of(
            compare(row, BenchmarkResults::isCompetitor, "the best other contender"),
            compare(row, Contender.FLOOR::equals, "plain Netty"),
            compare(row, Contender.BASELINE::equals, "the baseline"))
        .flatMap(ratio -> ratio)
        .collect(Collectors.joining("; "));
  }

  private static Stream<String> compare(Row<String> row, Predicate<String> others, String name) {
    return row.ratio(Contender.KAIKU, others).stream()
        .mapToObj(ratio -> String.format(Locale.ROOT, "%.2f to %s", ratio, name));
  }

  private static boolean isCompetitor(String contender) {
    return !List.of(Contender.KAIKU, Contender.BASELINE, Contender.FLOOR).contains(contender);
  }

  private Optional<Double> ratioToFloor() {
    return ratios(Contender.FLOOR::equals).values().stream().findFirst();
  }

  /** Returns Kaiku's ratio to the best selected contender, for each metric that both measured. */
  private Map<String, Double> ratios(Predicate<String> selected) {
    var ratios = new LinkedHashMap<String, Double>();
    for (var metric : metrics) {
      table
          .row(ONLY, metric)
          .ratio(Contender.KAIKU, selected)
          .ifPresent(ratio -> ratios.put(metric.name(), ratio));
    }
    return ratios;
  }

  private Optional<SampleSeries> samples(String contender, Metric metric) {
    return Optional.ofNullable(table.row(ONLY, metric).samples().get(contender));
  }
}
