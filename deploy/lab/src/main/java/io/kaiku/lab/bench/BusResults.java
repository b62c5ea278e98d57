package io.kaiku.lab.bench;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.bench.Benchmark.Metric;
import io.kaiku.lab.bench.Measurements.Row;
import io.kaiku.lab.bench.bus.BusSystem;
import io.kaiku.lab.bench.worker.DeliveryFaults;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Collects the outcomes of {@code kaiku bench bus}, compares them with the targets, and formats
 * them. A ratio is above 1 if Kaiku is better.
 */
final class BusResults {
  private static final List<Metric> COSTS =
      List.of(BusWorkload.PROXY_BYTES, BusWorkload.FIRST_RATE, ObserverOption.PERCENT);

  final Measurements<BusWorkload> table = new Measurements<>(BusWorkload::describe);

  private final List<BusSystem> rivals;

  /** The outcomes of each system, which end with its failure if it has one. */
  private final Map<BusWorkload, Map<BusSystem, List<BusOutcome>>> outcomes = new LinkedHashMap<>();

  /**
   * Kaiku's result relative to a rival's.
   *
   * @param ratio empty if one of the two runs has no figure
   */
  private record Comparison(
      Metric metric, BusSystem rival, OptionalDouble ratio, OptionalDouble target) {
    boolean met() {
      return ratio.isPresent() && ratio.getAsDouble() >= target.orElseThrow();
    }

    JsonFields json() {
      var json = JsonFields.document().put("figure", metric.name()).put("rival", rival.label());
      ratio.ifPresent(value -> json.put("ratio", value));
      target.ifPresent(value -> json.put("target", value).put("met", met()));
      return json;
    }

    String text() {
      return "to " + rival.label() + " " + Measurements.describe(ratio, target);
    }
  }

  BusResults(List<BusSystem> rivals) {
    this.rivals = rivals;
  }

  /** Returns Kaiku and the rivals. */
  List<BusSystem> systems() {
    return Stream.concat(Stream.of(BusSystem.KAIKU), rivals.stream()).toList();
  }

  void add(BusWorkload workload, BusSystem system, BusOutcome outcome) {
    if (outcome instanceof BusOutcome.Measured measured) {
      table.add(workload, system.label(), figuresOf(workload, measured));
    } else {
      table.addFailure(workload, system.label(), describe(workload, system, outcome));
    }
    if (!table.isAfterLongWarmUp()) {
      outcomes
          .computeIfAbsent(workload, key -> new LinkedHashMap<>())
          .computeIfAbsent(system, key -> new ArrayList<>())
          .add(outcome);
    }
  }

  /** Returns the values of a run in the order of the table. */
  private static Map<Metric, Double> figuresOf(BusWorkload workload, BusOutcome.Measured run) {
    var figures = new LinkedHashMap<Metric, Double>();
    Stream.of(workload.metrics(), workload.costs(), COSTS)
        .flatMap(List::stream)
        .forEach(metric -> figures.computeIfAbsent(metric, run.values()::get));
    return figures;
  }

  /** Returns one line with the figures of a run, or with the reason why it has none. */
  static String describe(BusWorkload workload, BusSystem system, BusOutcome outcome) {
    String result =
        switch (outcome) {
          case BusOutcome.Measured measured -> Measurements.describe(figuresOf(workload, measured));
          case BusOutcome.Faulty faulty ->
              String.format(
                  Locale.ROOT,
                  "%s of %,d published",
                  faulty.faults().describe(),
                  faulty.published());
          case BusOutcome.Failed failed -> failed.reason();
        };
    return String.format(
        Locale.ROOT,
        "%s, %s of %s: %s",
        system.label(),
        workload.kind().label(),
        workload.describe(),
        result);
  }

  JsonFields json() {
    var workloads = new ArrayList<JsonFields>();
    outcomes.forEach(
        (workload, bySystem) -> {
          var contenders = JsonFields.document();
          bySystem.forEach(
              (system, runs) -> contenders.put(system.label(), json(workload, system, runs)));
          workloads.add(
              JsonFields.document()
                  .put("kind", workload.kind().label())
                  .put("bytes", workload.bytes())
                  .put("subscribers", workload.subscribers())
                  .put("contenders", contenders)
                  .put("ratios", comparisons(workload).map(Comparison::json).toList()));
        });
    var json = JsonFields.document().put("bench", "bus").put("workloads", workloads);
    List<Comparison> targets = targets();
    return targets.isEmpty()
        ? json
        : json.put("targetsMet", targets.stream().allMatch(Comparison::met));
  }

  private JsonFields json(BusWorkload workload, BusSystem system, List<BusOutcome> runs) {
    var json = JsonFields.document();
    return switch (runs.getLast()) {
      case BusOutcome.Measured measured -> {
        for (Metric metric : Stream.concat(workload.metrics().stream(), COSTS.stream()).toList()) {
          table
              .row(workload, metric)
              .median(system.label())
              .ifPresent(value -> json.put(metric.name(), SampleSeries.rounded(value)));
        }
        var cpu = JsonFields.document();
        measured.cpuMicrosPerEvent().keySet().forEach(role -> cpu.put(role, medianCpu(runs, role)));
        if (system == BusSystem.KAIKU) {
          json.put("nativeSignatures", measured.nativeSignatures());
        }
        yield DeliveryFaults.NONE.addTo(json.put("cpuMicrosPerEvent", cpu));
      }
      case BusOutcome.Faulty faulty ->
          faulty.faults().addTo(json.put("published", faulty.published()));
      case BusOutcome.Failed failed -> json.put("error", failed.reason());
    };
  }

  private static double medianCpu(List<BusOutcome> runs, String role) {
    List<Double> micros =
        runs.stream()
            .map(run -> ((BusOutcome.Measured) run).cpuMicrosPerEvent().getOrDefault(role, 0.0))
            .toList();
    return SampleSeries.rounded(new SampleSeries(micros).median());
  }

  List<String> lines() {
    var lines =
        new ArrayList<>(
            table.lines(
                "ratio (target)",
                row -> compare(row).map(Comparison::text).collect(Collectors.joining("; "))));
    List<Comparison> targets = targets();
    if (!targets.isEmpty()) {
      long met = targets.stream().filter(Comparison::met).count();
      lines.add(
          String.format(
              Locale.ROOT,
              "%d of %d targets met; a ratio above 1 favours Kaiku",
              met,
              targets.size()));
    }
    return lines;
  }

  private List<Comparison> targets() {
    return outcomes.keySet().stream()
        .flatMap(this::comparisons)
        .filter(comparison -> comparison.target().isPresent())
        .toList();
  }

  private Stream<Comparison> comparisons(BusWorkload workload) {
    return workload.metrics().stream().flatMap(metric -> compare(table.row(workload, metric)));
  }

  private Stream<Comparison> compare(Row<BusWorkload> row) {
    return rivals.stream()
        .map(
            rival ->
                new Comparison(
                    row.metric(),
                    rival,
                    row.ratio(Contender.KAIKU, rival.label()::equals),
                    row.workload().target(row.metric(), rival)));
  }
}
