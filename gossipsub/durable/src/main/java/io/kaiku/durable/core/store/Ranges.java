package io.kaiku.durable.core.store;

import java.util.Arrays;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** An immutable set of event numbers, stored as sorted intervals. Numbers start at 1. */
public final class Ranges {
  public static final Ranges EMPTY = new Ranges(new long[0]);

  /** The first and the last number of each interval. Intervals neither overlap nor touch. */
  private final long[] bounds;

  private Ranges(long[] bounds) {
    this.bounds = bounds;
  }

  /**
   * Returns the numbers from {@code first} to {@code last}, both included; none if last is lower.
   */
  public static Ranges of(long first, long last) {
    return last < first ? EMPTY : new Ranges(new long[] {first, last});
  }

  /**
   * Returns the set with these first and last numbers of its intervals. It keeps the array.
   *
   * @throws IllegalArgumentException if the intervals are not ascending, or touch
   */
  public static Ranges ofBounds(long[] bounds) {
    long least = 1;
    for (int i = 0; i < bounds.length; i += 2) {
      if (i + 1 == bounds.length || bounds[i] < least || bounds[i + 1] < bounds[i]) {
        throw new IllegalArgumentException("the intervals of a set are not separate and ascending");
      }
      least = bounds[i + 1] + 2;
    }
    return new Ranges(bounds);
  }

  /** Returns the number of intervals. */
  public int size() {
    return bounds.length / 2;
  }

  public boolean isEmpty() {
    return bounds.length == 0;
  }

  /** Returns the first number of an interval. */
  public long first(int interval) {
    return bounds[2 * interval];
  }

  /** Returns the last number of an interval. */
  public long last(int interval) {
    return bounds[2 * interval + 1];
  }

  /** Returns the highest number, or 0 if there is none. */
  public long highest() {
    return isEmpty() ? 0 : bounds[bounds.length - 1];
  }

  /** Returns how many numbers there are. */
  public long count() {
    long count = 0;
    for (int i = 0; i < size(); i++) {
      count += last(i) - first(i) + 1;
    }
    return count;
  }

  public boolean contains(long number) {
    return runEnd(number) >= number;
  }

  /**
   * Returns the last number of the unbroken run that starts at a number, or the number before it if
   * that is absent.
   */
  public long runEnd(long from) {
    int found = Arrays.binarySearch(bounds, from);
    int index = found >= 0 ? found : -found - 1;
    return found >= 0 || index % 2 == 1 ? bounds[index | 1] : from - 1;
  }

  /** Returns the lowest number that is at least the given one, or {@link Long#MAX_VALUE}. */
  public long ceiling(long from) {
    int found = Arrays.binarySearch(bounds, from);
    int index = -found - 1;
    if (found >= 0 || index % 2 == 1) {
      return from;
    }
    return index < bounds.length ? bounds[index] : Long.MAX_VALUE;
  }

  /** Returns the lowest intervals, at most this many. */
  public Ranges limit(int intervals) {
    return size() <= intervals ? this : new Ranges(Arrays.copyOf(bounds, 2 * intervals));
  }

  public Ranges union(Ranges other) {
    return other.isEmpty() ? this : combine(other, 0b1110);
  }

  public Ranges intersect(Ranges other) {
    return combine(other, 0b1000);
  }

  public Ranges minus(Ranges other) {
    return other.isEmpty() ? this : combine(other, 0b0010);
  }

  /**
   * Sweeps over the edges of both sets.
   *
   * @param table the truth table of the operation; bit 0 of its index is this set, and bit 1 the
   *     other
   */
  private Ranges combine(Ranges other, int table) {
    long[] result = new long[bounds.length + other.bounds.length];
    int size = 0;
    int mine = 0;
    int theirs = 0;
    while (mine < bounds.length || theirs < other.bounds.length) {
      long at = Math.min(edge(mine), other.edge(theirs));
      mine += edge(mine) == at ? 1 : 0;
      theirs += other.edge(theirs) == at ? 1 : 0;
      int inside = (table >> (mine % 2 + 2 * (theirs % 2))) & 1;
      if (inside != size % 2) {
        result[size++] = inside == 1 ? at : at - 1;
      }
    }
    return new Ranges(Arrays.copyOf(result, size));
  }

  /** Returns the number at which membership changes for the given time. */
  private long edge(int index) {
    return index == bounds.length ? Long.MAX_VALUE : bounds[index] + index % 2;
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof Ranges that && Arrays.equals(bounds, that.bounds);
  }

  @Override
  public int hashCode() {
    return Arrays.hashCode(bounds);
  }

  @Override
  public String toString() {
    return IntStream.range(0, size())
        .mapToObj(i -> first(i) + "-" + last(i))
        .collect(Collectors.joining(", ", "[", "]"));
  }
}
