package io.kaiku.durable.core.rpc;

import java.util.Arrays;
import java.util.function.IntToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * How far a subscription has handled one stream: for each bucket, the number up to which all its
 * events are done. Immutable.
 *
 * <p>Keys hash to 64 buckets, so a {@code long} holds a set of them.
 */
public final class BucketOffsets {
  public static final int BUCKETS = Long.SIZE;
  public static final BucketOffsets NONE = of(0);

  /** One number for each bucket, or a single one if they are all equal. */
  private final long[] offsets;

  private BucketOffsets(long[] offsets) {
    this.offsets = offsets;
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

  /** Returns the higher offset of each bucket. */
  public BucketOffsets max(BucketOffsets other) {
    return isUniform() && other.isUniform()
        ? of(Math.max(get(0), other.get(0)))
        : of(bucket -> Math.max(get(bucket), other.get(bucket)));
  }

  /** Returns an upper bound for the size in a message, together with the stream. */
  public int maxEncodedSize() {
    return 128 + 7 * offsets.length;
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof BucketOffsets that && Arrays.equals(offsets, that.offsets);
  }

  @Override
  public int hashCode() {
    return Arrays.hashCode(offsets);
  }

  @Override
  public String toString() {
    return Arrays.toString(offsets);
  }
}
