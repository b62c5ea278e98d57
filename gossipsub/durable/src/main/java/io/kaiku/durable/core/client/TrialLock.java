package io.kaiku.durable.core.client;

/**
 * Lets only one subscription of a process try an event that is suspected of crashing it. Otherwise
 * the events of all would be blamed.
 */
public interface TrialLock {
  /** The lock of a process with one subscription. */
  TrialLock UNSHARED = new TrialLock() {};

  /** Returns whether the caller now holds the lock. */
  default boolean tryAcquire() {
    return true;
  }

  /** Returns whether the caller must wait before it starts any event on probation. */
  default boolean isHeldByAnother() {
    return false;
  }

  /** Releases the lock, if the caller holds it. */
  default void release() {}
}
