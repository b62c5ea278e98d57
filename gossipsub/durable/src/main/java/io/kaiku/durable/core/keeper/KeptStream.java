package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.DuplicateIndex;
import io.kaiku.durable.core.rpc.Removals;
import io.kaiku.durable.core.rpc.StreamState;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.core.store.StoredBatch;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;

/** What a keeper knows of one stream: which events are stable, held by each keeper, or gone. */
final class KeptStream {
  final StreamId id;

  /** What the other keepers have announced. */
  final Map<PeerId, Ranges> copies = new LinkedHashMap<>();

  Ranges synced = Ranges.EMPTY;
  Ranges gone = Ranges.EMPTY;
  long stable;
  long lastMs;
  DuplicateIndex duplicates = DuplicateIndex.EMPTY;
  final RemovedEvents removed = new RemovedEvents();

  /**
   * The highest number that another keeper has reported as stable. A log may not have delivered it
   * yet.
   */
  long reported;

  KeptStream(StreamId id) {
    this.id = id;
  }

  /** Returns the stable events that this keeper has yet to sync or to copy. */
  Ranges lacking() {
    return Ranges.of(1, Math.max(stable, reported)).minus(gone).minus(synced);
  }

  /** Returns the stable events that no keeper has announced. */
  Ranges unavailable() {
    long known = stable;
    for (Ranges held : copies.values()) {
      // An announcement with the most intervals may have been cut off.
      known = held.size() < StreamState.MAX_INTERVALS ? known : Math.min(known, held.highest());
    }
    Ranges missing = Ranges.of(1, known).minus(gone).minus(synced);
    return copies.values().stream().reduce(missing, Ranges::minus);
  }

  /** Returns what another keeper needs to know. */
  StreamState state() {
    return stateWith(synced, DuplicateIndex.EMPTY);
  }

  StreamState readableState() {
    return stateWith(
        synced.intersect(Ranges.of(1, stable)),
        DuplicateIndex.of(
            removed
                .unmissed(duplicates.all().upTo(gone.highest()))
                .limit(StreamState.MAX_INTERVALS)));
  }

  /** Returns a bit for each event of a stored batch that is trimmed, or nothing if none is. */
  Bytes trimmedIn(StoredBatch batch) {
    if (removed.count() == 0 && gone.runEnd(1) == gone.highest()) {
      return Bytes.EMPTY;
    }
    BitSet bits = removed.bitsOf(batch.first(), batch.last());
    Ranges within = gone.intersect(Ranges.of(batch.first(), batch.last()));
    for (int i = 0; i < within.size(); i++) {
      bits.set((int) (within.first(i) - batch.first()), (int) (within.last(i) - batch.first() + 1));
    }
    return Bytes.wrap(bits.toByteArray());
  }

  /** Returns the lowest number from a given one on that may belong to a retained event. */
  long nextRetained(long from) {
    long number = from;
    for (long before = 0; number != before; ) {
      before = number;
      number = duplicates.all().firstEventFrom(removed.nextAbsent(gone.runEnd(number) + 1));
    }
    return number;
  }

  Optional<Removals> removals(long key) {
    return removed.part(id, key);
  }

  /** Returns how many events after a number, and up to another, are neither gone nor removed. */
  long retainedIn(long after, long last) {
    long removedEvents = last < stable ? removed.countUpTo(last) : removed.count();
    return Math.max(
        0,
        duplicates.eventsIn(Ranges.of(after + 1, last).minus(gone))
            - removedEvents
            + removed.countUpTo(after));
  }

  /**
   * Returns the last stable event that is gone or older than a time. An event that this keeper
   * lacks counts as newer, so that nothing is skipped.
   */
  long lastBefore(long timeMs, TopicStore store) {
    long low = Math.min(gone.runEnd(1), stable);
    long high = timeMs == 0 ? low : stable;
    while (low < high) {
      long middle = low + (high - low + 1) / 2;
      // Events that are gone are no newer than the one that follows them.
      long found =
          store.timeOf(
              id,
              gone.contains(middle) && gone.runEnd(middle) < stable
                  ? gone.runEnd(middle) + 1
                  : middle);
      if (found >= 0 && found < timeMs) {
        low = middle;
      } else {
        high = middle - 1;
      }
    }
    return low;
  }

  /** Returns the number of stable events that a position has not finished. */
  long lagOf(BucketOffsets position) {
    return position.lag(stable, duplicates.all());
  }

  StreamState stateWith(Ranges held, DuplicateIndex known) {
    return new StreamState(
        id,
        held.minus(gone).limit(StreamState.MAX_INTERVALS),
        gone.limit(StreamState.MAX_INTERVALS),
        stable,
        lastMs,
        known);
  }
}
