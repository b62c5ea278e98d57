package io.kaiku.lab.faults;

import io.kaiku.lab.faults.HistoryEntry.Kind;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.ToLongFunction;

/**
 * Checks what {@link Owners} do across all rounds: the succession of terms, the order of calls, the
 * counts in the table, and the times of timers. {@link History} finds lost and repeated items.
 */
public final class OwnersHistory {
  /** The participants that were frozen, and may thus have acted once after each of their terms. */
  public final Set<String> frozen = new HashSet<>();

  /** The highest token of each entity, and under an empty key that of the leader. */
  private final Map<String, Long> tokens = new HashMap<>();

  private final Map<String, Long> lastCalls = new HashMap<>();
  private final Map<String, BitSet> counts = new TreeMap<>();
  private final List<HistoryEntry> late = new ArrayList<>();
  private final List<String> violations = new ArrayList<>();
  private final Set<String> excused = new HashSet<>();

  /** Adds the next entry. */
  public void record(HistoryEntry entry) {
    if (entry.kind() != Kind.HANDLED) {
      return;
    }
    LabEvent event = entry.event();
    switch (entry.traffic()) {
      case LEADER, ENTITY -> {
        long place = ((long) event.round() << 32) | event.number();
        if (tokens.merge(event.target(), entry.value(), Math::max) > entry.value()) {
          late.add(entry);
        } else {
          require(
              lastCalls.merge(event.sender(), place, Math::max) == place,
              "calls are out of order",
              entry);
        }
      }
      case TABLE -> {
        BitSet written = counts.computeIfAbsent(event.target(), key -> new BitSet());
        require(!written.get((int) entry.value()), "a write was lost", entry);
        written.set((int) entry.value());
      }
      case TIMER -> require(entry.value() >= 0, "a timer was early", entry);
      default -> {}
    }
  }

  /** Returns the violations since the previous call. */
  public List<String> takeViolations() {
    for (HistoryEntry entry : late) {
      String term = entry.participant() + " " + entry.event().target() + " " + entry.value();
      require(
          frozen.contains(entry.participant()) && excused.add(term),
          "an owner has worked after its successor",
          entry);
    }
    List<String> found = List.copyOf(violations);
    late.clear();
    violations.clear();
    return found;
  }

  /** Returns the keys whose count in a copy of the table is below that of a stored write. */
  public List<String> staleRows(ToLongFunction<String> countInCopy) {
    return counts.entrySet().stream()
        .filter(row -> countInCopy.applyAsLong(row.getKey()) < row.getValue().length() - 1)
        .map(Map.Entry::getKey)
        .toList();
  }

  private void require(boolean condition, String violation, HistoryEntry entry) {
    if (!condition) {
      violations.add(violation + ": " + entry);
    }
  }
}
