package io.kaiku.persona;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A subscriber with unlimited demand, for a consumer that drops what it cannot take. */
final class UnboundedSubscriber<T> implements Flow.Subscriber<T> {
  private final Consumer<T> consumer;
  private final Consumer<@Nullable Throwable> onEnd;
  private final CompletableFuture<Flow.Subscription> subscription = new CompletableFuture<>();

  /**
   * Creates a subscriber that passes the failure of the publisher to {@code onEnd}, or null if it
   * completes.
   */
  UnboundedSubscriber(Consumer<T> consumer, Consumer<@Nullable Throwable> onEnd) {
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
    onEnd.accept(cause);
  }

  @Override
  public void onComplete() {
    onEnd.accept(null);
  }
}
