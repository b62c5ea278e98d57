package io.kaiku.natlab;

import java.util.function.IntConsumer;

/**
 * Has events published at a rate, which is 0 at first. After a stall it makes up for at most one
 * second, so a publisher that was blocked cannot hide that with a burst.
 */
final class EventPacer {
  private static final long SECOND_NANOS = 1_000_000_000;

  /** Bounds the events that are still published after a pause has been requested. */
  private final int maxBurst;

  private final IntConsumer publisher;
  private volatile int rate;

  // Guarded by this.
  private boolean isPaused = true;
  private long dueNanos;

  /** Creates a pacer that passes the size of each burst to a publisher, which may block. */
  EventPacer(int maxBurst, IntConsumer publisher) {
    this.maxBurst = maxBurst;
    this.publisher = publisher;
  }

  /** Sets the events per second. With 0, it returns after the last event has been published. */
  void setRate(int eventsPerSecond) {
    rate = eventsPerSecond;
    if (eventsPerSecond == 0) {
      synchronized (this) {
        isPaused = true;
      }
    }
  }

  /** Publishes the events that have become due since the previous call. */
  synchronized void publishDueEvents() {
    long nowNanos = System.nanoTime();
    dueNanos = isPaused ? nowNanos : Math.max(dueNanos, nowNanos - SECOND_NANOS);
    for (int current = rate; current > 0 && dueNanos <= nowNanos; current = rate) {
      isPaused = false;
      long intervalNanos = SECOND_NANOS / current;
      int burst = (int) Math.min(maxBurst, 1 + (nowNanos - dueNanos) / intervalNanos);
      dueNanos += burst * intervalNanos;
      publisher.accept(burst);
    }
  }
}
