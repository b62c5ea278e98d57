package io.kaiku.kernel.limit;

/**
 * A delay that doubles up to a limit. It has no state: a caller either counts its attempts and uses
 * {@link #delayMs}, or remembers its last delay and uses {@link #nextMs}.
 *
 * @param minMs the first delay
 * @param maxMs the longest delay
 */
public record Backoff(long minMs, long maxMs) {
  public Backoff {
    if (minMs < 0 || maxMs < minMs) {
      throw new IllegalArgumentException(
          "a back-off needs 0 <= minimum <= maximum, but got " + minMs + " and " + maxMs + " ms");
    }
  }

  /** Returns the delay after a number of earlier delays. For 0, it returns {@code minMs}. */
  public long delayMs(int earlierDelays) {
    return doubled(minMs, Math.clamp(earlierDelays, 0, Long.SIZE - 1));
  }

  /** Returns twice the previous delay, within the bounds. Pass 0 to get the first delay. */
  public long nextMs(long previousMs) {
    return doubled(Math.max(0, previousMs), 1);
  }

  private long doubled(long delayMs, int times) {
    return delayMs > maxMs >> times ? maxMs : Math.max(minMs, delayMs << times);
  }
}
