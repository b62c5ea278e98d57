package io.kaiku.streams.testing;

import java.util.Collection;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.function.Consumer;

/** A subscriber that passes each element to a callback. A test can request more, or cancel. */
public final class CallbackSubscriber<T> implements Flow.Subscriber<T> {
  public final CompletableFuture<Flow.Subscription> subscription = new CompletableFuture<>();
  public final CompletableFuture<Void> ended = new CompletableFuture<>();
  private final long initialDemand;
  private final Consumer<? super T> next;

  public CallbackSubscriber(long initialDemand, Consumer<? super T> next) {
    this.initialDemand = initialDemand;
    this.next = next;
  }

  /** Returns a subscriber with unbounded demand. */
  public static <T> CallbackSubscriber<T> each(Consumer<? super T> next) {
    return new CallbackSubscriber<>(Long.MAX_VALUE, next);
  }

  /** Returns a subscriber that adds all elements to a thread-safe collection. */
  public static <T> CallbackSubscriber<T> into(Collection<? super T> target) {
    return each(target::add);
  }

  @Override
  public void onSubscribe(Flow.Subscription offered) {
    subscription.complete(offered);
    if (initialDemand > 0) {
      offered.request(initialDemand);
    }
  }

  @Override
  public void onNext(T element) {
    next.accept(element);
  }

  @Override
  public void onError(Throwable cause) {
    ended.completeExceptionally(cause);
  }

  @Override
  public void onComplete() {
    ended.complete(null);
  }
}
