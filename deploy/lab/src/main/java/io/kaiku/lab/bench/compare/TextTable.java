package io.kaiku.lab.bench.compare;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** A table with aligned columns: two of text, some of numbers, and then more of text. */
public final class TextTable {
  private static final int FIRST_NUMBER = 2;

  private final int numberColumns;
  private final List<List<String>> rows = new ArrayList<>();

  public TextTable(int numberColumns) {
    this.numberColumns = numberColumns;
  }

  /** Adds a row. The first one is the header, and all have the same number of cells. */
  public void add(String title, String unit, List<String> numbers, List<String> remarks) {
    rows.add(Stream.of(List.of(title, unit), numbers, remarks).flatMap(List::stream).toList());
  }

  List<String> lines() {
    return rows.stream().map(row -> join(row, "  ").stripTrailing()).toList();
  }

  public String markdown() {
    var all = new ArrayList<>(rows);
    all.add(
        1,
        columns()
            .mapToObj(column -> "-".repeat(width(column) - 1) + (isNumber(column) ? ":" : "-"))
            .toList());
    return all.stream()
        .map(row -> "| " + join(row, " | ") + " |")
        .collect(Collectors.joining("\n"));
  }

  private String join(List<String> row, String separator) {
    return columns()
        .mapToObj(column -> pad(row.get(column), column))
        .collect(Collectors.joining(separator));
  }

  private String pad(String cell, int column) {
    String padding = " ".repeat(width(column) - cell.length());
    return isNumber(column) ? padding + cell : cell + padding;
  }

  private IntStream columns() {
    return IntStream.range(0, rows.getFirst().size());
  }

  private int width(int column) {
    return rows.stream().mapToInt(row -> row.get(column).length()).max().orElseThrow();
  }

  private boolean isNumber(int column) {
    return column >= FIRST_NUMBER && column < FIRST_NUMBER + numberColumns;
  }
}
