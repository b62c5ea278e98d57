package io.kaiku.json;

import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Records the property names of the objects that a parser is in, and refuses a repeated name,
 * because one of its values would be lost. The size of the input bounds it. Not thread-safe.
 */
public final class ObjectNames {
  private static final int MAX_NAME_CHARS = 100;

  /** The most names that are compared in pairs instead of through a set. */
  private static final int MAX_PAIRWISE = 24;

  private final Set<String> typeProperties;
  private String[] names = new String[12];
  private int[] starts = new int[4];
  private int size;
  private int depth;
  private int closedEnd;

  /**
   * Creates the record of one parser.
   *
   * @param typeProperties the names that may be repeated, because Jackson writes the name of a
   *     subtype even if the class has a property of that name
   */
  public ObjectNames(Set<String> typeProperties) {
    this.typeProperties = typeProperties;
  }

  public void onStart() {
    if (depth == starts.length) {
      starts = Arrays.copyOf(starts, 2 * depth);
    }
    starts[depth++] = size;
  }

  public void onName(String name) {
    if (size == names.length) {
      names = Arrays.copyOf(names, 2 * size);
    }
    names[size++] = name;
  }

  public void onEnd() {
    closedEnd = size;
    size = depth == 0 ? 0 : starts[--depth];
    Set<String> seen = closedEnd - size > MAX_PAIRWISE ? new HashSet<>() : null;
    for (int i = size; i < closedEnd; i++) {
      if ((seen == null ? occursBefore(i) : !seen.add(names[i]))
          && !typeProperties.contains(names[i])) {
        throw new ChangedValueException(
            "the property " + JsonErrors.shorten(names[i], MAX_NAME_CHARS) + " occurs twice");
      }
    }
  }

  /** Returns whether the object that has just ended has these names in this order at its end. */
  boolean closedEndsWith(String[] expected) {
    int first = closedEnd - expected.length;
    return first >= size && Arrays.equals(names, first, closedEnd, expected, 0, expected.length);
  }

  /** Returns the names of the object that has just ended. The next name invalidates the list. */
  List<String> closed() {
    return Arrays.asList(names).subList(size, closedEnd);
  }

  private boolean occursBefore(int index) {
    String name = names[index];
    for (int i = size; i < index; i++) {
      if (names[i].hashCode() == name.hashCode() && names[i].equals(name)) {
        return true;
      }
    }
    return false;
  }
}
