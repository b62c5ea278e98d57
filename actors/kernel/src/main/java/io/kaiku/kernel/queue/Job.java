package io.kaiku.kernel.queue;

import org.jspecify.annotations.Nullable;

/**
 * An event in a {@link KeyedQueue}, or a notice to the application, such as a report of missed
 * events. Each source of events has its own subclass.
 *
 * @param <J> that subclass
 */
public abstract class Job<J extends Job<J>> {
  /** The estimated memory of a queued event without its content. */
  public static final int OVERHEAD_BYTES = 256;

  final String key;
  final int bucket;
  final int bytes;

  State state = State.ABSENT;
  long arrival;
  long dueMs = Long.MIN_VALUE;
  int attempts;
  String error = "";
  boolean givenUp;

  /** Whether it has succeeded after expiring behind a slow job, and so needs no further call. */
  boolean isHandled;

  /** Whether it counts among the failing keys of its bucket. */
  boolean failing;

  /** The size of the largest batch that it may be part of. */
  int maxBatch = Integer.MAX_VALUE;

  /**
   * The number of its first task, or of the newest task when its last timeout was counted. A task
   * with a higher number that succeeds has overtaken it.
   */
  long overtakenAfter;

  @Nullable Task<J> task;
  @Nullable J previousOfKey;
  @Nullable J nextOfKey;
  @Nullable J previousInBucket;
  @Nullable J nextInBucket;

  enum State {
    ABSENT,
    /** It waits for an earlier job of its key, or for its bucket. */
    WAITING,
    READY,
    RETRYING,
    /** It waits to be stored as a dead letter. */
    DEAD,
    RUNNING
  }

  /**
   * Creates a job.
   *
   * @param key jobs with the same key run in order, unless it is empty
   * @param bucket from 0 to 63, and the same for all jobs of a key
   * @param contentBytes the size of the payload and the attributes
   */
  protected Job(String key, int bucket, int contentBytes) {
    this.key = key;
    this.bucket = bucket;
    this.bytes = contentBytes + OVERHEAD_BYTES;
  }

  /**
   * Returns whether this job is a notice rather than an event. A notice is never part of a batch,
   * and never becomes a dead letter.
   */
  public boolean isNotice() {
    return false;
  }

  public final String key() {
    return key;
  }

  public final int bucket() {
    return bucket;
  }

  /** Returns its estimated memory. */
  public final int bytes() {
    return bytes;
  }

  /** Returns the number of its failed attempts. */
  public final int attempts() {
    return attempts;
  }

  /** Returns the cause of its latest failure, or an empty string. */
  public final String error() {
    return error;
  }

  /** Returns the earliest time of its next attempt. */
  public final long dueMs() {
    return dueMs;
  }

  /** Returns whether it gets no further attempt. */
  public final boolean isGivenUp() {
    return givenUp;
  }

  /** Returns whether it belongs to a task that is not settled. */
  public final boolean isRunning() {
    return task != null;
  }

  /** Returns whether a call for this job alone has passed its deadline, and has not returned. */
  public final boolean isOverdue() {
    return task != null && task.overdue && task.jobs.size() == 1;
  }

  /**
   * Takes over the failures that another consumer has recorded. Call it before the job is queued.
   */
  public final void restore(
      int failedAttempts, String lastError, long nextAttemptMs, boolean isGivenUp) {
    attempts = failedAttempts;
    error = lastError;
    dueMs = nextAttemptMs;
    givenUp = isGivenUp;
    maxBatch = 1;
  }
}
