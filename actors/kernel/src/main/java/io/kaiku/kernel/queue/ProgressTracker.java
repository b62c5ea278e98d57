package io.kaiku.kernel.queue;

/**
 * The callbacks through which a {@link KeyedQueue} reports the progress of jobs to their source.
 * They run within the queue's methods, so they must not change the queue.
 */
public interface ProgressTracker<J> {

  /** Records that a job has been handled or given up, and has left the queue. */
  void onFinished(J job, long nowMs);

  /** Records a change to the attempts or the error of a job. */
  default void onFailed(J job, long nowMs) {}

  /** Returns whether the next job starts now. If it does not, no other job does. */
  default boolean admit(J job, long nowMs) {
    return true;
  }

  /**
   * Returns whether an event that is given up needs a task that stores it. Otherwise it is dropped.
   */
  default boolean storesDeadLetters() {
    return false;
  }

  /**
   * Returns whether the source must be woken, for example to read more. It should return true once
   * for each such need.
   */
  default boolean takeWakeUp() {
    return false;
  }
}
