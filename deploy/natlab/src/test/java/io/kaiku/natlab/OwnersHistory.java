package io.kaiku.natlab;

import io.kaiku.harness.HistoryFile;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Checks the entries of each {@link OwnersService} in the order in which they were written. */
final class OwnersHistory {
  /** The timers that were acknowledged, and have not fired. */
  final Set<String> waiting = new HashSet<>();

  /** The keys that have answered since this set was cleared. */
  final Set<String> answered = new HashSet<>();

  /** The processes that were frozen, and may thus have acted once after their term. */
  final Set<String> frozen = new HashSet<>();

  private final HistoryFile.Reader reader;
  private final Map<String, Long> tokens = new HashMap<>();
  private final Map<String, Long> numbers = new HashMap<>();
  private final Set<String> seen = new HashSet<>();
  private final Map<String, Integer> counts = new HashMap<>();

  OwnersHistory(Path file) {
    reader = new HistoryFile.Reader(file);
  }

  /** Reads the new entries, and throws at a violation. */
  OwnersHistory update() {
    reader.readNew(this::check);
    return this;
  }

  /**
   * Returns the number of entries of a kind, or of the kind {@code repeated} for repeated timers.
   */
  int count(String kind) {
    return counts.getOrDefault(kind, 0);
  }

  private void check(String entry) {
    List<String> words = List.of(entry.split(" "));
    String subject = words.get(2);
    long first = Long.parseLong(words.get(3));
    long second = Long.parseLong(words.get(4));
    counts.merge(words.getFirst(), 1, Integer::sum);
    switch (words.getFirst()) {
      case "worked" -> {
        Lab.require(second == 0 || seen.add("call " + second), "a call has run twice: " + entry);
        if (tokens.merge(subject, first, Math::max) > first) {
          Lab.require(
              frozen.contains(words.get(1)) && seen.add(words.get(1) + " late " + subject),
              "an owner has worked after its successor: " + entry);
        } else {
          Lab.require(
              numbers.merge(subject, second, Math::max) == second,
              "calls are out of order: " + entry);
        }
      }
      case "counted" ->
          Lab.require(seen.add(subject + " at " + first), "a write was lost: " + entry);
      case "answered" -> answered.add(subject);
      case "refused" ->
          throw new IllegalStateException("a call has not waited for its owner: " + entry);
      case "scheduled" -> {
        if (!seen.contains(subject)) {
          waiting.add(subject);
        }
      }
      case "fired" -> {
        Lab.require(second >= 0, "a timer was early: " + entry);
        seen.add(subject);
        waiting.remove(subject);
        if (!seen.add(subject + " due " + first)) {
          counts.merge("repeated", 1, Integer::sum);
        }
      }
      default -> Lab.require(words.getFirst().equals("unknown"), "unknown entry " + entry);
    }
  }
}
