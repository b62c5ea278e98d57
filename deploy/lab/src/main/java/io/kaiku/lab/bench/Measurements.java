package io.kaiku.lab.bench;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.lab.bench.Benchmark.Metric;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The values of a benchmark's runs, by workload, metric and system. A system that fails a workload
 * in any run has no median for it. A failure after the long warm-up removes only that figure.
 *
 * @param <W> the type of the workloads
 */
final class Measurements<W> implements Figures {
  private final Function<W, String> titles;
  private final Map<Key<W>, Map<String, List<Double>>> values = new LinkedHashMap<>();
  private final Map<Key<W>, Map<String, List<Double>>> warmValues = new LinkedHashMap<>();
  private final Set<Map.Entry<W, String>> failed = new HashSet<>();
  private final List<String> failures = new ArrayList<>();
  private int longWarmUpS;

  private record Key<W>(W workload, Metric metric) {}

  /** One figure of all systems that have it. */
  record Row<W>(W workload, Metric metric, Map<String, SampleSeries> samples) {
    OptionalDouble median(String system) {
      return Stream.ofNullable(samples.get(system)).mapToDouble(SampleSeries::median).findAny();
    }

    Map<String, Double> medians() {
      var medians = new LinkedHashMap<String, Double>();
      samples.forEach((system, series) -> medians.put(system, series.median()));
      return medians;
    }

    /**
     * Returns the ratio of a system's median to that of the best of some others. It is above 1 if
     * the system is better, and rounded down, so that it never appears to reach a missed target.
     */
    OptionalDouble ratio(String system, Predicate<String> others) {
      double own = median(system).orElse(Double.NaN);
      return samples.entrySet().stream()
          .filter(other -> others.test(other.getKey()))
          .mapToDouble(
              other -> Math.floor(100 * metric.ratio(own, other.getValue().median())) / 100)
          .filter(Double::isFinite)
          .min();
    }
  }

  Measurements(Function<W, String> titles) {
    this.titles = titles;
  }

  /** Records the values of one run. */
  void add(W workload, String system, Map<Metric, Double> measured) {
    measured.forEach(
        (metric, value) ->
            (longWarmUpS == 0 ? values : warmValues)
                .computeIfAbsent(new Key<>(workload, metric), key -> new LinkedHashMap<>())
                .computeIfAbsent(system, same -> new ArrayList<>())
                .add(value));
  }

  void addFailure(W workload, String system, String description) {
    if (isAfterLongWarmUp()) {
      failures.add("after the long warm-up, " + description);
    } else {
      failed.add(Map.entry(workload, system));
      failures.add(description);
    }
  }

  boolean hasFailed(W workload, String system) {
    return failed.contains(Map.entry(workload, system));
  }

  /** Keeps all later values apart from the medians. */
  void beginLongWarmUp(int seconds) {
    longWarmUpS = seconds;
  }

  boolean isAfterLongWarmUp() {
    return longWarmUpS > 0;
  }

  List<Row<W>> rows() {
    return values.keySet().stream()
        .map(key -> row(key.workload, key.metric))
        .filter(row -> !row.samples.isEmpty())
        .toList();
  }

  Row<W> row(W workload, Metric metric) {
    return rowIn(values, new Key<>(workload, metric));
  }

  private Row<W> warm(Row<W> row) {
    return rowIn(warmValues, new Key<>(row.workload, row.metric));
  }

  private Row<W> rowIn(Map<Key<W>, Map<String, List<Double>>> table, Key<W> key) {
    var samples = new LinkedHashMap<String, SampleSeries>();
    table
        .getOrDefault(key, Map.of())
        .forEach((system, runs) -> samples.put(system, new SampleSeries(runs)));
    samples.keySet().removeIf(system -> hasFailed(key.workload, system));
    return new Row<>(key.workload, key.metric, samples);
  }

  @Override
  public Map<String, SampleSeries> byContender(String figure) {
    return find(figure).map(Row::samples).orElse(Map.of());
  }

  @Override
  public Map<String, SampleSeries> afterLongWarmUp(String figure) {
    return find(figure).map(this::warm).map(Row::samples).orElse(Map.of());
  }

  private Optional<Row<W>> find(String figure) {
    return rows().stream().filter(row -> row.metric.name().equals(figure)).findFirst();
  }

  @Override
  public List<String> failures() {
    return List.copyOf(failures);
  }

  /** Returns every value, in a form that all benchmarks share. */
  List<JsonFields> json() {
    var all = new ArrayList<JsonFields>();
    for (Row<W> row : rows()) {
      row.samples.forEach(
          (system, series) -> {
            JsonFields json =
                series.addTo(
                    JsonFields.document()
                        .put("workload", titles.apply(row.workload))
                        .put("metric", row.metric.name())
                        .put("system", system));
            warm(row)
                .median(system)
                .ifPresent(value -> json.put("afterLongWarmUp", SampleSeries.rounded(value)));
            all.add(json);
          });
    }
    return all;
  }

  /**
   * Returns a table with a column for each system, and then the failures. Below each median are its
   * range and the figure after the long warm-up.
   *
   * @param heading the title of the last column
   * @param comparison returns the last cell of a row
   */
  List<String> lines(String heading, Function<Row<W>, String> comparison) {
    List<String> systems =
        rows().stream().flatMap(row -> row.samples.keySet().stream()).distinct().toList();
    var table = new TextTable(systems.size());
    table.add("", "", systems, List.of(systems.size() > 1 ? heading : ""));
    Function<SampleSeries, String> median = series -> SampleSeries.text(series.median());
    for (Row<W> row : rows()) {
      table.add(
          titles.apply(row.workload),
          row.metric.unit(),
          cells(row, systems, median),
          List.of(comparison.apply(row)));
      if (row.samples.values().stream().anyMatch(SampleSeries::hasRange)) {
        table.add(
            "",
            "  range",
            cells(row, systems, series -> series.range(SampleSeries::text)),
            List.of(""));
      }
      Row<W> warm = warm(row);
      if (!warm.samples.isEmpty()) {
        table.add(
            "",
            "  after " + longWarmUpS + " s",
            cells(warm, systems, median),
            List.of(comparison.apply(warm)));
      }
    }
    var lines = new ArrayList<>(table.lines());
    failures.forEach(failure -> lines.add("failed: " + Output.escapeControls(failure)));
    return lines;
  }

  private List<String> cells(
      Row<W> row, List<String> systems, Function<SampleSeries, String> text) {
    return systems.stream()
        .map(
            system ->
                Optional.ofNullable(row.samples.get(system))
                    .map(text)
                    .orElse(hasFailed(row.workload, system) ? "failed" : "-"))
        .toList();
  }

  /** Formats a ratio, and whether it meets its target if it has one. */
  static String describe(OptionalDouble ratio, OptionalDouble target) {
    String text = ratio.isEmpty() ? "-" : String.format(Locale.ROOT, "%.2f", ratio.getAsDouble());
    return target.isEmpty()
        ? text
        : text
            + " ("
            + target.getAsDouble()
            + (ratio.orElse(0) >= target.getAsDouble() ? " met)" : " NOT met)");
  }

  /** Formats the values of one run. */
  static String describe(Map<Metric, Double> run) {
    return run.entrySet().stream()
        .map(figure -> SampleSeries.text(figure.getValue()) + " " + figure.getKey().unit().strip())
        .collect(Collectors.joining("; "));
  }
}
