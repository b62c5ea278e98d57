package io.kaiku.durable.core.rpc;

import java.util.Comparator;

/**
 * Identifies one creation, reset or deletion of a subscription. Of two generations, the greater
 * replaces the other, with all its progress.
 *
 * @param changes 1 for the creation, and one more for each later change
 * @param createdMs decides between concurrent changes. The earlier is the greater, so a second
 *     "start from now" skips nothing.
 * @param nonce decides the remaining ties
 */
public record Generation(long changes, long createdMs, long nonce)
    implements Comparable<Generation> {

  /** The generation of a subscription that is not known. */
  public static final Generation NONE = new Generation(0, 0, 0);

  private static final Comparator<Generation> ORDER =
      Comparator.comparingLong(Generation::changes)
          .thenComparingLong(generation -> -generation.createdMs)
          .thenComparingLong(Generation::nonce);

  @Override
  public int compareTo(Generation other) {
    return ORDER.compare(this, other);
  }

  public boolean replaces(Generation other) {
    return compareTo(other) > 0;
  }
}
