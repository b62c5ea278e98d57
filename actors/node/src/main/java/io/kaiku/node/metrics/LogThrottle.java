package io.kaiku.node.metrics;

/** Lets the first of many like complaints into a log, then one a minute. Thread-safe. */
public final class LogThrottle {
  private static final long INTERVAL_MS = 60_000;

  private long count;
  private long nextMs = Long.MIN_VALUE;

  /** How many have come since the last that was told, if it is time to tell; else 0. */
  public synchronized long record(long more, long nowMs) {
    count += more;
    if (nextMs != Long.MIN_VALUE && nowMs - nextMs < 0) {
      return 0;
    }
    long told = count;
    count = 0;
    nextMs = nowMs + INTERVAL_MS;
    return told;
  }
}
