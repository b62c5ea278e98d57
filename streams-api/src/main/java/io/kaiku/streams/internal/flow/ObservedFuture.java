package io.kaiku.streams.internal.flow;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;

/**
 * A future that detects ignored failures. If no caller has attached a dependent stage or queried
 * the result one second after a failure, the failure is passed to a fallback, which typically logs
 * it.
 */
public final class ObservedFuture<T> extends CompletableFuture<T> {
  private static final Executor AFTER_GRACE_PERIOD = delayedExecutor(1, TimeUnit.SECONDS);

  private volatile boolean observed;

  /** Returns a stage with the same outcome that reports an ignored failure to the callback. */
  public static <T> CompletionStage<T> of(
      CompletionStage<T> stage, Consumer<Throwable> onUnobservedFailure) {
    ObservedFuture<T> future = new ObservedFuture<>();
    var unused =
        stage.whenComplete(
            (value, failure) -> {
              if (failure == null) {
                future.complete(value);
                return;
              }
              Throwable cause = ApiFutures.cause(failure);
              future.observed |= future.getNumberOfDependents() > 0;
              future.completeExceptionally(cause);
              if (!future.observed) {
                AFTER_GRACE_PERIOD.execute(
                    () -> {
                      if (!future.observed) {
                        onUnobservedFailure.accept(cause);
                      }
                    });
              }
            });
    return future;
  }

  /**
   * Detects dependent stages, all of which {@link CompletableFuture} creates through this method.
   */
  @Override
  public <U> CompletableFuture<U> newIncompleteFuture() {
    observed = true;
    return new CompletableFuture<>();
  }

  @Override
  public T join() {
    observed = true;
    return super.join();
  }

  @Override
  public T get() throws InterruptedException, ExecutionException {
    observed = true;
    return super.get();
  }

  @Override
  public T get(long timeout, TimeUnit unit)
      throws InterruptedException, ExecutionException, TimeoutException {
    observed = true;
    return super.get(timeout, unit);
  }

  @Override
  public boolean isCompletedExceptionally() {
    observed = true;
    return super.isCompletedExceptionally();
  }
}
