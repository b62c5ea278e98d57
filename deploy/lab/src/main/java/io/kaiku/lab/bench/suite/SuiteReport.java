package io.kaiku.lab.bench.suite;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.lab.bench.compare.SampleSeries;
import io.kaiku.lab.bench.compare.TextTable;
import io.kaiku.lab.bench.libp2p.Contender;
import io.kaiku.lab.bench.suite.RowResult.Status;
import java.math.BigDecimal;
import java.math.MathContext;
import java.math.RoundingMode;
import java.text.DecimalFormat;
import java.text.DecimalFormatSymbols;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Formats the results of {@code kaiku bench all} as Markdown and as JSON. */
record SuiteReport(SuiteConditions conditions, List<RowResult> results) {
  /** Rounds to three significant digits, which is more than two runs agree on. */
  static String number(double value) {
    return new DecimalFormat("#,##0.######", DecimalFormatSymbols.getInstance(Locale.ROOT))
        .format(BigDecimal.valueOf(value).round(new MathContext(3)));
  }

  /** Rounds down, so that a ratio never appears to reach a target that it misses. */
  static String ratio(double ratio) {
    return BigDecimal.valueOf(ratio)
        .setScale(ratio < 0.1 ? 3 : 2, RoundingMode.DOWN)
        .toPlainString();
  }

  long count(Status status) {
    return results.stream().filter(result -> result.status() == status).count();
  }

  /** Returns the results by section, in their order. */
  Map<String, List<RowResult>> sections() {
    return results.stream()
        .collect(
            Collectors.groupingBy(
                result -> result.run().section(), LinkedHashMap::new, Collectors.toList()));
  }

  String summary() {
    long failed = count(Status.FAILED);
    return "Kaiku meets "
        + count(Status.MET)
        + " of "
        + Output.count(results.size(), "target")
        + (failed == 0 ? "." : "; " + Output.count(failed, "row") + " could not be measured.");
  }

  /** Returns tables whose columns are aligned, so that they also suit a terminal. */
  String markdown() {
    var blocks = new ArrayList<String>();
    blocks.add(conditions.describe());
    blocks.add(summary() + " The ratio is to the best rival, and above 1 if Kaiku is better.");
    if (results.stream().anyMatch(result -> result.run().rivals().contains(Rival.ZENOH))) {
      blocks.add(
          "Zenoh is shown for reference, and does not count in the ratios. Its cell is empty if it"
              + " was not measured, or its run failed.");
    }
    sections().forEach((section, rows) -> blocks.add(table(section, rows)));
    if (count(Status.FAILED) > 0) {
      blocks.add(
          results.stream()
              .filter(result -> result.status() == Status.FAILED)
              .map(result -> "- `" + result.row().name() + "` failed: " + code(result.error()))
              .collect(Collectors.joining("\n")));
    }
    return String.join("\n\n", blocks);
  }

  /** Quotes the message of another process, so that it is not read as Markdown. */
  private static String code(String text) {
    return "`" + Output.escapeLine(text).replace('`', '\'') + "`";
  }

  private static String table(String section, List<RowResult> results) {
    List<Rival> rivals =
        results.stream().flatMap(result -> result.run().rivals().stream()).distinct().toList();
    var table = new TextTable(rivals.size() + 2);
    var header = new ArrayList<>(List.of("Kaiku", "ratio"));
    header.addAll(1, rivals.stream().map(Rival::title).toList());
    table.add(section, "unit", header, List.of("target", "result"));
    for (RowResult result : results) {
      addRow(table, result.row().title(), result, rivals);
      result
          .afterLongWarmUp()
          .ifPresent(warm -> addRow(table, "The same after the long warm-up", warm, rivals));
    }
    return table.markdown();
  }

  private static void addRow(TextTable table, String title, RowResult result, List<Rival> rivals) {
    var cells = new ArrayList<>(List.of(cell(result.samples().get(Contender.KAIKU))));
    rivals.forEach(rival -> cells.add(cell(result.samples().get(rival.label()))));
    cells.add(result.status() == Status.FAILED ? "" : ratio(result.ratio()));
    table.add(
        title,
        result.row().metric().unit(),
        cells,
        List.of(result.describeTarget(), result.status().label()));
  }

  private static String cell(@Nullable SampleSeries series) {
    if (series == null) {
      return "";
    }
    return number(series.median())
        + (series.hasRange() ? " (" + series.range(SuiteReport::number) + ")" : "");
  }

  JsonFields json() {
    return conditions
        .addTo(JsonFields.document().put("bench", "all"))
        .put("rows", results.stream().map(SuiteReport::json).toList())
        .put("met", count(Status.MET))
        .put("missed", count(Status.MISSED))
        .put("failed", count(Status.FAILED));
  }

  private static JsonFields json(RowResult result) {
    var json =
        JsonFields.document()
            .put("name", result.row().name())
            .put("title", result.row().title())
            .put("unit", result.row().metric().unit())
            .put("higherIsBetter", result.row().metric().higherIsBetter())
            .put("command", result.run().command())
            .put("values", result.values())
            .put("target", result.describeTarget())
            .put("result", result.status().label());
    var samples = JsonFields.document();
    result
        .samples()
        .forEach((system, series) -> samples.put(system, series.addTo(JsonFields.document())));
    json.put("samples", samples);
    result.afterLongWarmUp().ifPresent(warm -> json.put("afterLongWarmUp", warm.values()));
    return result.status() == Status.FAILED
        ? json.put("error", result.error())
        : json.put("ratio", result.ratio()).put("targetRatio", result.targetRatio());
  }
}
