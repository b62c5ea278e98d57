package io.kaiku.node.carrier.core;

/**
 * Chooses between a strong and a fast level of compression. The fast one takes half the time, but
 * its frames are three quarters larger, so it helps only where the processor is the limit and the
 * link is not. A sender cannot observe that directly. While compression keeps a core busy, it
 * therefore tries the other level now and then, and stays with the one that carries more.
 * Thread-safe.
 */
public final class CompressionLevel {
  /** Zstandard's level with entropy coding. */
  public static final int STRONG = 1;

  /** A level without it, which is about as fast as LZ4. */
  public static final int FAST = -5;

  /** The time for which a rate is measured. It covers several round trips between continents. */
  static final long ROUND_NANOS = 1_000_000_000;

  /** The rounds between two trials. */
  static final int ROUNDS_PER_TRIAL = 15;

  /** Compression that takes a smaller share of the time is not the limit. */
  private static final double BUSY_SHARE = 0.12;

  /** The gain for which the fast level is worth its further bytes. */
  private static final double MIN_GAIN = 1.05;

  private int level = STRONG;
  private boolean isTrial;
  private int roundsUntilTrial = 2;
  private double previousRate;
  private long startNanos;
  private long bytes;
  private long busyNanos;

  /** Creates a choice that begins with the strong level. */
  public CompressionLevel(long nowNanos) {
    startNanos = nowNanos;
  }

  /** Returns the level for the next frame. */
  public synchronized int current() {
    return level;
  }

  /** Records a frame, with its original size and the time that its compression has taken. */
  public synchronized void onCompressed(int originalBytes, long tookNanos, long nowNanos) {
    bytes += originalBytes;
    busyNanos += tookNanos;
    long elapsedNanos = nowNanos - startNanos;
    if (elapsedNanos >= ROUND_NANOS) {
      onRound((double) bytes / elapsedNanos, busyNanos >= BUSY_SHARE * elapsedNanos);
      startNanos = nowNanos;
      bytes = 0;
      busyNanos = 0;
    }
  }

  private void onRound(double rate, boolean isBusy) {
    if (isTrial) {
      double gain = level == FAST ? rate / previousRate : previousRate / rate;
      level = gain >= MIN_GAIN ? FAST : STRONG;
      isTrial = false;
      roundsUntilTrial = ROUNDS_PER_TRIAL;
    } else if (!isBusy) {
      level = STRONG;
    } else if (--roundsUntilTrial == 0) {
      level = level == FAST ? STRONG : FAST;
      isTrial = true;
    }
    previousRate = rate;
  }
}
