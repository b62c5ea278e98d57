package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.Duplicates;
import io.kaiku.durable.core.rpc.Removals;
import io.kaiku.durable.core.rpc.StreamState;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.IntStream;

/**
 * The events of a stream that the {@link Trimmer} has removed, but that are not gone yet. It has a
 * bit for each, because handled and waiting events can alternate without limit. A duplicate never
 * has a bit.
 */
final class RemovedEvents {
  /** The key of the summary among those of the parts, which are their first numbers. */
  static final long SUMMARY = -1;

  private static final int PART = Removals.EVENTS;

  private final NavigableMap<Long, BitSet> parts = new TreeMap<>();
  private final NavigableSet<Long> changed = new TreeSet<>();
  private long count;

  /**
   * The events that are gone because no subscription has needed them; the oldest may be missing.
   */
  private Ranges unneeded = Ranges.EMPTY;

  /** The number up to which the stream is known to retain no event. It is not saved. */
  long settled;

  /** Adds a stored part, or one of another keeper. */
  void merge(Removals part, Ranges gone) {
    addUnneeded(part.unneeded());
    BitSet.valueOf(part.bits().toArray()).stream()
        .filter(bit -> !gone.contains(part.number() + bit))
        .forEach(bit -> add(part.number() + bit));
  }

  /** Returns the part with a key, unless it is empty. */
  Optional<Removals> part(StreamId stream, long key) {
    if (key == SUMMARY && !unneeded.isEmpty()) {
      return Optional.of(new Removals(stream, 0, Bytes.EMPTY, unneeded));
    }
    return Optional.ofNullable(parts.get(key))
        .map(bits -> new Removals(stream, key, Bytes.wrap(bits.toByteArray()), Ranges.EMPTY));
  }

  Ranges unneeded() {
    return unneeded;
  }

  void addUnneeded(Ranges events) {
    Ranges all = unneeded.union(events);
    all = all.minus(all.limit(Math.max(0, all.size() - StreamState.MAX_INTERVALS)));
    if (!all.equals(unneeded)) {
      unneeded = all;
      changed.add(SUMMARY);
    }
  }

  /**
   * Returns the keys of the parts that have changed. The caller removes those that it has saved.
   */
  NavigableSet<Long> changed() {
    return changed;
  }

  private static long startOf(long number) {
    return number - number % PART;
  }

  long count() {
    return count;
  }

  void add(long number) {
    BitSet bits = parts.computeIfAbsent(startOf(number), start -> new BitSet());
    if (!bits.get((int) (number % PART))) {
      bits.set((int) (number % PART));
      count++;
      changed.add(startOf(number));
    }
  }

  /** Returns the lowest number from a given one on that is not removed. */
  long nextAbsent(long from) {
    long number = from;
    while (true) {
      long start = startOf(number);
      BitSet bits = parts.get(start);
      number = bits == null ? number : start + bits.nextClearBit((int) (number - start));
      if (number < start + PART) {
        return number;
      }
    }
  }

  /** Returns the highest number up to a given one that is not removed. */
  long previousAbsent(long from) {
    long number = from;
    while (true) {
      long start = startOf(number);
      BitSet bits = parts.get(start);
      number = bits == null ? number : start + bits.previousClearBit((int) (number - start));
      if (number >= start) {
        return number;
      }
    }
  }

  /** Returns how many events up to a number are removed. */
  long countUpTo(long last) {
    long sum = 0;
    for (Map.Entry<Long, BitSet> part : parts.headMap(last, true).entrySet()) {
      long length = last - part.getKey() + 1;
      sum +=
          (length >= PART ? part.getValue() : part.getValue().get(0, (int) length)).cardinality();
    }
    return sum;
  }

  /** Returns the lowest removed number from a given one on, or {@link Long#MAX_VALUE}. */
  long nextRemoved(long from) {
    for (Map.Entry<Long, BitSet> part : parts.tailMap(startOf(from), true).entrySet()) {
      int bit = part.getValue().nextSetBit((int) Math.max(0, from - part.getKey()));
      if (bit >= 0) {
        return part.getKey() + bit;
      }
    }
    return Long.MAX_VALUE;
  }

  /** Returns a bit for each number of an inclusive range, which is set if that is removed. */
  BitSet bitsOf(long first, long last) {
    var found = new BitSet();
    parts
        .subMap(startOf(first), true, last, true)
        .forEach(
            (start, bits) -> {
              for (int at = bits.nextSetBit((int) Math.max(0, first - start));
                  at >= 0 && start + at <= last;
                  at = bits.nextSetBit(at + 1)) {
                found.set((int) (start + at - first));
              }
            });
    return found;
  }

  /** Forgets the events of an inclusive range, which have gone. */
  void onGone(long first, long last) {
    for (long start : List.copyOf(parts.subMap(startOf(first), true, last, true).keySet())) {
      BitSet bits = Objects.requireNonNull(parts.get(start));
      count -= bits.cardinality();
      bits.clear((int) Math.max(0, first - start), (int) Math.min(PART, last - start + 1));
      count += bits.cardinality();
      changed.add(start);
      if (bits.isEmpty()) {
        parts.remove(start);
      }
    }
  }

  /**
   * Returns the numbers that a reader has not missed, although they are gone: the duplicates, and
   * the events that no subscription has needed.
   */
  Duplicates unmissed(Duplicates duplicates) {
    return duplicates.plus(
        new Duplicates(
            IntStream.range(0, unneeded.size())
                .mapToObj(
                    i ->
                        new Duplicates.Run(
                            unneeded.first(i),
                            unneeded.last(i),
                            unneeded.last(i) - unneeded.first(i) + 1))
                .toList()));
  }

  /** Forgets everything, together with its stream. */
  void clear() {
    changed.addAll(parts.keySet());
    if (!unneeded.isEmpty()) {
      changed.add(SUMMARY);
    }
    parts.clear();
    count = 0;
    unneeded = Ranges.EMPTY;
  }
}
