package io.kaiku.kernel.queue;

/** How a {@link Task} has ended. */
public sealed interface Outcome {
  Outcome SUCCEEDED = new Succeeded();
  Outcome RELEASED = new Released();

  /** Its jobs are finished. */
  record Succeeded() implements Outcome {}

  /** Its jobs are queued again, and the attempt does not count. */
  record Released() implements Outcome {}

  /**
   * The attempt has failed.
   *
   * @param delayMs the delay before the next attempt, or a negative number for the policy's
   *     back-off
   */
  record Failed(String cause, long delayMs) implements Outcome {
    public Failed(String cause) {
      this(cause, -1);
    }
  }

  /**
   * The job waits for another consumer like one that has failed, but the attempt does not count.
   */
  record Declined(String cause) implements Outcome {}

  /** The attempt has failed, and another one cannot help. */
  record Rejected(String cause) implements Outcome {}
}
