package io.kaiku.simkit;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Checks that the operations on each key of a table have a sequential order that respects real
 * time. It is the search of Wing and Gong, with Lowe's cache of visited states ("Testing for
 * Linearizability", 2017), and does not look at the versions that keepers assign.
 *
 * <p>Each write must have a value of its own, for which a condition then stands. The empty string
 * is the lack of a value.
 */
public final class LinearizabilityChecker {

  public static final String ABSENT = "";

  private static final int MAX_STATES = 2_000_000;

  private final Map<String, List<Operation>> byKey = new TreeMap<>();

  /** An operation, whose outcome is unknown until it is reported. */
  public static final class Operation {
    private final long start;
    private long end = Long.MAX_VALUE;

    /** The value that it has read, or that it requires. Null for any. */
    private @Nullable String before;

    /** Null if it writes nothing. */
    private @Nullable String after;

    private boolean isConflict;

    private Operation(long start, @Nullable String before, @Nullable String after) {
      this.start = start;
      this.before = before;
      this.after = after;
    }

    /** Reports the result of a read. */
    public void onRead(String value, long time) {
      before = value;
      end = time;
    }

    /** Reports that a write has taken effect, or that its condition was not met. */
    public void onWritten(boolean isApplied, long time) {
      isConflict = !isApplied;
      after = isApplied ? after : null;
      end = time;
    }

    /** Reports that a write has certainly had no effect, for a reason other than its condition. */
    public void onNotStored() {
      after = null;
    }

    private boolean isOpen() {
      return end == Long.MAX_VALUE;
    }

    private boolean fits(String value) {
      return before == null ? !isConflict : before.equals(value) != isConflict;
    }

    @Override
    public String toString() {
      return (isConflict ? "not " : "")
          + before
          + " -> "
          + after
          + " from "
          + start
          + " to "
          + (isOpen() ? "?" : end);
    }
  }

  private record State(BitSet done, String value) {}

  public Operation read(String key, long time) {
    return add(key, new Operation(time, null, null));
  }

  /** Begins a write, which with {@code expected} is conditional. */
  public Operation write(String key, @Nullable String expected, String value, long time) {
    return add(key, new Operation(time, expected, value));
  }

  private Operation add(String key, Operation operation) {
    byKey.computeIfAbsent(key, same -> new ArrayList<>()).add(operation);
    return operation;
  }

  /** Returns the number of operations with a known outcome. */
  public long completed() {
    return byKey.values().stream().flatMap(List::stream).filter(one -> !one.isOpen()).count();
  }

  /** Describes each key whose history is not linearizable, or is too large to decide. */
  public List<String> violations() {
    List<String> violations = new ArrayList<>();
    byKey.forEach(
        (key, all) -> {
          String problem =
              search(
                  all.stream()
                      .filter(one -> !one.isOpen() || one.after != null)
                      .sorted(Comparator.comparingLong(one -> one.start))
                      .toList());
          if (problem != null) {
            violations.add(key + ": " + problem);
          }
        });
    return violations;
  }

  private static @Nullable String search(List<Operation> history) {
    Set<State> seen = new HashSet<>();
    Deque<State> stack = new ArrayDeque<>(List.of(new State(new BitSet(), ABSENT)));
    Operation latest = null;
    Set<String> observed =
        history.stream()
            .flatMap(one -> Stream.ofNullable(one.before))
            .collect(Collectors.toCollection(HashSet::new));
    while (!stack.isEmpty() && seen.size() < MAX_STATES) {
      State state = stack.pop();
      List<Integer> candidates = new ArrayList<>();
      Operation first = null;
      for (int at = state.done.nextClearBit(0);
          at < history.size() && (first == null || history.get(at).start <= first.end);
          at = state.done.nextClearBit(at + 1)) {
        candidates.add(at);
        Operation one = history.get(at);
        first = !one.isOpen() && (first == null || one.end < first.end) ? one : first;
      }
      if (first == null) {
        return null;
      }
      latest = latest == null || first.end > latest.end ? first : latest;
      long deadline = first.end;
      candidates.removeIf(at -> history.get(at).start > deadline);
      for (int at : worthTrying(candidates, history, state.value, observed)) {
        String value = Objects.requireNonNullElse(history.get(at).after, state.value);
        var next = new State((BitSet) state.done.clone(), value);
        next.done.set(at);
        if (seen.add(next)) {
          stack.push(next);
        }
      }
    }
    return (stack.isEmpty() ? "no order explains " : "the search gave up at ") + latest;
  }

  /**
   * Returns the operations that may come next, the most promising last. One that writes nothing
   * never harms by coming at once. A write with an unknown outcome is tried only if an operation
   * needs it, and of those whose values nobody tells apart, only the first.
   */
  private static List<Integer> worthTrying(
      List<Integer> candidates, List<Operation> history, String value, Set<String> observed) {
    List<Operation> waiting =
        candidates.stream().map(history::get).filter(one -> !one.fits(value)).toList();
    Set<List<?>> kinds = new HashSet<>();
    List<Integer> next = new ArrayList<>();
    for (int at : candidates) {
      Operation one = history.get(at);
      String after = one.after;
      if (!one.fits(value)) {
        continue;
      }
      if (after == null) {
        return List.of(at);
      } else if (!one.isOpen()
          || (waiting.stream().anyMatch(other -> other.fits(after))
              && kinds.add(
                  List.of(
                      one.before == null,
                      observed.contains(after) ? List.of(after) : List.of())))) {
        next.add(at);
      }
    }
    next.sort(Comparator.comparingLong(at -> -history.get(at).end));
    return next;
  }
}
