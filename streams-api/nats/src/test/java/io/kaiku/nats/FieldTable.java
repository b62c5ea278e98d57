package io.kaiku.nats;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** One row of the reference's table of fields. */
public record FieldTable(List<String> honoured, List<String> advisory, List<String> refused) {
  /** Returns the rows by their first cell. */
  public static Map<String, FieldTable> read() throws IOException {
    String page = Files.readString(Path.of("../../deploy/docs/reference/nats.md"));
    return page.substring(page.indexOf("### Fields"), page.indexOf("### Headers"))
        .lines()
        .filter(line -> line.startsWith("| ") && line.contains("`"))
        .map(line -> line.split("\\|", -1))
        .collect(
            Collectors.toMap(
                cells -> cells[1].strip(),
                cells ->
                    new FieldTable(fieldsIn(cells[2]), fieldsIn(cells[3]), fieldsIn(cells[4]))));
  }

  private static List<String> fieldsIn(String cell) {
    return Pattern.compile("`(\\w+)`")
        .matcher(cell)
        .results()
        .map(match -> match.group(1))
        .toList();
  }
}
