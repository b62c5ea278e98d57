package io.kaiku.streams.topic;

import java.util.concurrent.Flow;

/**
 * A {@link Subscription} as its {@link ElementReceiver} sees it. Its methods never call the
 * receiver, which may therefore hold a lock. Internal and thread-safe.
 */
public interface ElementFeed extends Flow.Subscription {

  /** Returns the options of the buffer, whose limits are both positive. */
  Buffer options();

  /**
   * Charges the receiver's queue to the buffer, so that both share one capacity and one set of
   * counts. The receiver must report after each event that it takes, and in the order of its
   * changes.
   */
  void report(QueueLoad load);

  /**
   * Returns whether {@link Overflow#DROP_OLDEST} requires the receiver to drop an event. The buffer
   * applies the other policies itself, but the oldest events are in the queue.
   */
  boolean isOverfull();

  /** Fails the subscription, for a receiver that applies {@link Overflow#FAIL} itself. */
  void overflow();
}
