package io.kaiku.simkit;

import java.util.ArrayDeque;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The pending events of a simulation, ordered by time and then by insertion. Owns the virtual
 * clock.
 */
final class EventQueue<V> {
  private final TreeMap<Long, ArrayDeque<V>> byMs = new TreeMap<>();
  private long nowMs;

  /** Adds an event. A time in the past is treated as the current time. */
  void add(long atMs, V value) {
    byMs.computeIfAbsent(Math.max(atMs, nowMs), unused -> new ArrayDeque<>()).add(value);
  }

  /**
   * Removes the next event and advances the clock to its time. If no event is due by {@code
   * untilMs}, advances the clock to {@code untilMs} and returns null.
   */
  @Nullable V pollUntil(long untilMs) {
    Map.Entry<Long, ArrayDeque<V>> first = byMs.firstEntry();
    if (first == null || first.getKey() > untilMs) {
      nowMs = untilMs;
      return null;
    }
    nowMs = first.getKey();
    V value = first.getValue().remove();
    if (first.getValue().isEmpty()) {
      byMs.remove(nowMs);
    }
    return value;
  }

  long nowMs() {
    return nowMs;
  }
}
