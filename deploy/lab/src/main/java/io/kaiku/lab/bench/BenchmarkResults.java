package io.kaiku.lab.bench;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.bench.Benchmark.Metric;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Collects the measurements of a {@link Benchmark} and formats their medians and ratios. Every
 * ratio compares Kaiku's median with another contender's, and is above 1 if Kaiku is better.
 */
final class BenchmarkResults implements Figures {
  private final List<Metric> metrics;

  /** The values of all rounds, by contender and metric. */
  private final Map<String, Map<Metric, List<Double>>> values = new LinkedHashMap<>();

  private final Map<String, List<Double>> cpuSeconds = new HashMap<>();

  /** Creates empty results for these metrics, of which the first is the primary one. */
  BenchmarkResults(List<Metric> metrics) {
    this.metrics = metrics;
  }

  /** Records one value for some of the metrics. */
  void add(String contender, Map<Metric, Double> measured) {
    var rounds = values.computeIfAbsent(contender, name -> new HashMap<>());
    measured.forEach(
        (metric, value) -> rounds.computeIfAbsent(metric, key -> new ArrayList<>()).add(value));
  }

  /** Records the CPU time that a contender's two processes used in one round. */
  void addCpuSeconds(String contender, double seconds) {
    cpuSeconds.computeIfAbsent(contender, name -> new ArrayList<>()).add(seconds);
  }

  @Override
  public Map<String, Double> byContender(String figure) {
    var medians = new LinkedHashMap<String, Double>();
    for (var metric : metrics) {
      if (metric.name().equals(figure)) {
        for (var contender : values.keySet()) {
          samples(contender, metric).ifPresent(samples -> medians.put(contender, samples.median()));
        }
      }
    }
    return medians;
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
    values.keySet().forEach(contender -> contenders.put(contender, contenderJson(contender)));
    return json.put("contenders", contenders);
  }

  private JsonFields contenderJson(String contender) {
    var json = JsonFields.document();
    for (var metric : metrics) {
      samples(contender, metric).ifPresent(samples -> json.put(metric.name(), summary(samples)));
    }
    return json.put("cpuSeconds", SampleSeries.rounded(medianCpuSeconds(contender)));
  }

  private static JsonFields summary(SampleSeries samples) {
    return JsonFields.document()
        .put("median", SampleSeries.rounded(samples.median()))
        .put("min", SampleSeries.rounded(samples.min()))
        .put("max", SampleSeries.rounded(samples.max()))
        .put("rounds", samples.rounded());
  }

  List<String> lines() {
    var lines = new ArrayList<String>();
    for (var metric : metrics) {
      for (var contender : values.keySet()) {
        samples(contender, metric)
            .ifPresent(
                samples ->
                    lines.add(
                        row(
                            contender,
                            samples.median(),
                            String.format(
                                Locale.ROOT,
                                "%s  (%.2f to %.2f)",
                                metric.unit(),
                                samples.min(),
                                samples.max()))));
      }
    }
    for (var contender : values.keySet()) {
      lines.add(
          row(contender, medianCpuSeconds(contender), "CPU seconds per round, both processes"));
    }
    ratios(BenchmarkResults::isCompetitor)
        .forEach(
            (metric, ratio) ->
                lines.add(row("ratio", ratio, "to the best other contender in " + metric)));
    ratioToFloor().ifPresent(ratio -> lines.add(row("ratio", ratio, "to plain Netty")));
    ratios(Contender.BASELINE::equals)
        .forEach((metric, ratio) -> lines.add(row("ratio", ratio, "to the baseline in " + metric)));
    return lines;
  }

  private static String row(String label, double value, String unit) {
    return String.format(Locale.ROOT, "%-8s %12.2f %s", label, value, unit);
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
      var kaiku = samples(Contender.KAIKU, metric);
      if (kaiku.isPresent()) {
        values.keySet().stream()
            .filter(selected)
            .flatMap(contender -> samples(contender, metric).stream())
            .mapToDouble(other -> metric.ratio(kaiku.get().median(), other.median()))
            .min()
            .stream()
            .filter(ratio -> !Double.isNaN(ratio))
            .forEach(ratio -> ratios.put(metric.name(), SampleSeries.rounded(ratio)));
      }
    }
    return ratios;
  }

  private Optional<SampleSeries> samples(String contender, Metric metric) {
    return Optional.ofNullable(values.get(contender))
        .map(all -> all.get(metric))
        .map(SampleSeries::new);
  }

  private double medianCpuSeconds(String contender) {
    return new SampleSeries(cpuSeconds.getOrDefault(contender, List.of())).median();
  }
}
