package io.kaiku.simkit;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Judges the history of a durable topic with one named subscription. It is for simulations and for
 * the logs of real processes. Calls must be in the order of time. Thread-safe.
 */
public final class DurableHistoryChecker {
  private final Map<Event, Fate> fates = new HashMap<>();
  private final Map<Key, Long> latest = new HashMap<>();
  private final Map<Integer, Owner> owners = new HashMap<>();
  private long invented;
  private long reordered;
  private long fenced;

  /** An event, by its publishing process and its place among the events of that process. */
  public record Event(String publisher, long number) {}

  private record Key(String publisher, String key) {}

  private record Owner(String member, long token) {}

  private static final class Fate {
    boolean acknowledged;
    boolean refused;
    int completions;
  }

  /**
   * The faults of a history.
   *
   * @param lost the acknowledged events that were neither handled nor stored as dead letters
   * @param repeated the completions beyond the first for each event
   * @param reordered the events that were first completed after a later one of their publisher and
   *     key
   * @param invented the completions of events that were never published, or were reported as not
   *     stored
   * @param fenced the handler calls that began with a token that another member's had reached
   */
  public record Verdict(
      long acknowledged, long lost, long repeated, long reordered, long invented, long fenced) {

    /** Returns whether every acknowledged event was completed, in the order of its key. */
    public boolean isAtLeastOnce() {
      return lost + reordered + invented == 0;
    }

    /** Returns whether, in addition, no event was completed twice and no leases overlapped. */
    public boolean isExactlyOnce() {
      return isAtLeastOnce() && repeated + fenced == 0;
    }
  }

  /** Records an event before it is published. */
  public synchronized void published(Event event) {
    fates.put(event, new Fate());
  }

  /** Records that the publisher was notified that an event is stored. */
  public synchronized void acknowledged(Event event) {
    Objects.requireNonNull(fates.get(event)).acknowledged = true;
  }

  /** Records that the publisher was notified that an event is certainly not stored. */
  public synchronized void refused(Event event) {
    Objects.requireNonNull(fates.get(event)).refused = true;
  }

  /** Records the start of a handler call. */
  public synchronized void started(String member, int bucket, long token) {
    Owner previous = owners.get(bucket);
    if (previous != null
        && (token < previous.token
            || (token == previous.token && !member.equals(previous.member)))) {
      fenced++;
    } else {
      owners.put(bucket, new Owner(member, token));
    }
  }

  /** Records that an event was handled, or stored as a dead letter. An empty key has no order. */
  public synchronized void completed(Event event, String key) {
    Fate fate = fates.get(event);
    if (fate == null) {
      invented++;
    } else if (++fate.completions == 1
        && !key.isEmpty()
        && latest.merge(new Key(event.publisher, key), event.number, Math::max) > event.number) {
      reordered++;
    }
  }

  /** Returns the faults so far. */
  public synchronized Verdict verdict() {
    return new Verdict(
        count(fate -> fate.acknowledged),
        count(fate -> fate.acknowledged && fate.completions == 0),
        fates.values().stream().mapToLong(fate -> Math.max(0, fate.completions - 1)).sum(),
        reordered,
        invented + count(fate -> fate.refused && fate.completions > 0),
        fenced);
  }

  /**
   * Returns the faults of a replay from the beginning. It must have each event that was
   * acknowledged or completed, once and in its publisher's order.
   */
  public synchronized Verdict verdictOf(List<Event> replay) {
    Set<Event> distinct = new HashSet<>(replay);
    Map<String, Long> last = new HashMap<>();
    long late = 0;
    for (Event event : replay) {
      late += last.merge(event.publisher, event.number, Math::max) > event.number ? 1 : 0;
    }
    long lost =
        fates.entrySet().stream()
            .filter(
                entry ->
                    (entry.getValue().acknowledged || entry.getValue().completions > 0)
                        && !distinct.contains(entry.getKey()))
            .count();
    long unknown =
        distinct.stream().map(fates::get).filter(fate -> fate == null || fate.refused).count();
    return new Verdict(
        count(fate -> fate.acknowledged),
        lost,
        (long) replay.size() - distinct.size(),
        late,
        unknown,
        0);
  }

  private long count(Predicate<Fate> condition) {
    return fates.values().stream().filter(condition).count();
  }
}
