package io.kaiku.streams.internal.flow;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;

/**
 * A future that detects ignored failures. If no caller has attached a dependent stage or queried
 * the result one second after {@link #fail}, the failure is passed to a fallback, which logs it.
 */
public class ObservedFuture<T> extends CompletableFuture<T> {
  private static final Executor AFTER_GRACE_PERIOD = delayedExecutor(1, TimeUnit.SECONDS);

  private volatile boolean observed;
  private volatile boolean chained;

  /** Whether a thread is blocked on this future, which makes it a dependent. */
  private volatile boolean awaited;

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
            if (!observed) {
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
    return new CompletableFuture<>();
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
