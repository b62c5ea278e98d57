package io.kaiku.gossipsub.core.ordering;

import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;

/**
 * The even gossipsub sequence numbers of one author and topic that were delivered as plain
 * messages, as ranges. Beyond a limit the two lowest ranges are merged. The numbers between them
 * then count as delivered, which can lose an event but never repeats one.
 */
final class DeliveredCopies {

  static final int MAX_RANGES = 64;

  /** The ranges by their first number. */
  private final NavigableMap<Long, Range> ranges = new TreeMap<>();

  private static final class Range {
    long last;

    /** How many numbers of the range were delivered: all, unless ranges have been merged. */
    long count = 1;

    Range(long seqno) {
      this.last = seqno;
    }
  }

  void add(long seqno) {
    var before = ranges.floorEntry(seqno);
    Range range = before == null ? null : before.getValue();
    if (range != null && (seqno <= range.last || seqno - 2 == range.last)) {
      range.last = Math.max(range.last, seqno);
      range.count++;
    } else {
      range = new Range(seqno);
      ranges.put(seqno, range);
    }
    Range following = range.last == seqno ? ranges.remove(seqno + 2) : null;
    if (following != null) {
      merge(range, following);
    }
    if (ranges.size() > MAX_RANGES) {
      merge(
          ranges.firstEntry().getValue(),
          Objects.requireNonNull(ranges.remove(ranges.higherKey(ranges.firstKey()))));
    }
  }

  private static void merge(Range lower, Range upper) {
    lower.last = upper.last;
    lower.count += upper.count;
  }

  boolean contains(long seqno) {
    var before = ranges.floorEntry(seqno);
    return before != null && seqno <= before.getValue().last;
  }

  /** Returns whether a number above {@code seqno} was delivered. */
  boolean hasAbove(long seqno) {
    return !ranges.isEmpty() && ranges.lastEntry().getValue().last > seqno;
  }

  /** Returns how many numbers above {@code after} and up to {@code last} were delivered. */
  long count(long after, long last) {
    long count = 0;
    for (var entry : ranges.entrySet()) {
      long low = Math.max(entry.getKey(), (after + 2) & ~1L);
      long high = Math.min(entry.getValue().last, last);
      count += low > high ? 0 : Math.clamp((high - low) / 2 + 1, 0, entry.getValue().count);
    }
    return count;
  }
}
