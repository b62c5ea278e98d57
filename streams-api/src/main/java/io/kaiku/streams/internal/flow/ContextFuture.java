package io.kaiku.streams.internal.flow;

import io.kaiku.streams.Registration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A future whose callbacks run in the {@link CallerContext} in which it was created. An executor
 * that the application passes to a callback receives its task in that context.
 */
public class ContextFuture<T> extends CompletableFuture<T> {
  private final @Nullable CallerContext context;

  /** Captures the context of the current thread. */
  public ContextFuture() {
    this(CallerContext.current());
  }

  private ContextFuture(@Nullable CallerContext context) {
    this.context = context;
  }

  /** Returns a stage with the same outcome, whose callbacks run in the current context. */
  public static <T> CompletionStage<T> of(CompletionStage<T> stage) {
    CallerContext context = CallerContext.current();
    if (context == null) {
      return stage;
    }
    var copy = new ContextFuture<T>(context);
    var unused =
        stage.whenComplete(
            (value, failure) -> {
              if (failure == null) {
                copy.complete(value);
              } else {
                copy.completeExceptionally(failure);
              }
            });
    return copy;
  }

  @Override
  public boolean complete(T value) {
    return context == null ? super.complete(value) : within(context, () -> super.complete(value));
  }

  @Override
  public boolean completeExceptionally(Throwable failure) {
    return context == null
        ? super.completeExceptionally(failure)
        : within(context, () -> super.completeExceptionally(failure));
  }

  @Override
  public <U> CompletableFuture<U> newIncompleteFuture() {
    return context == null ? new CompletableFuture<>() : new ContextFuture<>(context);
  }

  @Override
  public Executor defaultExecutor() {
    Executor pool = super.defaultExecutor();
    CallerContext captured = context;
    if (captured == null) {
      return pool;
    }
    return task ->
        pool.execute(
            () ->
                within(
                    captured,
                    () -> {
                      task.run();
                      return true;
                    }));
  }

  private static boolean within(CallerContext context, BooleanSupplier action) {
    Registration scope = context.enter();
    try (scope) {
      return action.getAsBoolean();
    }
  }
}
