package io.kaiku.lab.faults;

import java.time.Duration;
import java.util.concurrent.locks.LockSupport;

/** Lets time pass while traffic flows. */
public final class Pause {
  private Pause() {}

  /** Blocks for a duration, which may be negative. */
  public static void of(Duration duration) {
    long endNanos = System.nanoTime() + duration.toNanos();
    for (long left = duration.toNanos(); left > 0; left = endNanos - System.nanoTime()) {
      LockSupport.parkNanos(left);
    }
  }
}
