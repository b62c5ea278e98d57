package io.kaiku.lab.bench;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.bench.Benchmark.Metric;
import io.kaiku.lab.bench.Measurements.Row;
import io.kaiku.lab.bench.durable.DurableSystem;
import io.kaiku.lab.bench.durable.Setup;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Collects the figures of {@code kaiku bench durable}, compares them with the targets, and formats
 * them.
 */
final class DurableResults {
  /** The figures that have a {@link #target}. */
  private static final Set<Metric> RATED =
      Set.of(BusWorkload.RATE, BusWorkload.P50, BusWorkload.P99, DurableWorkload.CATCH_UP_RATE);

  private static final Map<Metric, Double> MAXIMUMS =
      Map.ofEntries(
          Map.entry(DurableWorkload.LEADER_TRIPS, 1.3),
          Map.entry(DurableWorkload.LEADER_QUIET_TRIPS, 1.3),
          Map.entry(DurableWorkload.OTHER_TRIPS, 2.35),
          Map.entry(DurableWorkload.OTHER_QUIET_TRIPS, 2.35),
          Map.entry(DurableWorkload.CONSUMER_CORES, 0.2),
          Map.entry(DurableWorkload.IDLE_CPU, 2.0),
          Map.entry(DurableWorkload.IDLE_TRAFFIC, 5_000.0));

  final Measurements<Series> table = new Measurements<>(series -> describe(series.copies));
  private final Set<Setup> setups = new LinkedHashSet<>();
  private final Map<Metric, Integer> minimums = new HashMap<>();

  /** Workloads that share their servers, and so fail together. */
  record Series(int copies, Set<DurableWorkload> workloads) {}

  /** A ratio to one rival, rounded down. It is above 1 if Kaiku is better. */
  private record Ratio(String rival, double value, double target) {
    boolean isMet() {
      return value >= target;
    }

    String describe() {
      return Measurements.describe(OptionalDouble.of(value), OptionalDouble.of(target));
    }
  }

  /** Returns the least ratio to the rival with a label. */
  static double target(Metric metric, int copies, String rival) {
    boolean isKafka = rival.equals(DurableSystem.KAFKA.label());
    if (metric.equals(BusWorkload.P50) || (metric.equals(BusWorkload.P99) && copies == 1)) {
      return 0.4;
    }
    if (copies > 1 && isKafka && !metric.equals(BusWorkload.P99)) {
      return metric.equals(BusWorkload.RATE) ? 0.75 : 0.8;
    }
    return 1;
  }

  void add(Setup setup, Set<DurableWorkload> workloads, Map<Metric, Double> values) {
    setups.add(setup);
    table.add(new Series(setup.copies(), workloads), setup.label(), values);
  }

  /** Sets the target of a figure that has no rivals. */
  void setMinimum(Metric metric, int minimum) {
    minimums.put(metric, minimum);
  }

  void addFailure(Setup setup, Set<DurableWorkload> workloads, String reason) {
    table.addFailure(
        new Series(setup.copies(), workloads), setup.label(), describe(setup) + ": " + reason);
  }

  boolean hasFailed(Setup setup, Set<DurableWorkload> workloads) {
    return table.hasFailed(new Series(setup.copies(), workloads), setup.label());
  }

  static String describe(Setup setup) {
    return setup.label() + " with " + describe(setup.copies());
  }

  private static String describe(int copies) {
    return copies + (copies == 1 ? " copy" : " copies");
  }

  /** Returns the ratios to the rivals that sync, beginning with the best rival. */
  private List<Ratio> ratios(Row<Series> row) {
    List<Ratio> ratios = new ArrayList<>();
    for (Setup setup : setups) {
      if (!setup.system().isKaiku() && setup.syncs() && setup.copies() == row.workload().copies) {
        double target = target(row.metric(), setup.copies(), setup.label());
        row.ratio(DurableSystem.KAIKU.label(), setup.label()::equals)
            .ifPresent(ratio -> ratios.add(new Ratio(setup.label(), ratio, target)));
      }
    }
    ratios.sort(Comparator.comparingDouble(Ratio::value));
    return ratios;
  }

  /** Returns whether all systems are at least as good as a value. */
  private static boolean meets(Row<Series> row, double bound) {
    return row.medians().values().stream().allMatch(value -> row.metric().ratio(value, bound) >= 1);
  }

  JsonFields json() {
    var all = new ArrayList<JsonFields>();
    for (Row<Series> row : table.rows()) {
      var json =
          JsonFields.document()
              .put("copies", row.workload().copies)
              .put("figure", row.metric().name());
      row.medians().forEach((system, value) -> json.put(system, SampleSeries.rounded(value)));
      List<Ratio> ratios = ratios(row);
      if (!ratios.isEmpty()) {
        json.put("ratio", ratios.getFirst().value);
        if (RATED.contains(row.metric())) {
          json.put("target", ratios.getFirst().target)
              .put("met", ratios.stream().allMatch(Ratio::isMet));
        }
      }
      Double maximum = MAXIMUMS.get(row.metric());
      if (maximum != null) {
        json.put("maximum", maximum).put("met", meets(row, maximum));
      }
      Integer minimum = minimums.get(row.metric());
      if (minimum != null) {
        json.put("minimum", minimum).put("met", meets(row, minimum));
      }
      all.add(json);
    }
    return JsonFields.document()
        .put("bench", "durable")
        .put("figures", all)
        .put("failures", table.failures());
  }

  List<String> lines() {
    var lines =
        new ArrayList<>(table.lines("to the best syncing rival (target)", this::comparison));
    if (setups.stream().anyMatch(setup -> !setup.syncs())) {
      lines.add(
          "with their default settings, the rivals acknowledge events that they have not synced");
    }

    return lines;
  }

  private String comparison(Row<Series> row) {
    Integer minimum = minimums.get(row.metric());
    if (minimum != null) {
      return "(" + SampleSeries.text(minimum) + (meets(row, minimum) ? " met)" : " NOT met)");
    }
    Double maximum = MAXIMUMS.get(row.metric());
    if (maximum != null) {
      return "(at most "
          + SampleSeries.text(maximum)
          + (meets(row, maximum) ? " met)" : " NOT met)");
    }
    List<Ratio> ratios = ratios(row);
    if (ratios.isEmpty()) {
      return "";
    }
    Ratio best = ratios.getFirst();
    if (!RATED.contains(row.metric())) {
      return String.format(Locale.ROOT, "%.2f", best.value);
    }
    return ratios.stream()
        .filter(ratio -> ratio.target > best.target)
        .map(ratio -> "; to " + ratio.rival + " " + ratio.describe())
        .collect(Collectors.joining("", best.describe(), ""));
  }
}
