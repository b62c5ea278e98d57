package io.kaiku.simkit;

import java.util.HashMap;
import java.util.Map;

/**
 * Judges what the members of a queue group have handled together. It is for simulations and for the
 * logs of real processes. Thread-safe.
 */
public final class QueueGroupHistoryChecker {
  /** How often each published event has been handled, by publisher and number. */
  private final Map<Event, Integer> counts = new HashMap<>();

  private final Map<Key, Long> latest = new HashMap<>();
  private long reordered;
  private long invented;

  private record Event(String publisher, long number) {}

  private record Key(String publisher, String key) {}

  /**
   * The faults of a history.
   *
   * @param repeated the handler calls beyond the first for each event
   * @param reordered the events that were first handled after a later one of their publisher and
   *     key
   * @param invented the handler calls for events that were never published
   */
  public record Verdict(
      long published, long unhandled, long repeated, long reordered, long invented) {
    /** Returns whether every event was handled, and the order of each key was kept. */
    public boolean isAtLeastOnce() {
      return unhandled + reordered + invented == 0;
    }

    /** Returns whether, in addition, no event was handled twice. */
    public boolean isExactlyOnce() {
      return isAtLeastOnce() && repeated == 0;
    }
  }

  /** Records an event before it is published. */
  public synchronized void published(String publisher, long number) {
    counts.put(new Event(publisher, number), 0);
  }

  /**
   * Records that a member has handled an event. The calls must be in the order of time. An empty
   * key has no order.
   */
  public synchronized void handled(String publisher, long number, String key) {
    Integer count =
        counts.computeIfPresent(new Event(publisher, number), (same, before) -> before + 1);
    if (count == null) {
      invented++;
    } else if (count == 1
        && !key.isEmpty()
        && latest.merge(new Key(publisher, key), number, Math::max) > number) {
      reordered++;
    }
  }

  /** Returns the faults so far. */
  public synchronized Verdict verdict() {
    return new Verdict(
        counts.size(),
        counts.values().stream().filter(count -> count == 0).count(),
        counts.values().stream().mapToLong(count -> Math.max(0, count - 1)).sum(),
        reordered,
        invented);
  }
}
