package io.kaiku.node.metrics;

import java.util.concurrent.TimeUnit;

/** Limits a recurring log message to its first occurrence and then one per minute. Thread-safe. */
public final class LogThrottle {
  private static final long INTERVAL_MS = 60_000;

  private long count;
  private long nextMs = Long.MIN_VALUE;

  /** Records one occurrence at the current time, and returns whether a log line is due. */
  public boolean isDue() {
    return record(1, TimeUnit.NANOSECONDS.toMillis(System.nanoTime())) > 0;
  }

  /**
   * Records occurrences. Returns their number since the last log line if a new line is due, and 0
   * otherwise.
   */
  public synchronized long record(long occurrences, long nowMs) {
    count += occurrences;
    if (nextMs != Long.MIN_VALUE && nowMs - nextMs < 0) {
      return 0;
    }
    long total = count;
    count = 0;
    nextMs = nowMs + INTERVAL_MS;
    return total;
  }
}
