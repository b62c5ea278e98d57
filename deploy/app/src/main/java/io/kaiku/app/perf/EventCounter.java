package io.kaiku.app.perf;

import io.kaiku.streams.topic.Received;
import io.kaiku.streams.topic.TopicMessage;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/** A subscriber that counts and discards events. */
public final class EventCounter implements EagerSubscriber<Received> {
  private static final long TIMEOUT_S = 60;

  private final Semaphore events = new Semaphore(0);

  /** Counts one event. */
  void add() {
    events.release();
  }

  /** Waits until this many more events have been received. */
  void await(int count) {
    try {
      if (!events.tryAcquire(count, TIMEOUT_S, TimeUnit.SECONDS)) {
        throw new IllegalStateException(
            events.availablePermits()
                + " of "
                + count
                + " events were received before the timeout");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public void onNext(Received received) {
    if (received instanceof TopicMessage) {
      add();
    }
  }
}
