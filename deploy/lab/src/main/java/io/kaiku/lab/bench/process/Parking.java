package io.kaiku.lab.bench.process;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongSupplier;

/** Blocks a thread until a time, or while something makes progress. */
public final class Parking {
  private Parking() {}

  /** Blocks until a value of {@link System#nanoTime}. */
  public static void until(long nanos) {
    for (long left = nanos - System.nanoTime(); left > 0; left = nanos - System.nanoTime()) {
      LockSupport.parkNanos(left);
    }
  }

  public static void forMillis(long millis) {
    until(System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis));
  }

  /** Blocks until the event with an index is due, on a fixed schedule whose first index is 0. */
  public static void untilDue(long startNanos, long index, int perSecond) {
    until(startNanos + TimeUnit.SECONDS.toNanos(index) / perSecond);
  }

  /**
   * Polls a count until it has reached a value, or has not changed for some seconds. Returns the
   * last count.
   */
  public static long whileAdvancing(LongSupplier count, long wanted, int pollMs, int stallS) {
    long seen = count.getAsLong();
    long movedNanos = System.nanoTime();
    while (seen < wanted && System.nanoTime() - movedNanos <= TimeUnit.SECONDS.toNanos(stallS)) {
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(pollMs));
      long current = count.getAsLong();
      if (current != seen) {
        seen = current;
        movedNanos = System.nanoTime();
      }
    }
    return seen;
  }
}
