package io.kaiku.streams.internal.flow;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;

/**
 * A stage that knows whether anybody looks at its result: a failure that nobody looks at within a
 * second is told to somebody else.
 */
public final class ObservedFuture<T> extends CompletableFuture<T> {
  private static final Executor LATER = delayedExecutor(1, TimeUnit.SECONDS);

  private volatile boolean attended;

  /** The same stage, whose failure is told to {@code otherwise} if nobody looks at it. */
  public static <T> CompletionStage<T> of(CompletionStage<T> stage, Consumer<Throwable> otherwise) {
    ObservedFuture<T> attended = new ObservedFuture<>();
    var unused =
        stage.whenComplete(
            (value, failure) -> {
              if (failure == null) {
                attended.complete(value);
                return;
              }
              Throwable cause = ApiFutures.cause(failure);
              attended.attended |= attended.getNumberOfDependents() > 0;
              attended.completeExceptionally(cause);
              if (!attended.attended) {
                LATER.execute(
                    () -> {
                      if (!attended.attended) {
                        otherwise.accept(cause);
                      }
                    });
              }
            });
    return attended;
  }

  /** Called by whatever is done after this stage. */
  @Override
  public <U> CompletableFuture<U> newIncompleteFuture() {
    attended = true;
    return new CompletableFuture<>();
  }

  @Override
  public T join() {
    attended = true;
    return super.join();
  }

  @Override
  public T get() throws InterruptedException, ExecutionException {
    attended = true;
    return super.get();
  }

  @Override
  public T get(long timeout, TimeUnit unit)
      throws InterruptedException, ExecutionException, TimeoutException {
    attended = true;
    return super.get(timeout, unit);
  }

  @Override
  public boolean isCompletedExceptionally() {
    attended = true;
    return super.isCompletedExceptionally();
  }
}
