package io.kaiku.durable.core.consume;

/**
 * The time for which an {@link OwnerMachine} holds one bucket under one fencing token. Any thread
 * may read it, so a process that has been frozen sees at once that its lease has lapsed.
 */
public final class Tenure {
  private final int bucket;
  private final long token;
  private volatile long untilMs;
  private volatile boolean isRevoked;
  private volatile boolean isReleased;

  Tenure(int bucket, long token, long untilMs) {
    this.bucket = bucket;
    this.token = token;
    this.untilMs = untilMs;
  }

  public int bucket() {
    return bucket;
  }

  public long token() {
    return token;
  }

  /** Returns whether no other owner can have the bucket at a time. Once false, it stays so. */
  public boolean isLeasedAt(long nowMs) {
    return nowMs < untilMs || expire(nowMs);
  }

  private synchronized boolean expire(long nowMs) {
    if (nowMs >= untilMs) {
      lapse();
    }
    return !hasLapsed();
  }

  /** Returns whether the application may begin new work. */
  public boolean isValidAt(long nowMs) {
    return !isRevoked && isLeasedAt(nowMs);
  }

  /** Records that the application has stopped its work. The machine must get a step afterwards. */
  public void release() {
    isReleased = true;
    lapse();
  }

  /** Ends it without a hand-over. */
  public synchronized void lapse() {
    untilMs = Long.MIN_VALUE;
  }

  synchronized void extend(long laterMs) {
    untilMs = hasLapsed() ? untilMs : Math.max(untilMs, laterMs);
  }

  private boolean hasLapsed() {
    return untilMs == Long.MIN_VALUE;
  }

  void revoke() {
    isRevoked = true;
  }

  boolean isRevoked() {
    return isRevoked;
  }

  boolean isReleased() {
    return isReleased;
  }
}
