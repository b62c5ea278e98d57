package io.kaiku.node.protocol;

/**
 * A scheduler for one-shot timers outside of actors, such as the timeout of a substream.
 * Thread-safe.
 */
@FunctionalInterface
public interface Alarms {

  /**
   * Schedules a task to run once. If the actor system has terminated, the task runs immediately on
   * the calling thread.
   *
   * @param delayMs the delay in milliseconds
   * @param task runs on a shared thread and must not block
   * @return a registration that cancels the task, unless the task has already started
   */
  Registration in(long delayMs, Runnable task);
}
