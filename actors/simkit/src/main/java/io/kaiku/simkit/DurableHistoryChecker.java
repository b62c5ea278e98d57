package io.kaiku.simkit;

import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.BiConsumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Judges the history of a durable topic with one named subscription. It is for simulations and for
 * the logs of real processes. Calls must be in the order of time. It needs a few bits for each
 * event. Thread-safe.
 */
public final class DurableHistoryChecker {
  private final Map<String, Fates> publishers = new HashMap<>();
  private final Map<Integer, Owner> owners = new HashMap<>();
  private long invented;
  private long repeated;
  private long reordered;
  private long fenced;

  /** An event, by its publishing process and its place among the events of that process. */
  public record Event(String publisher, long number) {}

  private record Owner(String member, long token) {}

  /** What has happened to the events of one publisher, by their numbers. */
  private static final class Fates {
    final BitSet published = new BitSet();
    final BitSet acknowledged = new BitSet();
    final BitSet refused = new BitSet();
    final BitSet completed = new BitSet();

    /** The highest completed event of each key. */
    final Map<String, Long> latest = new HashMap<>();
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
    publishers
        .computeIfAbsent(event.publisher, name -> new Fates())
        .published
        .set(Math.toIntExact(event.number));
  }

  /** Records that the publisher was notified that an event is stored. */
  public synchronized void acknowledged(Event event) {
    Objects.requireNonNull(fatesOf(event)).acknowledged.set((int) event.number);
  }

  /** Records that the publisher was notified that an event is certainly not stored. */
  public synchronized void refused(Event event) {
    Objects.requireNonNull(fatesOf(event)).refused.set((int) event.number);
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
    Fates fates = fatesOf(event);
    if (fates == null) {
      invented++;
    } else if (fates.completed.get((int) event.number)) {
      repeated++;
    } else {
      fates.completed.set((int) event.number);
      if (!key.isEmpty() && fates.latest.merge(key, event.number, Math::max) > event.number) {
        reordered++;
      }
    }
  }

  /** Returns the faults so far. */
  public synchronized Verdict verdict() {
    return new Verdict(
        count(fates -> fates.acknowledged),
        count(fates -> combine(fates.acknowledged, BitSet::andNot, fates.completed)),
        repeated,
        reordered,
        invented + count(fates -> combine(fates.refused, BitSet::and, fates.completed)),
        fenced);
  }

  /**
   * Returns the faults of a replay from the beginning. It must have each event that was
   * acknowledged or completed, once and in its publisher's order.
   */
  public synchronized Verdict verdictOf(Iterable<Event> replay) {
    Map<Fates, BitSet> replayed = new HashMap<>();
    publishers.values().forEach(fates -> replayed.put(fates, new BitSet()));
    long twice = 0;
    long late = 0;
    long unknown = 0;
    for (Event event : replay) {
      Fates fates = fatesOf(event);
      int number = (int) event.number;
      if (fates == null || fates.refused.get(number)) {
        unknown++;
      } else {
        BitSet seen = Objects.requireNonNull(replayed.get(fates));
        twice += seen.get(number) ? 1 : 0;
        late += seen.length() - 1 > number ? 1 : 0;
        seen.set(number);
      }
    }
    long lost =
        count(
            fates ->
                combine(
                    combine(fates.acknowledged, BitSet::or, fates.completed),
                    BitSet::andNot,
                    Objects.requireNonNull(replayed.get(fates))));
    return new Verdict(count(fates -> fates.acknowledged), lost, twice, late, unknown, 0);
  }

  /** Returns the fates of an event's publisher, or null if the event was never published. */
  private @Nullable Fates fatesOf(Event event) {
    Fates fates = publishers.get(event.publisher);
    return fates != null
            && event.number >= 0
            && event.number < fates.published.length()
            && fates.published.get((int) event.number)
        ? fates
        : null;
  }

  private long count(Function<Fates, BitSet> events) {
    return publishers.values().stream().map(events).mapToLong(BitSet::cardinality).sum();
  }

  private static BitSet combine(BitSet left, BiConsumer<BitSet, BitSet> operation, BitSet right) {
    var result = (BitSet) left.clone();
    operation.accept(result, right);
    return result;
  }
}
