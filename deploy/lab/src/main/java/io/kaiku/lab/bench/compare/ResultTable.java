package io.kaiku.lab.bench.compare;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The values of a benchmark, by workload, metric and system, with their ratios and targets. A
 * system that fails a workload in any run has no median for it. A failure after the long warm-up
 * removes only that figure.
 */
public final class ResultTable {
  /** The system to which all ratios refer. */
  public static final String KAIKU = "kaiku";

  /** The systems of each workload, in the order of their first results. */
  private final Map<BenchCase, Map<String, Cell>> cells = new LinkedHashMap<>();

  private final List<String> failures = new ArrayList<>();
  private int longWarmUpS;

  /** The results of one system in one workload. */
  private static final class Cell {
    final Map<Metric, List<Double>> values = new LinkedHashMap<>();
    final Map<Metric, List<Double>> warmValues = new HashMap<>();
    final Map<String, Object> notes = new LinkedHashMap<>();
    Optional<String> failure = Optional.empty();
  }

  /**
   * Kaiku's median relative to a rival's.
   *
   * @param value above 1 if Kaiku is better, and empty if one of the two has no figure. It is
   *     rounded down, so that it never appears to reach a missed target.
   */
  public record Ratio(String rival, OptionalDouble value, OptionalDouble target) {
    public boolean isMet() {
      return value.orElse(0) >= target.orElse(0);
    }

    private String describe() {
      return "to "
          + rival
          + (value.isEmpty() ? " -" : String.format(Locale.ROOT, " %.2f", value.getAsDouble()))
          + (target.isEmpty() ? "" : verdict("" + target.getAsDouble(), isMet()));
    }
  }

  /** One figure of all systems that have it, and the ratio to each rival. */
  public record Row(
      BenchCase workload, Metric metric, Map<String, SampleSeries> samples, List<Ratio> ratios) {
    public OptionalDouble median(String system) {
      return Stream.ofNullable(samples.get(system)).mapToDouble(SampleSeries::median).findAny();
    }

    /** Returns the ratio to the best of the selected rivals that have a figure. */
    public Optional<Ratio> toBest(Predicate<String> selected) {
      return ratios.stream()
          .filter(ratio -> ratio.value.isPresent() && selected.test(ratio.rival))
          .min(Comparator.comparingDouble(ratio -> ratio.value.getAsDouble()));
    }

    /** Returns whether Kaiku is at least as good as a {@link BenchCase#bound}. */
    public boolean meets(double bound) {
      return metric.ratio(median(KAIKU).orElse(Double.NaN), bound) >= 1;
    }

    private String comparison() {
      OptionalDouble bound = workload.bound(metric);
      if (bound.isPresent()) {
        String side = metric.higherIsBetter() ? "at least " : "at most ";
        return verdict(side + SampleSeries.text(bound.getAsDouble()), meets(bound.getAsDouble()))
            .strip();
      }
      return ratios.stream()
          .filter(ratio -> ratio.value.isPresent() || ratio.target.isPresent())
          .map(Ratio::describe)
          .collect(Collectors.joining("; "));
    }
  }

  /** Records one sample of some metrics. */
  public void add(BenchCase workload, String system, Figures figures) {
    Cell cell = cell(workload, system);
    figures.values.forEach(
        (metric, value) ->
            (longWarmUpS == 0 ? cell.values : cell.warmValues)
                .computeIfAbsent(metric, same -> new ArrayList<>())
                .add(value));
  }

  public void addFailure(BenchCase workload, String system, String reason) {
    if (longWarmUpS == 0) {
      cell(workload, system).failure = Optional.of(reason);
    }
    failures.add(
        (longWarmUpS == 0 ? "" : "after the long warm-up, ") + describe(workload, system, reason));
  }

  /** Replaces the facts about the latest run of a system that are no figures. */
  public void setNotes(BenchCase workload, String system, Map<String, ?> notes) {
    if (longWarmUpS == 0) {
      cell(workload, system).notes.clear();
      cell(workload, system).notes.putAll(notes);
    }
  }

  public Map<String, Object> notes(BenchCase workload, String system) {
    return cell(workload, system).notes;
  }

  /** Keeps all later values apart from the medians. */
  public void beginLongWarmUp(int seconds) {
    longWarmUpS = seconds;
  }

  /** Returns the reason why a system has no figures for a workload, if it has failed. */
  public Optional<String> failure(BenchCase workload, String system) {
    return Optional.ofNullable(cellsOf(workload).get(system)).flatMap(cell -> cell.failure);
  }

  /** Describes all failures. */
  public List<String> failures() {
    return List.copyOf(failures);
  }

  /** Returns the systems that have figures or a failure for a workload. */
  public List<String> systems(BenchCase workload) {
    return List.copyOf(cellsOf(workload).keySet());
  }

  public List<Row> rows() {
    return cells.keySet().stream().flatMap(workload -> rows(workload).stream()).toList();
  }

  public List<Row> rows(BenchCase workload) {
    return cellsOf(workload).values().stream()
        .flatMap(cell -> cell.values.keySet().stream())
        .distinct()
        .map(metric -> row(workload, metric))
        .filter(row -> !row.samples.isEmpty())
        .toList();
  }

  public Row row(BenchCase workload, Metric metric) {
    return row(workload, metric, cell -> cell.values);
  }

  /** Returns the same figure in the run with the long warm-up. */
  public Row afterLongWarmUp(Row row) {
    return row(row.workload, row.metric, cell -> cell.warmValues);
  }

  private Row row(
      BenchCase workload, Metric metric, Function<Cell, Map<Metric, List<Double>>> valuesOf) {
    var row = new Row(workload, metric, new LinkedHashMap<>(), new ArrayList<>());
    cellsOf(workload)
        .forEach(
            (system, cell) -> {
              List<Double> values = valuesOf.apply(cell).get(metric);
              if (values != null && cell.failure.isEmpty()) {
                row.samples.put(system, new SampleSeries(values));
              }
            });
    double kaiku = row.median(KAIKU).orElse(Double.NaN);
    for (String rival : systems(workload)) {
      if (!rival.equals(KAIKU) && workload.isRival(rival)) {
        OptionalDouble ratio =
            row.median(rival).stream()
                .map(other -> Math.floor(100 * metric.ratio(kaiku, other)) / 100)
                .filter(Double::isFinite)
                .findAny();
        row.ratios.add(new Ratio(rival, ratio, workload.target(metric, rival)));
      }
    }
    return row;
  }

  /** Returns every value, in a form that all benchmarks share. */
  public List<JsonFields> json() {
    var all = new ArrayList<JsonFields>();
    for (Row row : rows()) {
      row.samples.forEach(
          (system, series) -> {
            var json = JsonFields.document().put("workload", row.workload.title());
            all.add(series.addTo(json.put("metric", row.metric.name()).put("system", system)));
            afterLongWarmUp(row)
                .median(system)
                .ifPresent(value -> json.put("afterLongWarmUp", SampleSeries.rounded(value)));
          });
    }
    return all;
  }

  /**
   * Returns a table with a column for each system, and then the failures and the number of targets
   * met. Below each median are its range and the figure after the long warm-up.
   */
  public List<String> lines() {
    List<Row> rows = rows();
    List<String> systems =
        rows.stream().flatMap(row -> row.samples.keySet().stream()).distinct().toList();
    boolean compares = rows.stream().anyMatch(row -> !row.comparison().isEmpty());
    var table = new TextTable(systems.size());
    table.add("", "", systems, List.of(compares ? "ratio (target); above 1 favours Kaiku" : ""));
    Function<SampleSeries, String> median = series -> SampleSeries.text(series.median());
    for (Row row : rows) {
      table.add(
          row.workload.title(),
          row.metric.unit(),
          texts(row, systems, median),
          List.of(row.comparison()));
      if (row.samples.values().stream().anyMatch(SampleSeries::hasRange)) {
        table.add(
            "",
            "  range",
            texts(row, systems, series -> series.range(SampleSeries::text)),
            List.of(""));
      }
      Row warm = afterLongWarmUp(row);
      if (!warm.samples.isEmpty()) {
        table.add(
            "",
            "  after " + longWarmUpS + " s",
            texts(warm, systems, median),
            List.of(warm.comparison()));
      }
    }
    var lines = new ArrayList<>(table.lines());
    failures.forEach(failure -> lines.add("failed: " + Output.escapeControls(failure)));
    List<Ratio> rated =
        rows.stream()
            .flatMap(row -> row.ratios.stream())
            .filter(ratio -> ratio.target.isPresent())
            .toList();
    if (!rated.isEmpty()) {
      lines.add(
          rated.stream().filter(Ratio::isMet).count()
              + " of "
              + rated.size()
              + " target ratios met");
    }
    return lines;
  }

  private List<String> texts(Row row, List<String> systems, Function<SampleSeries, String> text) {
    return systems.stream()
        .map(
            system ->
                Optional.ofNullable(row.samples.get(system))
                    .map(text)
                    .orElse(failure(row.workload, system).isPresent() ? "failed" : "-"))
        .toList();
  }

  private Map<String, Cell> cellsOf(BenchCase workload) {
    return cells.getOrDefault(workload, Map.of());
  }

  private Cell cell(BenchCase workload, String system) {
    return cells
        .computeIfAbsent(workload, same -> new LinkedHashMap<>())
        .computeIfAbsent(system, same -> new Cell());
  }

  static String describe(BenchCase workload, String system, String outcome) {
    return system + (workload.title().isEmpty() ? "" : ", " + workload.title()) + ": " + outcome;
  }

  private static String verdict(String target, boolean isMet) {
    return " (" + target + (isMet ? " met)" : " NOT met)");
  }
}
