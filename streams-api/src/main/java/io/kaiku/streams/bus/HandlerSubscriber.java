package io.kaiku.streams.bus;

import java.util.concurrent.Flow;

/**
 * Calls a handler for each element. Its demand is unbounded, because blocking the thread is its
 * back-pressure.
 */
final class HandlerSubscriber<E> implements Flow.Subscriber<E> {

  private final HandlerCalls calls;
  private final HandlerCalls.Callback<E> handler;

  HandlerSubscriber(HandlerCalls calls, HandlerCalls.Callback<E> handler) {
    this.calls = calls;
    this.handler = handler;
  }

  @Override
  public void onSubscribe(Flow.Subscription subscription) {
    subscription.request(Long.MAX_VALUE);
  }

  @Override
  public void onNext(E element) {
    calls.call(handler, element);
  }

  @Override
  public void onError(Throwable cause) {
    calls.logFailedSubscription(cause);
  }

  @Override
  public void onComplete() {}
}
