package io.kaiku.app.perf;

import java.util.concurrent.Flow;

/** A subscriber with unbounded demand, which by default ignores the end of its stream. */
@FunctionalInterface
public interface EagerSubscriber<T> extends Flow.Subscriber<T> {
  @Override
  default void onSubscribe(Flow.Subscription subscription) {
    subscription.request(Long.MAX_VALUE);
  }

  @Override
  default void onError(Throwable cause) {}

  @Override
  default void onComplete() {}
}
