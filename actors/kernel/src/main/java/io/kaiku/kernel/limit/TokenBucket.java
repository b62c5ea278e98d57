package io.kaiku.kernel.limit;

/** A token bucket rate limiter. The caller supplies the current time. Not thread-safe. */
public final class TokenBucket {
  private final double burst;
  private final double tokensPerMs;
  private double tokens;
  private long lastMs;

  /**
   * Creates a full bucket.
   *
   * @param burst the capacity, at least 1
   * @param perSecond the number of tokens added per second, greater than 0
   */
  public TokenBucket(int burst, double perSecond, long nowMs) {
    if (burst < 1 || !(perSecond > 0)) {
      throw new IllegalArgumentException(
          "a token bucket needs burst >= 1 and a rate > 0, not " + burst + " and " + perSecond);
    }
    this.burst = burst;
    this.tokensPerMs = perSecond / 1000;
    this.tokens = burst;
    this.lastMs = nowMs;
  }

  /** Takes one token and returns true, or returns false if the bucket is empty. */
  public boolean take(long nowMs) {
    return take(1, nowMs);
  }

  /** Takes {@code count} tokens and returns true, or takes none if fewer are available. */
  public boolean take(int count, long nowMs) {
    if (!has(count, nowMs)) {
      return false;
    }
    tokens -= count;
    return true;
  }

  /** Returns whether {@code count} tokens are available, without taking them. */
  public boolean has(int count, long nowMs) {
    refill(nowMs);
    return tokens >= count;
  }

  /** Takes tokens even if fewer are available. The bucket is then in debt until it has refilled. */
  public void borrow(long count, long nowMs) {
    refill(nowMs);
    tokens -= (double) count;
  }

  /** Returns the time until the bucket is out of debt, which is 0 if it has none. */
  public long debtMs(long nowMs) {
    refill(nowMs);
    return tokens >= 0 ? 0 : (long) Math.ceil(-tokens / tokensPerMs);
  }

  private void refill(long nowMs) {
    tokens = Math.min(burst, tokens + Math.max(0, nowMs - lastMs) * tokensPerMs);
    lastMs = nowMs;
  }
}
