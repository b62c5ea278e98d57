package io.kaiku.streams.internal.flow;

import io.kaiku.streams.KaikuException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/** Failures of the layers below in the words of this one. */
public final class ApiFutures {

  private ApiFutures() {}

  /**
   * The same stage for users, failing with what {@code translate} makes of the cause. What they do
   * then runs on a virtual thread, so it may block, and stop the peer.
   */
  public static <T> CompletionStage<T> translated(
      CompletionStage<T> stage, Function<Throwable, KaikuException> translate) {
    CompletableFuture<T> translated = new CompletableFuture<>();
    Thread caller = Thread.currentThread();
    boolean[] returned = {false}; // only for the caller's thread
    var unused =
        stage.whenComplete(
            (value, failure) -> {
              Runnable end =
                  () -> {
                    if (failure == null) {
                      translated.complete(value);
                    } else {
                      translated.completeExceptionally(translate(failure, translate));
                    }
                  };
              if (caller.equals(Thread.currentThread()) && !returned[0]) {
                end.run(); // it is known already, and nobody waits yet
              } else {
                aside(end);
              }
            });
    returned[0] = true;
    return translated;
  }

  /**
   * Like {@link #translated}, but without a change of thread: for a stage that already completes on
   * a virtual thread of its own.
   */
  public static <T> CompletionStage<T> mapped(
      CompletionStage<T> stage, Function<Throwable, KaikuException> translate) {
    return stage.exceptionallyCompose(
        failure -> CompletableFuture.failedStage(translate(failure, translate)));
  }

  private static KaikuException translate(
      Throwable failure, Function<Throwable, KaikuException> translate) {
    Throwable cause = cause(failure);
    return cause instanceof KaikuException ours ? ours : translate.apply(cause);
  }

  /**
   * Runs user code on a new virtual thread. The current thread will not do even if it is virtual:
   * it may run an actor, or have further callbacks to complete.
   */
  public static void aside(Runnable task) {
    var unused = Thread.ofVirtual().name("kaiku-callback").start(task);
  }

  /** What a stage failed with. */
  public static Throwable cause(Throwable failure) {
    return failure instanceof CompletionException && failure.getCause() != null
        ? failure.getCause()
        : failure;
  }
}
