package io.kaiku.app.demo;

import java.io.PrintStream;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * The demo's live statistics table. It is redrawn in place on a terminal, and printed anew every
 * few seconds otherwise.
 */
final class DemoTable {
  private static final long TERMINAL_REFRESH_NANOS = TimeUnit.MILLISECONDS.toNanos(250);
  private static final long PIPE_REFRESH_NANOS = TimeUnit.SECONDS.toNanos(5);

  private static final String HEADER =
      String.format(
          Locale.ROOT,
          "  %-12s %9s %9s %6s %10s %9s %8s %8s",
          "peer",
          "published",
          "delivered",
          "missed",
          "duplicated",
          "reordered",
          "p50 ms",
          "p99 ms");

  private final PrintStream out;
  private final boolean terminal;
  private final List<DemoPeer> members;
  private final Supplier<Optional<String>> footer;
  private long drawnAt = System.nanoTime();
  private int drawnLines;

  DemoTable(
      PrintStream out,
      boolean terminal,
      List<DemoPeer> members,
      Supplier<Optional<String>> footer) {
    this.out = out;
    this.terminal = terminal;
    this.members = members;
    this.footer = footer;
  }

  /** Draws the table if the refresh interval has passed. */
  void refresh() {
    if (System.nanoTime() - drawnAt >= (terminal ? TERMINAL_REFRESH_NANOS : PIPE_REFRESH_NANOS)) {
      draw();
    }
  }

  /** Draws the table. */
  void draw() {
    drawnAt = System.nanoTime();
    if (terminal && drawnLines > 0) {
      out.print("\033[" + drawnLines + "A");
    }
    drawnLines = 0;
    line(HEADER);
    var total = DemoStats.ZERO;
    for (var member : members) {
      var report = member.stats();
      total = total.plus(report);
      line(row(member.isActive() ? member.name : member.name + " (down)", report));
    }
    line(row("all", total));
    footer.get().ifPresent(this::line);
    out.flush();
  }

  private void line(String text) {
    out.println(terminal ? "\033[2K" + text : text);
    drawnLines++;
  }

  private static String row(String name, DemoStats report) {
    return String.format(
        Locale.ROOT,
        "  %-12s %9d %9d %6d %10d %9d %8.2f %8.2f",
        name,
        report.published(),
        report.delivered(),
        report.missed(),
        report.duplicated(),
        report.reordered(),
        report.latencyMillis(50),
        report.latencyMillis(99));
  }
}
