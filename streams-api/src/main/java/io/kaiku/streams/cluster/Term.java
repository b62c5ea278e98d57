package io.kaiku.streams.cluster;

import java.time.Duration;

/**
 * The time for which this process leads, or owns some keys. Thread-safe. Applications must not
 * implement this interface.
 *
 * <p>A term ends before the keepers start the next one elsewhere. A process that is frozen cannot
 * act on that, so guard what it writes: use {@code Table.guardedBy}, or compare the {@link #token}
 * in another database.
 */
public interface Term {
  /** What an owner does during a term. */
  @FunctionalInterface
  interface Work {
    /**
     * Runs on a virtual thread of its own, which is interrupted when the term ends. In a hand-over,
     * the next term starts only after it has returned. If it returns earlier, the term goes on. If
     * it throws, that is logged, and it runs again after a pause.
     */
    void run(Term term) throws Exception;
  }

  /** Returns the fencing token. It is higher than those of all earlier terms for the same keys. */
  long token();

  /** Returns whether the term goes on. It reads the clock, so it is right after a pause too. */
  boolean isValid();

  /** Returns whether a key is among those of this term. A leader has all keys. */
  boolean covers(String key);

  /** Blocks until the term has ended, or the thread is interrupted. */
  void awaitEnd();

  /** Like {@link #awaitEnd()}, but returns false if the term is still valid after a time. */
  boolean awaitEnd(Duration timeout);
}
