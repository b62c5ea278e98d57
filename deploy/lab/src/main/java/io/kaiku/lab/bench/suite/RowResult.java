package io.kaiku.lab.bench.suite;

import io.kaiku.lab.bench.compare.Metric;
import io.kaiku.lab.bench.compare.ResultTable;
import io.kaiku.lab.bench.compare.SampleSeries;
import io.kaiku.lab.bench.libp2p.Contender;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/**
 * The outcome of one row of the {@link Suite}.
 *
 * @param samples by contender
 * @param warm the same after the long warm-up, or empty
 * @param error empty if Kaiku and every rated rival have a value. Otherwise the row has no ratio,
 *     because the missing rival might be the best.
 */
record RowResult(
    Suite.Run run,
    Suite.Row row,
    Map<String, SampleSeries> samples,
    Map<String, SampleSeries> warm,
    String error) {
  enum Status {
    MET,
    MISSED,
    FAILED;

    String label() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  static RowResult of(Suite.Run run, Suite.Row row, ResultTable table) {
    var found =
        table.rows().stream()
            .filter(each -> each.metric().name().equals(row.metric().name()))
            .findFirst();
    return of(run, row, usable(found), usable(found.map(table::afterLongWarmUp)), table.failures());
  }

  private static RowResult of(
      Suite.Run run,
      Suite.Row row,
      Map<String, SampleSeries> values,
      Map<String, SampleSeries> warm,
      List<String> failures) {
    var missing = new ArrayList<>(List.of(Contender.KAIKU));
    run.rated().forEach(rival -> missing.add(rival.label()));
    missing.removeAll(values.keySet());
    if (missing.isEmpty()) {
      return new RowResult(run, row, values, warm, "");
    }
    String error =
        failures.isEmpty()
            ? "no usable figure from " + String.join(", ", missing)
            : String.join("; ", failures);
    return new RowResult(run, row, values, Map.of(), error);
  }

  private static Map<String, SampleSeries> usable(Optional<ResultTable.Row> row) {
    var usable = new LinkedHashMap<>(row.map(ResultTable.Row::samples).orElse(Map.of()));
    usable.values().removeIf(series -> !(series.min() > 0 && Double.isFinite(series.max())));
    return usable;
  }

  /** Returns the median of each contender. */
  Map<String, Double> values() {
    var medians = new LinkedHashMap<String, Double>();
    samples.forEach((system, series) -> medians.put(system, series.median()));
    return medians;
  }

  Optional<RowResult> afterLongWarmUp() {
    return warm.isEmpty() ? Optional.empty() : Optional.of(of(run, row, warm, Map.of(), List.of()));
  }

  Status status() {
    if (!error.isEmpty()) {
      return Status.FAILED;
    }
    return metric().ratio(kaiku(), threshold()) >= 1 ? Status.MET : Status.MISSED;
  }

  /** Returns Kaiku's ratio to the best rival, for a row that has not failed. */
  double ratio() {
    return metric().ratio(kaiku(), best());
  }

  /** Returns the least {@link #ratio} that meets the target in this run. */
  double targetRatio() {
    return metric().ratio(threshold(), best());
  }

  String describeTarget() {
    return row.target().describe(metric(), run.rated());
  }

  private double threshold() {
    return row.target().threshold(metric(), rivals());
  }

  private double kaiku() {
    return Objects.requireNonNull(values().get(Contender.KAIKU));
  }

  private double best() {
    return rivals().values().stream().reduce(metric()::better).orElseThrow();
  }

  private Map<Rival, Double> rivals() {
    var rivals = new EnumMap<Rival, Double>(Rival.class);
    run.rated().forEach(rival -> rivals.put(rival, values().get(rival.label())));
    return rivals;
  }

  private Metric metric() {
    return row.metric();
  }
}
