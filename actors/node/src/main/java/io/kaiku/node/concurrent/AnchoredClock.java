package io.kaiku.node.concurrent;

import java.util.function.LongSupplier;

/**
 * A monotonic clock that counts milliseconds since the epoch. It reads the wall clock once and then
 * adds the elapsed time, so it never goes backwards when the wall clock is adjusted. Thread-safe.
 */
public final class AnchoredClock {

  private static final long NANOS_PER_MILLI = 1_000_000;

  private final LongSupplier nanos;
  private final long startNanos;
  private volatile long startMs;

  /** Returns a new clock that is based on the system's wall clock and {@link System#nanoTime}. */
  public static AnchoredClock system() {
    return new AnchoredClock(System.currentTimeMillis(), System::nanoTime);
  }

  /**
   * Creates a clock from given time sources, for example in a test.
   *
   * @param startMs the current wall-clock time, in milliseconds since the epoch
   * @param nanos a monotonic clock in nanoseconds, with any origin
   */
  public AnchoredClock(long startMs, LongSupplier nanos) {
    this.startMs = startMs;
    this.nanos = nanos;
    this.startNanos = nanos.getAsLong();
  }

  /**
   * Returns the current time in milliseconds since the epoch. After an adjustment of the wall
   * clock, it may differ from the wall clock by that adjustment.
   */
  public long nowMs() {
    return startMs + (nanos.getAsLong() - startNanos) / NANOS_PER_MILLI;
  }

  /**
   * Advances this clock to the given wall-clock time if it is behind. This accounts for time during
   * which the host slept, which a monotonic clock may not count.
   */
  public synchronized void catchUp(long wallMs) {
    startMs += Math.max(0, wallMs - nowMs());
  }
}
