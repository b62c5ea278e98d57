package io.kaiku.persona;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.function.Consumer;

/** A subscriber with unlimited demand, for a consumer that drops what it cannot take. */
final class UnboundedSubscriber<T> implements Flow.Subscriber<T> {
  private final Consumer<T> consumer;
  private final Consumer<String> onEnd;
  private final CompletableFuture<Flow.Subscription> subscription = new CompletableFuture<>();

  /**
   * Creates a subscriber that passes the reason to {@code onEnd} if the publisher completes or
   * fails.
   */
  UnboundedSubscriber(Consumer<T> consumer, Consumer<String> onEnd) {
    this.consumer = consumer;
    this.onEnd = onEnd;
  }

  void cancel() {
    var unused = subscription.thenAccept(Flow.Subscription::cancel);
  }

  @Override
  public void onSubscribe(Flow.Subscription started) {
    subscription.complete(started);
    started.request(Long.MAX_VALUE);
  }

  @Override
  public void onNext(T element) {
    consumer.accept(element);
  }

  @Override
  public void onError(Throwable cause) {
    onEnd.accept(cause.toString());
  }

  @Override
  public void onComplete() {
    onEnd.accept("it has completed");
  }
}
