package io.kaiku.durable.core.consume;

/**
 * Lets only one subscription of a process try an event that is suspected of crashing it. Otherwise
 * a crash would count against the suspected events of all subscriptions.
 */
public interface TrialLock {
  /** The lock of a process with one subscription. */
  TrialLock UNSHARED = new TrialLock() {};

  /**
   * Takes the lock if it is free. Returns whether the caller holds it, and the calls of all others
   * have ended.
   */
  default boolean tryAcquire() {
    return true;
  }

  /** Returns whether the caller must wait before it starts any event on probation. */
  default boolean isHeldByAnother() {
    return false;
  }

  /** Registers that the caller starts a call on probation, unless another holds the lock. */
  default boolean tryBeginCall() {
    return true;
  }

  /** Registers that the caller's calls on probation have ended. */
  default void endCalls() {}

  /** Releases the lock, if the caller holds it. */
  default void release() {}
}
