package io.kaiku.kernel.access;

import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * Exact names and wildcard patterns, in which {@code *} stands for any run of characters. It is not
 * changed after parsing.
 */
final class NameSet {
  final Set<String> exact = new LinkedHashSet<>();

  /** Each pattern as the two or more texts around its wildcards. */
  private final List<List<String>> patterns = new ArrayList<>();

  static NameSet of(PolicyLine.Word word) {
    var names = new NameSet();
    names.add(word);
    return names;
  }

  void add(PolicyLine.Word word) {
    if (word.isQuoted() || !word.text().contains("*")) {
      exact.add(word.text());
    } else {
      patterns.add(List.of(word.text().split("\\*", -1)));
    }
  }

  void addAll(NameSet other) {
    exact.addAll(other.exact);
    patterns.addAll(other.patterns);
  }

  int size() {
    return exact.size() + patterns.size();
  }

  boolean isEmpty() {
    return exact.isEmpty() && patterns.isEmpty();
  }

  boolean contains(String name) {
    if (exact.contains(name)) {
      return true;
    }
    for (List<String> pattern : patterns) {
      if (matches(pattern, name)) {
        return true;
      }
    }
    return false;
  }

  /** Returns whether some name is in both sets. */
  boolean overlaps(NameSet other) {
    return exact.stream().anyMatch(other::contains)
        || (!patterns.isEmpty() && other.exact.stream().anyMatch(this::contains))
        || patternsOverlap(other);
  }

  /** Returns whether it contains every name. */
  boolean isUniversal() {
    return patterns.stream().anyMatch(pattern -> pattern.stream().allMatch(String::isEmpty));
  }

  /**
   * Returns whether some name matches a pattern of each set. Between their first and last wildcards
   * such a name can contain anything, so only the ends of the patterns must agree.
   */
  boolean patternsOverlap(NameSet other) {
    for (List<String> one : patterns) {
      for (List<String> two : other.patterns) {
        if ((one.getFirst().startsWith(two.getFirst()) || two.getFirst().startsWith(one.getFirst()))
            && (one.getLast().endsWith(two.getLast()) || two.getLast().endsWith(one.getLast()))) {
          return true;
        }
      }
    }
    return false;
  }

  /**
   * Matches each literal between two wildcards at its earliest occurrence, so it never backtracks.
   */
  private static boolean matches(List<String> pattern, String name) {
    if (!name.startsWith(pattern.getFirst())) {
      return false;
    }
    int from = pattern.getFirst().length();
    for (int i = 1; i < pattern.size() - 1; i++) {
      int at = name.indexOf(pattern.get(i), from);
      if (at < 0) {
        return false;
      }
      from = at + pattern.get(i).length();
    }
    return name.length() - from >= pattern.getLast().length() && name.endsWith(pattern.getLast());
  }
}
