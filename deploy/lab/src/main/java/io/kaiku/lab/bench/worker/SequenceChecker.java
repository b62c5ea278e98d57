package io.kaiku.lab.bench.worker;

import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * Counts the missed, duplicated and reordered events in a stream that is numbered from 1. An event
 * that arrives after a later one is reordered, and no longer missed.
 *
 * <p>Events must be recorded one at a time. An event in sequence takes no lock.
 */
public final class SequenceChecker {
  /** Further gaps are only counted, so a late event in one of them counts as a duplicate. */
  private static final int MAX_GAPS = 65_536;

  /** The open gaps, from their first sequence number to the one after their last. */
  private final NavigableMap<Long, Long> gaps = new TreeMap<>();

  private long next = 1;
  private long missed;
  private long duplicated;
  private long reordered;

  /** Returns the sequence number after the highest one so far. */
  public long next() {
    return next;
  }

  public void record(long sequence) {
    if (sequence == next) {
      next++;
    } else {
      recordOutOfSequence(sequence);
    }
  }

  private synchronized void recordOutOfSequence(long sequence) {
    if (sequence > next) {
      addGap(next, sequence);
      missed += sequence - next;
      next = sequence + 1;
      return;
    }
    Map.Entry<Long, Long> gap = gaps.floorEntry(sequence);
    if (gap == null || sequence >= gap.getValue()) {
      duplicated++;
      return;
    }
    gaps.remove(gap.getKey());
    addGap(gap.getKey(), sequence);
    addGap(sequence + 1, gap.getValue());
    missed--;
    reordered++;
  }

  private void addGap(long from, long to) {
    if (from < to && gaps.size() < MAX_GAPS) {
      gaps.put(from, to);
    }
  }

  /** Returns the faults of a stream that has ended after this many events. */
  public synchronized DeliveryFaults faults(long published) {
    return new DeliveryFaults(missed + Math.max(0, published + 1 - next), duplicated, reordered);
  }
}
