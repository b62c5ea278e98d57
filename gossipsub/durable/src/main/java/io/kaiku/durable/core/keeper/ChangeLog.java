package io.kaiku.durable.core.keeper;

import java.util.HashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.function.ToIntFunction;

/**
 * Remembers when each key last changed, so that another peer can fetch exactly what has changed
 * since its last request.
 */
final class ChangeLog<K> {
  private final Map<K, Long> changeOf = new HashMap<>();
  private final NavigableMap<Long, K> keys = new TreeMap<>();
  private long latest;

  void touch(K key) {
    remove(key);
    changeOf.put(key, ++latest);
    keys.put(latest, key);
  }

  void remove(K key) {
    Long change = changeOf.remove(key);
    if (change != null) {
      keys.remove(change);
    }
  }

  long latest() {
    return latest;
  }

  boolean hasChangesAfter(long change) {
    return keys.higherKey(change) != null;
  }

  /** Returns whether a key that passes a test has changed since a change. */
  boolean hasChangesAfter(long change, Predicate<K> test) {
    return hasChangesAfter(change) && keys.tailMap(change, false).values().stream().anyMatch(test);
  }

  /**
   * Visits the keys that have changed since a change, oldest first, until a budget is spent.
   *
   * @param visitor returns the cost of a key
   * @return the last change that was visited
   */
  long visit(long after, long budget, ToIntFunction<K> visitor) {
    long last = after;
    long spent = 0;
    for (var entry : keys.tailMap(after, false).entrySet()) {
      if (spent >= budget) {
        break;
      }
      spent += visitor.applyAsInt(entry.getValue());
      last = entry.getKey();
    }
    return last;
  }
}
