package io.kaiku.streams.topic;

import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.flow.ObservedFuture;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Completes the futures of the events that share one publish result. Thread-safe.
 *
 * <p>The futures without callbacks are completed in a loop. Each of the others is completed on a
 * thread of its own, so that a callback that blocks does not delay the other callbacks. The router
 * itself completes a single event, so that also needs a thread if it can gain a callback unnoticed.
 */
final class BatchCompletion<R> {

  /** The router's result, which identifies the batch. */
  final CompletionStage<?> batch;

  private final Consumer<Throwable> onUnobservedFailure;
  private final UseListener listener;
  private final List<EventFuture> futures = new ArrayList<>();
  private volatile @Nullable Outcome<R> outcome;

  private record Outcome<R>(@Nullable R value, @Nullable Throwable failure) {}

  /** Learns whether the application has used the result of any event of a batch. */
  @FunctionalInterface
  interface UseListener {
    void onDelivered(int events, boolean isUsed);
  }

  BatchCompletion(
      CompletionStage<?> batch, Consumer<Throwable> onUnobservedFailure, UseListener listener) {
    this.listener = listener;
    this.batch = batch;
    this.onUnobservedFailure = onUnobservedFailure;
  }

  boolean isDone() {
    return outcome != null;
  }

  /** Returns the future of one more event. */
  CompletionStage<R> newFuture() {
    var future = new EventFuture();
    synchronized (this) {
      if (outcome == null) {
        futures.add(future);
        return future;
      }
    }
    future.settle();
    return future;
  }

  void complete(@Nullable R value, @Nullable Throwable failure) {
    synchronized (this) {
      outcome = new Outcome<>(value, failure);
    }
    listener.onDelivered(futures.size(), isUsed());
    for (EventFuture future : futures) {
      if (!future.settleUnobserved(futures.size() == 1)) {
        ApiFutures.runCallback(future::settle);
      }
    }
    futures.clear();
  }

  private boolean isUsed() {
    for (EventFuture future : futures) {
      if (future.isExposed() || future.isObserved()) {
        return true;
      }
    }
    return false;
  }

  private final class EventFuture extends ObservedFuture<R> {
    private volatile boolean isConverted;

    /**
     * Completes this future unless code outside Kaiku could then run, and returns whether it has.
     */
    boolean settleUnobserved(boolean isOnRouter) {
      if (!isOnRouter) {
        return settleUnless(mayHaveCallbacks());
      }
      synchronized (BatchCompletion.this) {
        return settleUnless(isExposed());
      }
    }

    boolean isExposed() {
      return mayHaveCallbacks() || isConverted || isWatched();
    }

    private boolean settleUnless(boolean isExposed) {
      if (!isExposed) {
        settle();
      }
      return !isExposed;
    }

    @Override
    protected void setWatcher(Consumer<@Nullable Throwable> action) {
      synchronized (BatchCompletion.this) {
        super.setWatcher(action);
      }
    }

    /** Stages such as {@code allOf} attach themselves to the result of this method. */
    @Override
    public CompletableFuture<R> toCompletableFuture() {
      isConverted = true;
      onObserved();
      return this;
    }

    /**
     * Completes this future if the outcome is known. A caller that attaches a callback while {@link
     * #complete} is looping therefore runs it itself.
     */
    @Override
    protected void onObserved() {
      if (outcome != null && isPending()) {
        settle();
      }
    }

    /**
     * Waits for the router, which would run a callback that is attached while it completes this.
     */
    private boolean isPending() {
      synchronized (BatchCompletion.this) {
        return !isDone();
      }
    }

    @SuppressWarnings("NullAway") // The value is null only after a failure.
    void settle() {
      Outcome<R> known = Objects.requireNonNull(outcome);
      if (known.failure == null) {
        complete(known.value);
      } else if (!isDone()) {
        fail(known.failure, onUnobservedFailure);
      }
    }
  }
}
