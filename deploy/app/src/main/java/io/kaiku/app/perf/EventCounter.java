package io.kaiku.app.perf;

import io.kaiku.streams.topic.Received;
import io.kaiku.streams.topic.TopicMessage;
import java.util.concurrent.Flow;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/** Counts the events of topics. */
public final class EventCounter implements Flow.Subscriber<Received> {
  private static final long WAIT_S = 60;

  private final Semaphore heard = new Semaphore(0);

  /** Waits for so many more events. */
  void await(int count) {
    try {
      if (!heard.tryAcquire(count, WAIT_S, TimeUnit.SECONDS)) {
        throw new IllegalStateException(heard.availablePermits() + " of " + count + " events came");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public void onSubscribe(Flow.Subscription subscription) {
    subscription.request(Long.MAX_VALUE);
  }

  @Override
  public void onNext(Received received) {
    if (received instanceof TopicMessage) {
      heard.release();
    }
  }

  @Override
  public void onError(Throwable cause) {}

  @Override
  public void onComplete() {}
}
