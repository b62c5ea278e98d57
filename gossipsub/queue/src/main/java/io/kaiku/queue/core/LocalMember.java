package io.kaiku.queue.core;

/**
 * The state of the local member of a queue group that the parts of {@link QueueGroupMember} share.
 * Not thread-safe.
 */
final class LocalMember {
  /**
   * How long a leaving member retries the failed events that it cannot hand over without losing or
   * repeating events.
   */
  static final long RETRY_GRACE_MS = 3_000;

  final long id;
  final long startedMs;

  /** The time of the last tick. */
  long tickMs;

  /** A clock that does not run while the process is frozen. */
  long clockMs;

  /** The counter of its latest status. */
  long counter;

  /** The counter of the first status that includes the latest local change. */
  long dueCounter;

  boolean leaving;
  boolean inputEnded;

  /** When the {@link #RETRY_GRACE_MS} of a leaving member ends. */
  long graceEndMs = Long.MAX_VALUE;

  /** Whether all calls of its handler hang. */
  boolean stuck;

  /** Whether it takes no share, because it would skip the events of members with another type. */
  boolean standsBy;

  LocalMember(long id, long nowMs) {
    this.id = id;
    this.startedMs = nowMs;
    this.tickMs = nowMs;
  }

  /** Makes a status due for all other members. */
  void announce() {
    dueCounter = counter + 1;
  }

  /**
   * Returns whether the status with the given counter lacks the latest local change, so that its
   * recipient needs a new status at once.
   */
  boolean isOutdated(long sentCounter) {
    return sentCounter < dueCounter;
  }

  boolean isGraceOver() {
    return tickMs >= graceEndMs;
  }

  boolean takesShare() {
    return !leaving && !stuck && !standsBy;
  }

  /**
   * Returns whether this member's filter accepts an event, and it came before the member began to
   * leave.
   */
  boolean wants(QueueGroupJob<?> job) {
    return !job.isPlaceholder() && (!leaving || job.sequence <= job.source.cutoff);
  }
}
