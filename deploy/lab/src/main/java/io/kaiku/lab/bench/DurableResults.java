package io.kaiku.lab.bench;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.lab.bench.Benchmark.Metric;
import io.kaiku.lab.bench.durable.DurableSystem;
import io.kaiku.lab.bench.durable.Setup;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Collects the figures of {@code kaiku bench durable}, compares them with the targets, and formats
 * them.
 */
final class DurableResults implements Figures {
  /** The least ratio to the best rival. */
  static final Map<Metric, Double> TARGETS =
      Map.of(BusWorkload.RATE, 1.5, BusWorkload.P99, 1.0, DurableWorkload.CATCH_UP_RATE, 1.0);

  private final Map<Setup, Map<Metric, Double>> figures = new LinkedHashMap<>();
  private final Map<Metric, Integer> minimums = new HashMap<>();
  private final List<String> failures = new ArrayList<>();

  /** A figure of all setups with one number of copies. */
  private record Row(int copies, Metric metric, Map<Setup, Double> values) {
    boolean reaches(int minimum) {
      return values.values().stream().allMatch(value -> value >= minimum);
    }

    /**
     * Returns the ratio to the best rival that syncs, rounded down. It is above 1 if Kaiku is
     * better.
     */
    OptionalDouble ratio() {
      Double kaiku = values.get(new Setup(DurableSystem.KAIKU, true, copies));
      return kaiku == null
          ? OptionalDouble.empty()
          : values.entrySet().stream()
              .filter(
                  entry -> entry.getKey().system() != DurableSystem.KAIKU && entry.getKey().syncs())
              .mapToDouble(entry -> Math.floor(100 * metric.ratio(kaiku, entry.getValue())) / 100)
              .min();
    }
  }

  void add(Setup setup, Map<Metric, Double> values) {
    figures.computeIfAbsent(setup, key -> new LinkedHashMap<>()).putAll(values);
  }

  /** Sets the target of a figure that has no rivals. */
  void setMinimum(Metric metric, int minimum) {
    minimums.put(metric, minimum);
  }

  void addFailure(Setup setup, String reason) {
    failures.add(describe(setup) + ": " + reason);
  }

  boolean allMeasured() {
    return failures.isEmpty();
  }

  @Override
  public Map<String, Double> byContender(String figure) {
    var values = new LinkedHashMap<String, Double>();
    for (Row row : rows()) {
      if (row.metric.name().equals(figure)) {
        row.values.forEach((setup, value) -> values.put(setup.label(), value));
      }
    }
    return values;
  }

  @Override
  public List<String> failures() {
    return List.copyOf(failures);
  }

  static String describe(Setup setup) {
    return setup.label() + " with " + setup.copies() + (setup.copies() == 1 ? " copy" : " copies");
  }

  /** Formats a value with three or more significant digits. */
  static String text(double value) {
    return String.format(Locale.ROOT, value < 100 ? "%.1f" : "%,.0f", value);
  }

  private List<Row> rows() {
    var rows = new LinkedHashMap<List<Object>, Row>();
    figures.forEach(
        (setup, values) ->
            values.forEach(
                (metric, value) ->
                    rows.computeIfAbsent(
                            List.of(setup.copies(), metric),
                            key -> new Row(setup.copies(), metric, new LinkedHashMap<>()))
                        .values
                        .put(setup, value)));
    return List.copyOf(rows.values());
  }

  JsonFields json() {
    var all = new ArrayList<JsonFields>();
    for (Row row : rows()) {
      var json = JsonFields.document().put("copies", row.copies).put("figure", row.metric.name());
      row.values.forEach((setup, value) -> json.put(setup.label(), SampleSeries.rounded(value)));
      Double target = TARGETS.get(row.metric);
      row.ratio()
          .ifPresent(
              ratio -> {
                json.put("ratio", ratio);
                if (target != null) {
                  json.put("target", target).put("met", ratio >= target);
                }
              });
      Integer minimum = minimums.get(row.metric);
      if (minimum != null) {
        json.put("minimum", minimum).put("met", row.reaches(minimum));
      }
      all.add(json);
    }
    return JsonFields.document()
        .put("bench", "durable")
        .put("figures", all)
        .put("failures", failures);
  }

  List<String> lines() {
    List<String> labels = figures.keySet().stream().map(Setup::label).distinct().toList();
    var lines = new ArrayList<String>();
    lines.add(
        line(
            "copies",
            "",
            labels.stream(),
            labels.size() > 1 ? "to the best syncing rival (target)" : ""));
    for (Row row : rows()) {
      var cells = new HashMap<String, String>();
      row.values.forEach((setup, value) -> cells.put(setup.label(), text(value)));
      lines.add(
          line(
              Integer.toString(row.copies),
              row.metric.unit(),
              labels.stream().map(label -> cells.getOrDefault(label, "-")),
              comparison(row)));
    }
    if (figures.keySet().stream().anyMatch(setup -> !setup.syncs())) {
      lines.add(
          "with their default settings, the rivals acknowledge events that they have not synced");
    }
    failures.forEach(failure -> lines.add("failed: " + Output.escapeControls(failure)));
    return lines;
  }

  private String comparison(Row row) {
    Integer minimum = minimums.get(row.metric);
    if (minimum != null) {
      return "(" + text(minimum) + (row.reaches(minimum) ? " met)" : " NOT met)");
    }
    if (row.ratio().isEmpty()) {
      return "";
    }
    double ratio = row.ratio().getAsDouble();
    Double target = TARGETS.get(row.metric);
    return target == null
        ? String.format(Locale.ROOT, "%.2f", ratio)
        : String.format(
            Locale.ROOT, "%.2f (%.1f %s)", ratio, target, ratio >= target ? "met" : "NOT met");
  }

  private static String line(String copies, String unit, Stream<String> cells, String comparison) {
    String values =
        cells.map(cell -> String.format(Locale.ROOT, " %13s", cell)).collect(Collectors.joining());
    return String.format(Locale.ROOT, "%6s  %-24s%s  %s", copies, unit, values, comparison)
        .stripTrailing();
  }
}
