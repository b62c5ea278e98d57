package io.kaiku.border.core;

/**
 * Detects that a path has been quiet since a burst. Its windows have grown at every hop, and credit
 * cannot be taken back. A circuit therefore replaces such a path, or a few past bursts would hold
 * the whole budget for window growth on a link for as long as their connections last.
 */
public final class BurstDetector {
  private static final long SAMPLE_MS = 4_000;
  private static final long QUIET_MS = 30_000;

  /** The rate, in bytes per second, below which windows hardly grow. */
  private static final long MIN_BURST_RATE = 256 << 10;

  /** A path is quiet below this fraction of its highest rate. */
  private static final int QUIET_DIVISOR = 8;

  private long sampledBytes;
  private long sampledMs;
  private long peakRate;
  private long busyMs;

  /** Starts to watch a new path of a circuit that has transferred some bytes so far. */
  public BurstDetector(long totalBytes, long nowMs) {
    sampledBytes = totalBytes;
    sampledMs = nowMs;
    busyMs = nowMs;
  }

  /** Takes the bytes that the circuit has transferred so far. Call it every few seconds. */
  public void sample(long totalBytes, long nowMs) {
    if (nowMs - sampledMs >= SAMPLE_MS) {
      long rate = (totalBytes - sampledBytes) * 1_000 / (nowMs - sampledMs);
      peakRate = Math.max(peakRate, rate);
      busyMs = rate >= peakRate / QUIET_DIVISOR ? nowMs : busyMs;
      sampledBytes = totalBytes;
      sampledMs = nowMs;
    }
  }

  /** Returns whether the path has had a burst, and has been quiet for a while since. */
  public boolean isAfterBurst() {
    return peakRate >= MIN_BURST_RATE && sampledMs - busyMs >= QUIET_MS;
  }
}
