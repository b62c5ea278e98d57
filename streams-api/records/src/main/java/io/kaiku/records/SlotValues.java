package io.kaiku.records;

import io.kaiku.kernel.bytes.Bytes;
import java.util.Collection;
import java.util.OptionalLong;
import java.util.SortedSet;
import java.util.TreeSet;

/** The encodings of counters and sets. Both are text, so that scripts can read and write them. */
final class SlotValues {
  private SlotValues() {}

  /** Returns a decimal number, 0 for an empty value, or nothing for any other value. */
  static OptionalLong number(Bytes value) {
    try {
      return OptionalLong.of(value.isEmpty() ? 0 : Long.parseLong(value.utf8().strip()));
    } catch (NumberFormatException e) {
      return OptionalLong.empty();
    }
  }

  static Bytes ofNumber(long number) {
    return Bytes.utf8(Long.toString(number));
  }

  /** Returns the lines that are not empty. */
  static SortedSet<String> elements(Bytes value) {
    return new TreeSet<>(value.utf8().lines().filter(line -> !line.isEmpty()).toList());
  }

  static Bytes ofElements(Collection<String> elements) {
    return Bytes.utf8(String.join("\n", elements));
  }
}
