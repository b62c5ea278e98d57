package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.FailureState;
import io.kaiku.durable.core.rpc.Hold;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.gossipsub.core.rpc.StreamId;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.ToLongFunction;

/**
 * Finds the oldest open dead letter of each subscription, and the oldest event of such a letter,
 * which its retry would read. It reads each new letter once, in limited steps, and reads all of
 * them again after some were resolved. The letters of a postbox cannot be retried, and so are never
 * open.
 */
final class OpenLetters {
  private static final int STEP_BYTES = 1 << 20;

  /** What a record counts as at least, because each letter takes a lookup in the store. */
  private static final int MIN_RECORD_BYTES = 1 << 10;

  private static final List<Hold> UNKNOWN =
      List.of(new Hold(Hold.Kind.DEAD_LETTERS, "", Hold.UNKNOWN_MS));

  private final KeeperContext context;
  private final StreamIndex streams;
  private final SubscriptionTable subscriptions;

  /** The last letter of each stream that this pass has read. */
  private final Map<StreamId, Long> scanned = new HashMap<>();

  private final Map<String, Oldest> oldest = new TreeMap<>();

  /** The subscriptions and their resolved letters when this pass began. */
  private Map<String, List<FailureState.Resolved>> resolved = new HashMap<>();

  private boolean isComplete;
  private long count;

  /**
   * The time of a subscription's oldest letter, the oldest event of its letters, and their number.
   */
  private record Oldest(long letterMs, long eventMs, EventRef event, long count) {
    Oldest min(Oldest other) {
      Oldest first = eventMs <= other.eventMs ? this : other;
      return new Oldest(
          Math.min(letterMs, other.letterMs), first.eventMs, first.event, count + other.count);
    }
  }

  OpenLetters(KeeperContext context, StreamIndex streams, SubscriptionTable subscriptions) {
    this.context = context;
    this.streams = streams;
    this.subscriptions = subscriptions;
  }

  /** Returns their number at the end of the last pass. */
  long count() {
    return count;
  }

  /** Returns the holds on the topic's events. */
  List<Hold> holdsOnEvents() {
    return holds(Oldest::eventMs);
  }

  /** Returns the holds on the topic of its dead letters. */
  List<Hold> holdsOnLetters() {
    return holds(Oldest::letterMs);
  }

  private List<Hold> holds(ToLongFunction<Oldest> time) {
    return !isComplete
        ? UNKNOWN
        : oldest.entrySet().stream()
            .map(
                one ->
                    new Hold(
                        Hold.Kind.DEAD_LETTERS, one.getKey(), time.applyAsLong(one.getValue())))
            .toList();
  }

  /** Reads the next letters. */
  void scan() {
    StreamIndex dead =
        context.isPostbox || DeadLetterRecord.isDeadLetters(context.topic)
            ? null
            : streams.sibling();
    if (dead == null || dead.all().isEmpty()) {
      oldest.clear();
      isComplete = true;
      count = 0;
      return;
    }
    // A pass is finished first, so that a series of retries cannot keep it from ending.
    if (isComplete || scanned.isEmpty()) {
      restartIfChanged();
    }
    scanned.keySet().removeIf(stream -> dead.get(stream) == null);
    isComplete = readOn(dead);
    if (isComplete) {
      count = oldest.values().stream().mapToLong(Oldest::count).sum();
    }
  }

  private void restartIfChanged() {
    Map<String, List<FailureState.Resolved>> current = new HashMap<>();
    subscriptions
        .live()
        .forEach(one -> current.put(one.definition.name(), one.failures.retries.resolved()));
    // A size limit can delete the event of a letter, which is then no longer open.
    if (!current.equals(resolved)
        || oldest.values().stream()
            .anyMatch(
                one -> !context.store.held(one.event.stream()).contains(one.event.number()))) {
      resolved = current;
      scanned.clear();
      oldest.clear();
    }
  }

  /** Returns whether it has read all letters that any keeper is known to have. */
  private boolean readOn(StreamIndex dead) {
    long bytes = 0;
    for (KeptStream stream : dead.all()) {
      long end = Math.max(stream.stable, stream.reported);
      while (true) {
        Ranges rest = Ranges.of(scanned.getOrDefault(stream.id, 0L) + 1, end).minus(stream.gone);
        if (rest.isEmpty()) {
          break;
        }
        KeptBatch record =
            bytes < STEP_BYTES ? KeptBatch.read(dead.store(), stream.id, rest.first(0)) : null;
        if (record == null || !addAll(record)) {
          return false;
        }
        bytes += Math.max(record.size(), (long) MIN_RECORD_BYTES * record.count());
        scanned.put(stream.id, record.last());
      }
    }
    return true;
  }

  /** Returns false if this keeper has yet to copy the event of an open letter. */
  private boolean addAll(KeptBatch record) {
    Map<String, Oldest> found = new HashMap<>();
    for (int index = 0; index < record.count(); index++) {
      DeadLetterRecord letter = RetryTable.letterIn(record, index);
      if (letter == null) {
        continue;
      }
      KeptSubscription owner = subscriptions.get(letter.subscription());
      EventRef event = letter.place();
      if (owner != null
          && !owner.definition.deleted()
          && owner.failures.retries.isOpen(
              new EventRef(record.stream(), record.first() + index), event)) {
        long eventMs = context.store.timeOf(event.stream(), event.number());
        if (eventMs < 0) {
          return false;
        }
        found.merge(
            letter.subscription(), new Oldest(record.timeMs(), eventMs, event, 1), Oldest::min);
      }
    }
    found.forEach((name, letters) -> oldest.merge(name, letters, Oldest::min));
    return true;
  }
}
