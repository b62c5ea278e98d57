package io.kaiku.lab.bench.suite;

import io.kaiku.lab.bench.suite.RowResult.Status;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.DoubleStream;

/**
 * Draws the ratios of a {@link SuiteReport} as SVG, on a logarithmic axis, where twice as fast and
 * half as fast are equally far from 1. Shape and text repeat what the colours show.
 */
final class RatioPlot {
  private static final int WIDTH = 840;
  private static final int MARGIN = 20;
  private static final int LEFT = 324;
  private static final int RIGHT = 700;
  private static final int RATIO_END = 762;
  private static final int TOP = 100;
  private static final int ROW = 22;
  private static final int FOOTER = 62;

  /** Moves the baseline of a text so that the text is centred on a row. */
  private static final int BASELINE = 4;

  private static final int MAX_TICKS = 10;

  /** The background is opaque, because the page's theme may differ from the preferred scheme. */
  private static final String STYLE =
      """
      <style>
        text { font: 13px system-ui, sans-serif; fill: #1f2328 }
        .title { font-size: 16px }
        .title, .section { font-weight: 600 }
        .note { font-size: 12px; fill: #57606a }
        .background { fill: #ffffff }
        .grid { stroke: #d8dee4 }
        .parity { stroke: #6e7781 }
        .target { stroke: #1f2328; stroke-width: 2 }
        .met { fill: #0b62c4; stroke: #0b62c4; stroke-width: 2 }
        .missed { fill: #ffffff; stroke: #b54a00; stroke-width: 2 }
        @media (prefers-color-scheme: dark) {
          text { fill: #e6edf3 }
          .note { fill: #9ea7b3 }
          .background { fill: #0d1117 }
          .grid { stroke: #2a313a }
          .parity { stroke: #8b949e }
          .target { stroke: #e6edf3 }
          .met { fill: #58a6ff; stroke: #58a6ff }
          .missed { fill: #0d1117; stroke: #ffa657 }
        }
      </style>
      """;

  private final SuiteReport report;
  private final List<Double> ticks;
  private final StringBuilder svg = new StringBuilder();

  private RatioPlot(SuiteReport report) {
    this.report = report;
    var range =
        DoubleStream.concat(
                DoubleStream.of(0.5, 2),
                report.results().stream()
                    .filter(result -> result.status() != Status.FAILED)
                    .flatMapToDouble(row -> DoubleStream.of(row.ratio(), row.targetRatio())))
            .summaryStatistics();
    List<Double> fine = ticks(range.getMin(), range.getMax(), 1, 2, 5);
    this.ticks = fine.size() <= MAX_TICKS ? fine : ticks(range.getMin(), range.getMax(), 1);
  }

  static String of(SuiteReport report) {
    return new RatioPlot(report).draw();
  }

  /** Returns the shortest run of the steps times powers of ten that covers the range. */
  private static List<Double> ticks(double min, double max, int... steps) {
    var ticks = new ArrayList<Double>();
    for (int power = (int) Math.floor(Math.log10(min)) - 1; ; power++) {
      for (int step : steps) {
        double tick = Double.parseDouble(step + "e" + power);
        if (tick <= min) {
          ticks.clear();
        }
        ticks.add(tick);
        if (tick >= max) {
          return ticks;
        }
      }
    }
  }

  private String draw() {
    int bottom = TOP + ROW * (report.results().size() + report.sections().size());
    header(bottom + FOOTER);
    axis(bottom);
    int y = TOP + ROW / 2;
    for (var section : report.sections().entrySet()) {
      text("section", MARGIN, y, "start", section.getKey());
      y += ROW;
      for (RowResult result : section.getValue()) {
        row(result, y);
        y += ROW;
      }
    }
    return svg.append("</svg>\n").toString();
  }

  private void header(int height) {
    String title = "Kaiku relative to the best rival";
    add(
        "<svg xmlns='http://www.w3.org/2000/svg' width='%1$d' height='%2$d' viewBox='0 0 %1$d %2$d'"
            + " role='img' aria-labelledby='title' aria-describedby='description' lang='en'>",
        WIDTH, height);
    add("<title id='title'>%s</title>", title);
    add("<desc id='description'>%s</desc>", escape(description()));
    svg.append(STYLE);
    add("<rect class='background' width='%d' height='%d' rx='6'/>", WIDTH, height);
    text("title", MARGIN, 26, "start", title);
    String caveat =
        report.conditions().quick() ? " Quick run: the figures are not meaningful." : "";
    text("note", MARGIN, 48, "start", report.summary() + caveat);

    int legend = TOP - 24;
    marker(Status.MET, MARGIN + 6, legend);
    text("note", MARGIN + 18, legend, "start", "met");
    marker(Status.MISSED, MARGIN + 66, legend);
    text("note", MARGIN + 78, legend, "start", "missed");
    target(MARGIN + 144, legend);
    text("note", MARGIN + 153, legend, "start", "target");
  }

  private String description() {
    return report.results().stream()
        .map(
            result ->
                result.row().title()
                    + ": "
                    + (result.status() == Status.FAILED
                        ? "failed."
                        : SuiteReport.ratio(result.ratio())
                            + ", target "
                            + result.status().label()
                            + "."))
        .collect(Collectors.joining(" ", report.summary() + " ", ""));
  }

  private void axis(int bottom) {
    for (double tick : ticks) {
      line(tick == 1 ? "parity" : "grid", x(tick), TOP, x(tick), bottom);
      text("note", x(tick), TOP - 10, "middle", SuiteReport.number(tick));
      text("note", x(tick), bottom + 12, "middle", SuiteReport.number(tick));
    }
    text("note", x(1) - 8, TOP - 30, "end", "← rival is better");
    text("note", x(1) + 8, TOP - 30, "start", "Kaiku is better →");
    text("note", (LEFT + RIGHT) / 2.0, bottom + 36, "middle", "ratio, on a logarithmic scale");
  }

  private void row(RowResult result, int y) {
    Status status = result.status();
    text("row", MARGIN + 12, y, "start", result.row().title());
    if (status != Status.FAILED) {
      line(status.label(), x(1), y, x(result.ratio()), y);
      marker(status, x(result.ratio()), y);
      target(x(result.targetRatio()), y);
      text("row", RATIO_END, y, "end", SuiteReport.ratio(result.ratio()));
    }
    text("note", RATIO_END + 10, y, "start", status.label());
  }

  private double x(double ratio) {
    double share =
        Math.log(ratio / ticks.getFirst()) / Math.log(ticks.getLast() / ticks.getFirst());
    return LEFT + share * (RIGHT - LEFT);
  }

  private void marker(Status status, double x, int y) {
    if (status == Status.MET) {
      add("<circle class='met' cx='%.1f' cy='%d' r='4.5'/>", x, y);
    } else {
      add("<path class='missed' d='M%.1f %d m-5.5 0 l5.5 -5.5 5.5 5.5 -5.5 5.5z'/>", x, y);
    }
  }

  private void target(double x, int y) {
    line("target", x, y - 8, x, y + 8);
  }

  private void line(String style, double x1, int y1, double x2, int y2) {
    add("<line class='%s' x1='%.1f' y1='%d' x2='%.1f' y2='%d'/>", style, x1, y1, x2, y2);
  }

  private void text(String style, double x, int y, String anchor, String text) {
    add(
        "<text class='%s' x='%.1f' y='%d' text-anchor='%s'>%s</text>",
        style, x, y + BASELINE, anchor, escape(text));
  }

  @SuppressWarnings("AnnotateFormatMethod") // The annotation's library is not a dependency.
  private void add(String format, Object... arguments) {
    svg.append(String.format(Locale.ROOT, format, arguments)).append('\n');
  }

  private static String escape(String text) {
    return text.replace("&", "&amp;").replace("<", "&lt;");
  }
}
