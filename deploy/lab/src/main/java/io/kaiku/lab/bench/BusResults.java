package io.kaiku.lab.bench;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.bench.Benchmark.Metric;
import io.kaiku.lab.bench.bus.BusSystem;
import io.kaiku.lab.bench.bus.DeliveryFaults;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Collects the outcomes of {@code kaiku bench bus}, compares them with the targets, and formats
 * them. As in {@link BenchmarkResults}, a ratio is above 1 if Kaiku is better.
 */
final class BusResults implements Figures {
  private final List<BusSystem> rivals;
  private final Map<BusWorkload, Map<BusSystem, BusOutcome>> outcomes = new LinkedHashMap<>();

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
      ratio.ifPresent(value -> json.put("ratio", roundedDown(value)));
      target.ifPresent(value -> json.put("target", value).put("met", met()));
      return json;
    }

    String text() {
      String value =
          ratio.isPresent()
              ? String.format(Locale.ROOT, "%.2f", roundedDown(ratio.getAsDouble()))
              : "-";
      return target.isEmpty()
          ? value
          : String.format(
              Locale.ROOT, "%s (%.1f %s)", value, target.getAsDouble(), met() ? "met" : "NOT met");
    }

    /** Rounds down, so that a ratio never appears to reach a target that it misses. */
    private static double roundedDown(double ratio) {
      return Math.floor(ratio * 100) / 100;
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
    outcomes.computeIfAbsent(workload, key -> new LinkedHashMap<>()).put(system, outcome);
  }

  /** Returns whether every run finished without a delivery fault. */
  boolean allMeasured() {
    return outcomes.values().stream()
        .flatMap(bySystem -> bySystem.values().stream())
        .allMatch(BusOutcome.Measured.class::isInstance);
  }

  @Override
  public Map<String, Double> byContender(String figure) {
    var values = new LinkedHashMap<String, Double>();
    outcomes.forEach(
        (workload, bySystem) -> {
          for (Metric metric : figuresOf(workload)) {
            if (metric.name().equals(figure)) {
              bySystem.forEach(
                  (system, outcome) ->
                      value(outcome, metric).ifPresent(value -> values.put(system.label(), value)));
            }
          }
        });
    return values;
  }

  @Override
  public List<String> failures() {
    var failures = new ArrayList<String>();
    outcomes.forEach(
        (workload, bySystem) ->
            bySystem.forEach(
                (system, outcome) -> {
                  if (!(outcome instanceof BusOutcome.Measured)) {
                    failures.add(describe(workload, system, outcome));
                  }
                }));
    return failures;
  }

  /** Returns one line with the figures of a run, or with the reason why it has none. */
  static String describe(BusWorkload workload, BusSystem system, BusOutcome outcome) {
    String result =
        switch (outcome) {
          case BusOutcome.Measured measured ->
              workload.metrics().stream()
                  .map(metric -> text(measured, metric) + " " + metric.unit())
                  .collect(Collectors.joining(", "));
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
              (system, outcome) -> contenders.put(system.label(), json(workload, system, outcome)));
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

  private static JsonFields json(BusWorkload workload, BusSystem system, BusOutcome outcome) {
    var json = JsonFields.document();
    return switch (outcome) {
      case BusOutcome.Measured measured -> {
        for (Metric metric : workload.metrics()) {
          json.put(metric.name(), SampleSeries.rounded(value(measured, metric).orElseThrow()));
        }
        for (Metric cost :
            List.of(BusWorkload.PROXY_BYTES, BusWorkload.ABOVE_DIRECT, ObserverOption.PERCENT)) {
          value(measured, cost)
              .ifPresent(value -> json.put(cost.name(), SampleSeries.rounded(value)));
        }
        var cpu = JsonFields.document();
        measured
            .cpuMicrosPerEvent()
            .forEach((role, micros) -> cpu.put(role, SampleSeries.rounded(micros)));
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

  List<String> lines() {
    List<BusSystem> systems = systems();
    var lines = new ArrayList<String>();
    lines.add(
        row(
            "",
            "",
            systems.stream().map(BusSystem::label),
            rivals.stream().map(rival -> "to " + rival.label() + " (target)")));
    outcomes.forEach(
        (workload, bySystem) -> {
          for (Metric metric : figuresOf(workload)) {
            lines.add(
                row(
                    workload.metrics().contains(metric) ? workload.describe() : "",
                    metric.unit(),
                    systems.stream().map(system -> text(bySystem.get(system), metric)),
                    rivals.stream().map(rival -> compare(workload, metric, rival).text())));
          }
        });
    failures().forEach(failure -> lines.add("failed: " + failure));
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

  private static String row(
      String workload, String unit, Stream<String> values, Stream<String> ratios) {
    return (String.format(Locale.ROOT, "%-26s %-12s", workload, unit)
            + values
                .map(value -> String.format(Locale.ROOT, " %11s", value))
                .collect(Collectors.joining())
            + ratios
                .map(ratio -> String.format(Locale.ROOT, "  %-20s", ratio))
                .collect(Collectors.joining()))
        .stripTrailing();
  }

  private static String text(@Nullable BusOutcome outcome, Metric metric) {
    OptionalDouble value = value(outcome, metric);
    return value.isPresent()
        ? String.format(
            Locale.ROOT, value.getAsDouble() < 100 ? "%.2f" : "%,.0f", value.getAsDouble())
        : outcome instanceof BusOutcome.Measured ? "-" : "failed";
  }

  private List<Metric> figuresOf(BusWorkload workload) {
    var figures = new ArrayList<>(workload.metrics());
    figures.addAll(workload.costs());
    BusOutcome own = outcomes.getOrDefault(workload, Map.of()).get(BusSystem.KAIKU);
    if (value(own, ObserverOption.PERCENT).isPresent()) {
      figures.add(ObserverOption.PERCENT);
    }
    return figures;
  }

  private List<Comparison> targets() {
    return outcomes.keySet().stream()
        .flatMap(this::comparisons)
        .filter(comparison -> comparison.target().isPresent())
        .toList();
  }

  private Stream<Comparison> comparisons(BusWorkload workload) {
    return workload.metrics().stream()
        .flatMap(metric -> rivals.stream().map(rival -> compare(workload, metric, rival)));
  }

  private Comparison compare(BusWorkload workload, Metric metric, BusSystem rival) {
    Map<BusSystem, BusOutcome> bySystem = outcomes.getOrDefault(workload, Map.of());
    OptionalDouble kaiku = value(bySystem.get(BusSystem.KAIKU), metric);
    OptionalDouble other = value(bySystem.get(rival), metric);
    OptionalDouble ratio =
        kaiku.isPresent() && other.isPresent()
            ? OptionalDouble.of(metric.ratio(kaiku.getAsDouble(), other.getAsDouble()))
            : OptionalDouble.empty();
    return new Comparison(metric, rival, ratio, workload.target(metric, rival));
  }

  private static OptionalDouble value(@Nullable BusOutcome outcome, Metric metric) {
    Double value =
        outcome instanceof BusOutcome.Measured measured ? measured.values().get(metric) : null;
    return value == null ? OptionalDouble.empty() : OptionalDouble.of(value);
  }
}
