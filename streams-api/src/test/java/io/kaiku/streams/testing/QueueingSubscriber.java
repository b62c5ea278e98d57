package io.kaiku.streams.testing;

import java.util.Collection;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;

/** A subscriber with unbounded demand that adds each element to a thread-safe collection. */
public final class QueueingSubscriber<T> implements Flow.Subscriber<T> {
  public final CompletableFuture<Void> ended = new CompletableFuture<>();
  private final Collection<? super T> target;

  public QueueingSubscriber(Collection<? super T> target) {
    this.target = target;
  }

  @Override
  public void onSubscribe(Flow.Subscription subscription) {
    subscription.request(Long.MAX_VALUE);
  }

  @Override
  public void onNext(T element) {
    target.add(element);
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
