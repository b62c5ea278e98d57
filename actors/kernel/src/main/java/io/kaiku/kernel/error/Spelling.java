package io.kaiku.kernel.error;

import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.Optional;

/** Suggests corrections for misspelled names. */
public final class Spelling {
  private static final int MAX_DISTANCE = 2;

  private Spelling() {}

  /** Returns the known name that is closest to the given one, if it is at most two edits away. */
  public static Optional<String> closestMatch(String given, Collection<String> known) {
    return known.stream()
        .min(Comparator.comparingInt(candidate -> distance(given, candidate)))
        .filter(nearest -> distance(given, nearest) <= MAX_DISTANCE);
  }

  /** Returns the Levenshtein distance between two strings. */
  private static int distance(String a, String b) {
    int[] row = new int[b.length() + 1];
    Arrays.setAll(row, i -> i);
    for (int i = 1; i <= a.length(); i++) {
      int diagonal = row[0];
      row[0] = i;
      for (int j = 1; j <= b.length(); j++) {
        int replaced = diagonal + (a.charAt(i - 1) == b.charAt(j - 1) ? 0 : 1);
        diagonal = row[j];
        row[j] = Math.min(replaced, 1 + Math.min(row[j], row[j - 1]));
      }
    }
    return row[b.length()];
  }
}
