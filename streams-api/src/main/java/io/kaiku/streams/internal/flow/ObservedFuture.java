package io.kaiku.streams.internal.flow;

import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A future that detects ignored failures. If no caller has attached a dependent stage or queried
 * the result one second after {@link #fail}, the failure is passed to a fallback, which logs it.
 */
public class ObservedFuture<T> extends ContextFuture<T> {
  private static final Executor AFTER_GRACE_PERIOD = delayedExecutor(1, TimeUnit.SECONDS);

  private volatile boolean observed;
  private volatile boolean chained;

  /** Whether a thread is blocked on this future, which makes it a dependent. */
  private volatile boolean awaited;

  private volatile @Nullable Consumer<@Nullable Throwable> watcher;
  private volatile @Nullable BiConsumer<@Nullable T, @Nullable Throwable> forwarder;

  /**
   * Sets the one action that passes the outcome on to a future that stands in for this one. That
   * counts as no use of the result, and an ignored failure is left to the other future. The action
   * runs at least once, and must not block.
   */
  public final void forward(BiConsumer<@Nullable T, @Nullable Throwable> action) {
    forwarder = action;
    onCompleted();
  }

  /**
   * Sets the one action that learns the outcome without counting as a dependent. It runs at least
   * once, usually on the completing thread, and must not block.
   */
  public final void watch(Consumer<@Nullable Throwable> action) {
    setWatcher(action);
    onCompleted();
  }

  @Override
  public boolean complete(T value) {
    beforeCallbacks(null);
    boolean isFirst = super.complete(value);
    onCompleted();
    return isFirst;
  }

  @Override
  public boolean completeExceptionally(Throwable failure) {
    beforeCallbacks(failure);
    boolean isFirst = super.completeExceptionally(failure);
    onCompleted();
    return isFirst;
  }

  @Override
  public boolean cancel(boolean mayInterrupt) {
    boolean isCancelled = super.cancel(mayInterrupt);
    onCompleted();
    return isCancelled;
  }

  /** Callbacks may block, and their time does not belong to the outcome. */
  private void beforeCallbacks(@Nullable Throwable failure) {
    Consumer<@Nullable Throwable> action = watcher;
    if (action != null && !isDone()) {
      action.accept(failure);
    }
  }

  private void onCompleted() {
    Consumer<@Nullable Throwable> action = watcher;
    BiConsumer<@Nullable T, @Nullable Throwable> next = forwarder;
    if ((action == null && next == null) || !isDone()) {
      return;
    }
    Throwable failure =
        switch (state()) {
          case FAILED -> exceptionNow();
          case CANCELLED -> new CancellationException();
          default -> null;
        };
    if (action != null) {
      action.accept(failure);
    }
    if (next != null) {
      next.accept(failure == null ? resultNow() : null, failure);
    }
  }

  /**
   * Fails this future with the unwrapped cause, and reports it to the callback if it is ignored.
   */
  public void fail(Throwable failure, Consumer<Throwable> onUnobserved) {
    Throwable cause = ApiFutures.cause(failure);
    if (getNumberOfDependents() > 0) {
      observed = true;
    }
    completeExceptionally(cause);
    if (!observed) {
      AFTER_GRACE_PERIOD.execute(
          () -> {
            if (!observed && forwarder == null) {
              onUnobserved.accept(cause);
            }
          });
    }
  }

  /**
   * Detects dependent stages, all of which {@link CompletableFuture} creates through this method.
   */
  @Override
  public <U> CompletableFuture<U> newIncompleteFuture() {
    chained = true;
    observe();
    return super.newIncompleteFuture();
  }

  @Override
  public T join() {
    observe();
    awaited = true;
    try {
      return super.join();
    } finally {
      awaited = false;
    }
  }

  @Override
  public T get() throws InterruptedException, ExecutionException {
    observe();
    awaited = true;
    try {
      return super.get();
    } finally {
      awaited = false;
    }
  }

  @Override
  public T get(long timeout, TimeUnit unit)
      throws InterruptedException, ExecutionException, TimeoutException {
    observe();
    awaited = true;
    try {
      return super.get(timeout, unit);
    } finally {
      awaited = false;
    }
  }

  @Override
  public boolean isCompletedExceptionally() {
    observe();
    return super.isCompletedExceptionally();
  }

  /** Returns whether a caller has attached a dependent stage or queried the result. */
  public final boolean isObserved() {
    return observed;
  }

  protected void setWatcher(Consumer<@Nullable Throwable> action) {
    watcher = action;
  }

  protected final boolean isWatched() {
    return watcher != null;
  }

  /** Returns whether completing this future may do more than wake a thread. */
  public final boolean mayHaveCallbacks() {
    // Stages such as thenCompose add a dependent without creating a stage through this future.
    return chained || getNumberOfDependents() > (awaited ? 1 : 0);
  }

  /** Called on the thread of a caller that attaches a dependent stage or queries the result. */
  protected void onObserved() {}

  private void observe() {
    observed = true;
    onObserved();
  }
}
