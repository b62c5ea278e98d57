package io.kaiku.simkit;

import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Judges the history of a durable topic with one named subscription. It is for simulations and for
 * the logs of real processes. Calls must be in the order of time. It needs a few bits for each
 * event, and about 20 bytes once it {@linkplain #requireTopicOrder checks the order of the topic}.
 * Thread-safe.
 */
public final class DurableHistoryChecker {
  private final Map<String, Fates> publishers = new HashMap<>();
  private final Map<Integer, Owner> owners = new HashMap<>();
  private final ObservedOrder order = new ObservedOrder();
  private final Map<String, ObservedOrder.Sequence> keys = new HashMap<>();
  private boolean isOrdered;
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
   *     key. In an ordered topic, an event of any publisher is later if it has a higher offset, or
   *     was published after their acknowledgement.
   * @param invented the completions of events that were never published, or were reported as not
   *     stored
   * @param fenced the handler calls that began with a token that another member's had reached
   * @param duplicated the events beyond the first of their ID that were completed or acknowledged
   *     as new, and those that were completed although they were acknowledged as duplicates
   * @param misplaced the receipts and reads that gave an event a second place, or a place a second
   *     event
   */
  public record Verdict(
      long acknowledged,
      long lost,
      long repeated,
      long reordered,
      long invented,
      long fenced,
      long duplicated,
      long misplaced) {

    /** Creates the verdict on a topic without offsets and IDs. */
    public Verdict(
        long acknowledged, long lost, long repeated, long reordered, long invented, long fenced) {
      this(acknowledged, lost, repeated, reordered, invented, fenced, 0, 0);
    }

    /** Returns whether every acknowledged event was completed, in the order of its key. */
    public boolean isAtLeastOnce() {
      return lost + reordered + invented + duplicated + misplaced == 0;
    }

    /** Returns whether, in addition, no event was completed twice and no leases overlapped. */
    public boolean isExactlyOnce() {
      return isAtLeastOnce() && repeated + fenced == 0;
    }
  }

  /**
   * Requires each event that is published from now on to follow all that were acknowledged before
   * it, regardless of their publisher.
   */
  public synchronized void requireTopicOrder() {
    isOrdered = true;
    publishers.forEach(
        (name, fates) ->
            fates.acknowledged.stream()
                .forEach(number -> order.onAcknowledged(new Event(name, number))));
  }

  /** Records an event before it is published. If that is repeated, the first time counts. */
  public synchronized void published(Event event) {
    publishers
        .computeIfAbsent(event.publisher, name -> new Fates())
        .published
        .set(Math.toIntExact(event.number));
    if (isOrdered) {
      order.onPublished(event);
    }
  }

  /**
   * Records an event before it is published with an ID that is within its deduplication window. Any
   * one event of that ID then stands for all.
   *
   * @param first the first event that was published with the ID
   */
  public synchronized void published(Event event, Event first) {
    Objects.requireNonNull(fatesOf(first));
    published(event);
    order.onSameId(event, first);
  }

  /** Records that the publisher was notified that an event is stored. */
  public synchronized void acknowledged(Event event) {
    Objects.requireNonNull(fatesOf(event)).acknowledged.set((int) event.number);
    if (isOrdered) {
      order.onAcknowledged(event);
    }
  }

  /** Records an acknowledgement with its receipt. The offset is 0 if the event has none. */
  public synchronized void acknowledged(Event event, long offset, boolean isDuplicate) {
    acknowledged(event);
    order.onReceipt(event, offset, isDuplicate);
  }

  /**
   * Records where any reader has found an event. It must precede the event's completion.
   *
   * @param stream names the events among which an offset is unique
   * @param offset 0 if the event has none
   */
  public synchronized void read(Event event, String stream, long offset) {
    if (fatesOf(event) != null) {
      order.onRead(event, stream, offset);
    }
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
      if (!key.isEmpty()) {
        boolean isLate =
            isOrdered && keys.computeIfAbsent(key, same -> order.new Sequence()).addIsLate(event);
        reordered +=
            fates.latest.merge(key, event.number, Math::max) > event.number || isLate ? 1 : 0;
      }
    }
  }

  /** Returns the faults so far. */
  public synchronized Verdict verdict() {
    Predicate<Event> isCompleted = isIn(fates -> fates.completed);
    return new Verdict(
        count(fates -> fates.acknowledged),
        count(fates -> combine(fates.acknowledged, BitSet::andNot, fates.completed))
            - order.replaced(isIn(fates -> fates.acknowledged), isCompleted),
        repeated,
        reordered,
        invented + count(fates -> combine(fates.refused, BitSet::and, fates.completed)),
        fenced,
        order.duplicated(isCompleted),
        order.misplaced());
  }

  /**
   * Returns the faults of a replay from the beginning. It must have each event that was
   * acknowledged or completed, once and in order.
   */
  public synchronized Verdict verdictOf(Iterable<Event> replay) {
    Map<Fates, BitSet> replayed = new HashMap<>();
    publishers.values().forEach(fates -> replayed.put(fates, new BitSet()));
    ObservedOrder.Sequence sequence = order.new Sequence();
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
        boolean isLate = isOrdered && !seen.get(number) && sequence.addIsLate(event);
        late += isLate || seen.length() - 1 > number ? 1 : 0;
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
    Predicate<Event> isReplayed = isIn(fates -> Objects.requireNonNull(replayed.get(fates)));
    Predicate<Event> isReplaceable =
        isIn(fates -> fates.acknowledged).and(isIn(fates -> fates.completed).negate());
    return new Verdict(
        count(fates -> fates.acknowledged),
        lost - order.replaced(isReplaceable, isReplayed),
        twice,
        late,
        unknown,
        0,
        order.duplicated(isReplayed),
        order.misplaced());
  }

  private Predicate<Event> isIn(Function<Fates, BitSet> events) {
    return event -> events.apply(Objects.requireNonNull(fatesOf(event))).get((int) event.number);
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
