package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.Duplicates;
import io.kaiku.durable.core.rpc.Removals;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;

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

  /** The number from which on no subscription has needed the events that are gone, or 0. */
  private long unneededFrom;

  /** The number up to which the stream is known to retain no event. It is not saved. */
  long settled;

  /** Adds a stored part, or one of another keeper. The stream is gone up to {@code lastGone}. */
  void merge(Removals part, long lastGone) {
    if (part.isSummary() && unneededFrom == 0 && lastGone <= part.number()) {
      unneededFrom = part.unneededFrom();
      changed.add(SUMMARY);
    }
    BitSet.valueOf(part.bits().toArray()).stream()
        .filter(bit -> part.number() + bit > lastGone)
        .forEach(bit -> add(part.number() + bit));
    settled = nextAbsent(Math.max(settled, lastGone) + 1) - 1;
  }

  /** Returns the part with a key, unless it is empty. */
  Optional<Removals> part(StreamId stream, long key, long lastGone) {
    if (key == SUMMARY && unneededFrom > 0) {
      return Optional.of(new Removals(stream, lastGone, Bytes.EMPTY, unneededFrom));
    }
    return Optional.ofNullable(parts.get(key))
        .map(bits -> new Removals(stream, key, Bytes.wrap(bits.toByteArray()), 0));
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

  /** Returns a bit for each number of an inclusive range, or nothing if none is removed. */
  Bytes bitsOf(long first, long last) {
    if (count == 0) {
      return Bytes.EMPTY;
    }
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
    return Bytes.wrap(found.toByteArray());
  }

  /** Forgets the events up to a number, of which those after {@code before} have just gone. */
  void onGone(long before, long last) {
    long from = last > settled ? 0 : unneededFrom > 0 ? unneededFrom : before + 1;
    if (last > before && (from > 0 || unneededFrom > 0)) {
      unneededFrom = from;
      changed.add(SUMMARY);
    }
    for (long start : List.copyOf(parts.headMap(last, true).keySet())) {
      BitSet bits = parts.getOrDefault(start, new BitSet());
      count -= bits.cardinality();
      bits.clear(0, (int) Math.min(PART, last - start + 1));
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
  Duplicates unmissed(Duplicates duplicates, long lastGone) {
    return unneededFrom == 0 || lastGone < unneededFrom
        ? duplicates
        : duplicates.plus(
            new Duplicates(
                List.of(new Duplicates.Run(unneededFrom, lastGone, lastGone - unneededFrom + 1))));
  }

  /** Forgets everything, together with its stream. */
  void clear() {
    if (count > 0 || unneededFrom > 0) {
      changed.addAll(parts.keySet());
      changed.add(SUMMARY);
    }
    parts.clear();
    count = 0;
    unneededFrom = 0;
  }
}
