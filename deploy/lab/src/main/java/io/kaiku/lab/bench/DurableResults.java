package io.kaiku.lab.bench;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.lab.bench.Benchmark.Metric;
import io.kaiku.lab.bench.durable.DurableSystem;
import io.kaiku.lab.bench.durable.Setup;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Collects the figures of {@code kaiku bench durable}, compares them with the targets, and formats
 * them.
 */
final class DurableResults implements Figures {
  /** The figures that have a {@link #target}. */
  private static final Set<Metric> RATED =
      Set.of(BusWorkload.RATE, BusWorkload.P99, DurableWorkload.CATCH_UP_RATE);

  private static final Map<Metric, Double> MAXIMUMS =
      Map.ofEntries(
          Map.entry(DurableWorkload.LEADER_TRIPS, 1.6),
          Map.entry(DurableWorkload.LEADER_QUIET_TRIPS, 1.6),
          Map.entry(DurableWorkload.OTHER_TRIPS, 2.6),
          Map.entry(DurableWorkload.OTHER_QUIET_TRIPS, 2.6),
          Map.entry(DurableWorkload.IDLE_CPU, 2.0),
          Map.entry(DurableWorkload.IDLE_TRAFFIC, 5_000.0));

  private final Map<Setup, Map<Metric, Double>> figures = new LinkedHashMap<>();
  private final Map<Metric, Integer> minimums = new HashMap<>();
  private final List<String> failures = new ArrayList<>();
  private DurableSystem rated = DurableSystem.KAIKU;

  /** A figure of all setups with one number of copies. */
  private record Row(int copies, Metric metric, Map<Setup, Double> values) {
    boolean reaches(int minimum) {
      return values.values().stream().allMatch(value -> value >= minimum);
    }

    boolean staysWithin(double maximum) {
      return values.values().stream().allMatch(value -> value <= maximum);
    }

    /** Returns the ratios to the rivals that sync, beginning with the best rival. */
    List<Ratio> ratios(DurableSystem rated) {
      Double kaiku = values.get(new Setup(rated, true, copies));
      if (kaiku == null) {
        return List.of();
      }
      List<Ratio> ratios = new ArrayList<>();
      values.forEach(
          (setup, value) -> {
            if (!setup.system().isKaiku() && setup.syncs()) {
              ratios.add(
                  new Ratio(
                      setup.label(),
                      Math.floor(100 * metric.ratio(kaiku, value)) / 100,
                      target(metric, copies, setup.label())));
            }
          });
      ratios.sort(Comparator.comparingDouble(Ratio::value));
      return ratios;
    }
  }

  /** A ratio to one rival, rounded down. It is above 1 if Kaiku is better. */
  private record Ratio(String rival, double value, double target) {
    boolean isMet() {
      return value >= target;
    }

    String describe() {
      return String.format(
          Locale.ROOT, "%.2f (%.1f %s)", value, target, isMet() ? "met" : "NOT met");
    }
  }

  /** Returns the least ratio to the rival with a label. */
  static double target(Metric metric, int copies, String rival) {
    if (!metric.equals(BusWorkload.RATE)) {
      return 1;
    }
    return copies > 1 && rival.equals(DurableSystem.KAFKA.label()) ? 0.9 : 1.2;
  }

  /** Chooses the order of Kaiku that is compared with the rivals. */
  void rate(DurableSystem kaiku) {
    rated = kaiku;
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
    return String.format(Locale.ROOT, value < 10 ? "%.2f" : value < 100 ? "%.1f" : "%,.0f", value);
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
      List<Ratio> ratios = row.ratios(rated);
      if (!ratios.isEmpty()) {
        json.put("ratio", ratios.getFirst().value);
        if (RATED.contains(row.metric)) {
          json.put("target", ratios.getFirst().target)
              .put("met", ratios.stream().allMatch(Ratio::isMet));
        }
      }
      Double maximum = MAXIMUMS.get(row.metric);
      if (maximum != null) {
        json.put("maximum", maximum).put("met", row.staysWithin(maximum));
      }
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
    Double maximum = MAXIMUMS.get(row.metric);
    if (maximum != null) {
      return "(at most " + text(maximum) + (row.staysWithin(maximum) ? " met)" : " NOT met)");
    }
    List<Ratio> ratios = row.ratios(rated);
    if (ratios.isEmpty()) {
      return "";
    }
    Ratio best = ratios.getFirst();
    if (!RATED.contains(row.metric)) {
      return String.format(Locale.ROOT, "%.2f", best.value);
    }
    return ratios.stream()
        .filter(ratio -> ratio.target > best.target)
        .map(ratio -> "; to " + ratio.rival + " " + ratio.describe())
        .collect(Collectors.joining("", best.describe(), ""));
  }

  private static String line(String copies, String unit, Stream<String> cells, String comparison) {
    String values =
        cells.map(cell -> String.format(Locale.ROOT, " %15s", cell)).collect(Collectors.joining());
    return String.format(Locale.ROOT, "%6s  %-24s%s  %s", copies, unit, values, comparison)
        .stripTrailing();
  }
}
