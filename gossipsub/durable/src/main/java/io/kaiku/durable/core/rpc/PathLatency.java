package io.kaiku.durable.core.rpc;

/** Tells the queueing in a latency from the length of its path, by the least recent sample. */
public final class PathLatency {
  /** The least sample expires, because the path can become longer. */
  private static final long MEMORY_MS = 30_000;

  private long latestMs;
  private long leastMs;
  private long leastUntilMs = Long.MIN_VALUE;

  public void add(long sampleMs, long nowMs) {
    latestMs = sampleMs;
    if (sampleMs <= leastMs || nowMs >= leastUntilMs) {
      leastMs = sampleMs;
      leastUntilMs = nowMs + MEMORY_MS;
    }
  }

  /** Forgets the least sample. */
  public void onPathChanged() {
    leastUntilMs = Long.MIN_VALUE;
  }

  public long latestMs() {
    return latestMs;
  }

  /** Returns by how much the latest sample exceeds twice the least one, or 0. */
  public long excessMs() {
    return Math.max(0, latestMs - 2 * leastMs);
  }
}
