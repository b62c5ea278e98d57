package io.kaiku.kernel.queue;

import io.kaiku.kernel.limit.Backoff;

/**
 * How a consumer calls its handler, and what follows a failure.
 *
 * @param concurrency the most calls at a time
 * @param maxBatch the most events in a call
 * @param maxUnacknowledged 0 if a call is settled when it returns; otherwise the application
 *     acknowledges each call explicitly, and may have this many calls unacknowledged
 * @param maxAttempts the number of failed attempts at which an event is given up, or {@link
 *     #UNLIMITED}
 * @param backoffMs the delay after the first failed attempt; it doubles up to a minute, or up to 15
 *     s if the attempts are unlimited
 * @param timeoutMs the time in which a call must return and be settled, or 0 for no limit
 * @param countsFailed whether failed events count as unacknowledged until they are finished, so
 *     that a limit of 1 keeps the order of all keys
 */
public record QueuePolicy(
    int concurrency,
    int maxBatch,
    int maxUnacknowledged,
    int maxAttempts,
    long backoffMs,
    long timeoutMs,
    boolean countsFailed) {
  public static final int UNLIMITED = Integer.MAX_VALUE;

  /** How long an interrupted call may take to return before it counts as stuck. */
  static final long GRACE_MS = 5_000;

  private static final long MAX_BACKOFF_MS = 60_000;

  /** With the default timeout, this leaves time to catch up within a minute after an outage. */
  private static final long MAX_UNLIMITED_BACKOFF_MS = 15_000;

  /** Creates a policy in which a failed event delays only its key. */
  public QueuePolicy(
      int concurrency,
      int maxBatch,
      int maxUnacknowledged,
      int maxAttempts,
      long backoffMs,
      long timeoutMs) {
    this(concurrency, maxBatch, maxUnacknowledged, maxAttempts, backoffMs, timeoutMs, false);
  }

  /** Returns whether one event at a time is unfinished, whatever its key. */
  public boolean isSerial() {
    return countsFailed && maxInFlight() == 1;
  }

  /** Creates a policy for single events without a timeout. */
  public QueuePolicy(int concurrency, int maxAttempts, long backoffMs) {
    this(concurrency, 1, 0, maxAttempts, backoffMs, 0);
  }

  public boolean acknowledgesExplicitly() {
    return maxUnacknowledged > 0;
  }

  /** Returns the most events that the application can have at a time. */
  public long maxInFlight() {
    return acknowledgesExplicitly() ? maxUnacknowledged : (long) concurrency * maxBatch;
  }

  /** Returns the cause of failure for a call that has passed its deadline. */
  public String timeoutCause() {
    return "the handler took more than " + timeoutMs + " ms";
  }

  /** Returns whether failures alone never give an event up. */
  public boolean isUnlimited() {
    return maxAttempts == UNLIMITED;
  }

  boolean isExhausted(int attempts) {
    return !isUnlimited() && attempts >= maxAttempts;
  }

  long delayMs(int attempts) {
    long maxMs = isUnlimited() ? MAX_UNLIMITED_BACKOFF_MS : MAX_BACKOFF_MS;
    return new Backoff(backoffMs, Math.max(backoffMs, maxMs)).delayMs(attempts - 1);
  }

  /**
   * Returns when to abandon an overdue call that ignores its interrupt: after one timeout for each
   * remaining attempt of its event, but no sooner than {@link #GRACE_MS} after its deadline.
   */
  long abandonMs(long deadlineMs, int earlierAttempts) {
    return isUnlimited()
        ? Long.MAX_VALUE
        : deadlineMs + Math.max(GRACE_MS, (maxAttempts - earlierAttempts - 1L) * timeoutMs);
  }
}
