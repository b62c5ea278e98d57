package io.kaiku.app.durable;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Rows that are printed as aligned columns, or as one JSON object each. */
final class TextColumns {
  private static final List<String> UNITS = List.of("B", "KiB", "MiB", "GiB", "TiB");
  private static final List<Map.Entry<String, Integer>> TIME_UNITS =
      List.of(
          Map.entry("d", 86_400_000),
          Map.entry("h", 3_600_000),
          Map.entry("m", 60_000),
          Map.entry("s", 1_000));

  private final List<List<String>> rows = new ArrayList<>();
  private final List<JsonFields> objects = new ArrayList<>();

  TextColumns(String... headings) {
    rows.add(List.of(headings));
  }

  /** Adds a row. Its cells may be remote text. */
  void add(JsonFields object, Object... cells) {
    objects.add(object);
    rows.add(Stream.of(cells).map(cell -> Output.escapeLine(cell.toString())).toList());
  }

  /** Prints the rows, or as text a sentence if there are none. */
  void print(Output output, String ifEmpty) {
    if (output.isJson()) {
      objects.forEach(object -> output.event(object, () -> ""));
    } else {
      output.event(JsonFields.document(), () -> objects.isEmpty() ? ifEmpty : text());
    }
  }

  private String text() {
    int[] widths = new int[rows.getFirst().size()];
    for (List<String> row : rows) {
      Arrays.setAll(widths, column -> Math.max(widths[column], row.get(column).length()));
    }
    String format =
        Arrays.stream(widths)
            .mapToObj(width -> "%-" + width + "s")
            .collect(Collectors.joining("  "));
    return rows.stream()
        .map(row -> String.format(Locale.ROOT, format, row.toArray()).stripTrailing())
        .collect(Collectors.joining(System.lineSeparator()));
  }

  /** Formats a size for a cell. */
  static String size(long bytes) {
    int unit = Math.min(UNITS.size() - 1, (63 - Long.numberOfLeadingZeros(bytes | 1)) / 10);
    return String.format(
        Locale.ROOT,
        unit == 0 ? "%.0f %s" : "%.1f %s",
        (double) bytes / (1L << (10 * unit)),
        UNITS.get(unit));
  }

  /** Formats a duration in its largest whole unit, in a form that options accept. */
  static String duration(long ms) {
    return TIME_UNITS.stream()
        .filter(unit -> ms >= unit.getValue() && ms % unit.getValue() == 0)
        .findFirst()
        .map(unit -> (ms / unit.getValue()) + unit.getKey())
        .orElse(ms + "ms");
  }

  /** Formats a time for a cell, in a form that {@code --from} accepts. */
  static String time(Optional<Instant> time) {
    return time.map(instant -> instant.truncatedTo(ChronoUnit.SECONDS).toString()).orElse("-");
  }
}
