package io.kaiku.durable.core.rpc;

import io.kaiku.durable.core.store.Ranges;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.IntConsumer;
import java.util.function.IntPredicate;
import java.util.function.IntToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * How far a subscription has handled one stream. Each bucket has an <em>offset</em>, up to which
 * all its events are finished, and may have finished events {@link Ahead} of it. A peer that knows
 * only the offsets repeats those events. Immutable.
 *
 * <p>Keys hash to 64 buckets, so a {@code long} holds a set of them.
 */
public final class BucketOffsets {
  public static final int BUCKETS = Long.SIZE;
  public static final BucketOffsets NONE = of(0);

  /** One number for each bucket, or a single one if they are all equal. */
  private final long[] offsets;

  private final Map<Integer, Ahead> ahead;

  /**
   * What is known of a bucket beyond its offset.
   *
   * @param finished numbers among which the bucket has no unfinished event; most belong to other
   *     buckets
   * @param scanned the number up to which a member has counted the bucket's events
   * @param unhandled how many of those are unfinished; it serves only to report the lag
   */
  public record Ahead(Ranges finished, long scanned, long unhandled) {
    public static final Ahead NONE = new Ahead(Ranges.EMPTY, 0, 0);

    private Ahead merge(Ahead other) {
      Ahead later =
          scanned > other.scanned || (scanned == other.scanned && unhandled < other.unhandled)
              ? this
              : other;
      return new Ahead(finished.union(other.finished), later.scanned, later.unhandled);
    }
  }

  private BucketOffsets(long[] offsets) {
    this(offsets, Collections.emptyMap());
  }

  private BucketOffsets(long[] offsets, Map<Integer, Ahead> ahead) {
    this.offsets = offsets;
    this.ahead = ahead;
  }

  /** Returns the same offset for all buckets. */
  public static BucketOffsets of(long offset) {
    return new BucketOffsets(new long[] {offset});
  }

  /** Returns the offsets that a function gives for the buckets. */
  public static BucketOffsets of(IntToLongFunction offsetOf) {
    long[] offsets = new long[BUCKETS];
    boolean uniform = true;
    for (int bucket = 0; bucket < BUCKETS; bucket++) {
      offsets[bucket] = offsetOf.applyAsLong(bucket);
      uniform &= offsets[bucket] == offsets[0];
    }
    return uniform ? of(offsets[0]) : new BucketOffsets(offsets);
  }

  /**
   * Returns the bucket of an event. Events without a key are spread by their number. Stored
   * positions depend on this function, so it must never change.
   */
  public static int bucketOf(String key, long number) {
    return key.isEmpty()
        ? (int) (number % BUCKETS)
        : (int) ((key.hashCode() * 0x9e3779b97f4a7c15L) >>> 58);
  }

  /** Returns whether a set of buckets contains one. */
  public static boolean contains(long buckets, int bucket) {
    return (buckets >>> bucket & 1) != 0;
  }

  /** Calls an action for each bucket of a set. */
  public static void forEach(long buckets, IntConsumer action) {
    for (long rest = buckets; rest != 0; rest &= rest - 1) {
      action.accept(Long.numberOfTrailingZeros(rest));
    }
  }

  /** Returns those buckets of a set that meet a condition. */
  public static long filter(long buckets, IntPredicate condition) {
    long matching = 0;
    for (long rest = buckets; rest != 0; rest &= rest - 1) {
      matching |= condition.test(Long.numberOfTrailingZeros(rest)) ? Long.lowestOneBit(rest) : 0;
    }
    return matching;
  }

  public long get(int bucket) {
    return offsets[isUniform() ? 0 : bucket];
  }

  public boolean isUniform() {
    return offsets.length == 1;
  }

  /** Returns the lowest offset in a set of buckets, which must not be empty. */
  public long lowest(long buckets) {
    long lowest = Long.MAX_VALUE;
    for (int bucket = 0; bucket < offsets.length; bucket++) {
      if (isUniform() || contains(buckets, bucket)) {
        lowest = Math.min(lowest, offsets[bucket]);
      }
    }
    return lowest;
  }

  public Ahead ahead(int bucket) {
    return ahead.getOrDefault(bucket, Ahead.NONE);
  }

  void forEachAhead(BiConsumer<Integer, Ahead> action) {
    ahead.forEach(action);
  }

  /**
   * Returns the first number from a given one on at which a bucket may have an unfinished event.
   */
  public long nextUnfinished(int bucket, long from) {
    return ahead(bucket).finished.runEnd(Math.max(from, get(bucket) + 1)) + 1;
  }

  public boolean isFinished(int bucket, long number) {
    return nextUnfinished(bucket, number) > number;
  }

  /** Returns the numbers at which some bucket is finished, but is not in an earlier position. */
  public Ranges finishedBeyond(BucketOffsets earlier) {
    Ranges added = Ranges.EMPTY;
    for (int bucket = equals(earlier) ? BUCKETS : 0; bucket < BUCKETS; bucket++) {
      added = added.union(finishedIn(bucket).minus(earlier.finishedIn(bucket)));
    }
    return added;
  }

  private Ranges finishedIn(int bucket) {
    return Ranges.of(1, get(bucket)).union(ahead(bucket).finished);
  }

  /**
   * Returns the number of unfinished events up to a number. Events that only some members have
   * counted are taken to be spread evenly over the buckets.
   */
  public long lag(long last, Duplicates duplicates) {
    long afterLowest = duplicates.eventsIn(lowest(-1) + 1, last);
    if (ahead.isEmpty()) {
      return afterLowest;
    }
    long counted = 0;
    long uncounted = 0;
    for (int bucket = 0; bucket < BUCKETS; bucket++) {
      counted += ahead(bucket).unhandled;
      uncounted += duplicates.eventsIn(Math.max(get(bucket), ahead(bucket).scanned) + 1, last);
    }
    return Math.min(afterLowest, counted + Math.ceilDiv(uncounted, BUCKETS));
  }

  /** Returns the position in which the events of both are finished. */
  public BucketOffsets max(BucketOffsets other) {
    BucketOffsets higher =
        isUniform() && other.isUniform()
            ? of(Math.max(get(0), other.get(0)))
            : of(bucket -> Math.max(get(bucket), other.get(bucket)));
    Map<Integer, Ahead> both = new HashMap<>(ahead);
    other.ahead.forEach((bucket, more) -> both.merge(bucket, more, Ahead::merge));
    return higher.withAhead(both);
  }

  /** Returns this position with all events finished up to a number. */
  public BucketOffsets atLeast(long offset) {
    return offset == 0 || offset <= lowest(-1) ? this : max(of(offset));
  }

  /**
   * Returns these offsets with other knowledge beyond them. An offset moves over the finished
   * events that follow it.
   */
  public BucketOffsets withAhead(Map<Integer, Ahead> given) {
    if (given.isEmpty()) {
      return onlyOffsets();
    }
    BucketOffsets moved =
        of(bucket -> given.getOrDefault(bucket, Ahead.NONE).finished.runEnd(get(bucket) + 1));
    Map<Integer, Ahead> rest = new TreeMap<>();
    given.forEach(
        (bucket, known) -> {
          long scanned = Math.max(known.scanned, known.finished.highest());
          if (scanned > moved.get(bucket)) {
            rest.put(
                bucket,
                new Ahead(
                    known.finished.minus(Ranges.of(1, moved.get(bucket))),
                    scanned,
                    known.unhandled));
          }
        });
    return new BucketOffsets(moved.offsets, rest);
  }

  /** Returns all offsets, with what is known beyond them only for some buckets. */
  public BucketOffsets withAheadOf(long buckets) {
    Map<Integer, Ahead> some = new TreeMap<>(ahead);
    return some.keySet().removeIf(bucket -> !contains(buckets, bucket))
        ? new BucketOffsets(offsets, some)
        : this;
  }

  /** Returns only the offsets, without the events that are finished beyond them. */
  public BucketOffsets onlyOffsets() {
    return ahead.isEmpty() ? this : new BucketOffsets(offsets);
  }

  /**
   * Returns a position with at most {@link FailureState#MAX_INTERVALS}. The events of the omitted
   * intervals can be repeated.
   */
  public BucketOffsets bounded() {
    BucketOffsets result = this;
    for (int most = FailureState.MAX_INTERVALS / 2;
        result.intervals() > FailureState.MAX_INTERVALS;
        most /= 2) {
      int limit = most;
      Map<Integer, Ahead> fewer = new TreeMap<>(ahead);
      fewer.replaceAll(
          (bucket, known) ->
              new Ahead(known.finished.limit(limit), known.scanned, known.unhandled));
      result = new BucketOffsets(offsets, fewer);
    }
    return result;
  }

  private int intervals() {
    return ahead.values().stream().mapToInt(known -> known.finished.size()).sum();
  }

  /** Returns an upper bound for the size in a message, together with the stream. */
  public int maxEncodedSize() {
    return 128 + 7 * offsets.length + 80 * ahead.size() + 14 * intervals();
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof BucketOffsets that
        && Arrays.equals(offsets, that.offsets)
        && ahead.equals(that.ahead);
  }

  @Override
  public int hashCode() {
    return 31 * Arrays.hashCode(offsets) + ahead.hashCode();
  }

  @Override
  public String toString() {
    return Arrays.toString(offsets) + (ahead.isEmpty() ? "" : " " + ahead);
  }
}
