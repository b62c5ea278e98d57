package io.kaiku.streams.internal.flow;

import io.kaiku.node.protocol.SwarmException;
import io.kaiku.streams.KaikuException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/**
 * Adapts the stages of lower layers to the API's contract: they fail with {@link KaikuException},
 * and their callbacks run on virtual threads, in the context of the caller.
 */
public final class ApiFutures {

  private ApiFutures() {}

  /**
   * Returns a stage with the same result, whose failures are translated to {@link KaikuException}.
   * It completes on a new virtual thread, so callbacks may block or stop the peer.
   */
  public static <T> CompletionStage<T> translated(
      CompletionStage<T> stage, Function<Throwable, KaikuException> translate) {
    CompletableFuture<T> translated = new ContextFuture<>();
    Thread caller = Thread.currentThread();
    boolean[] returned = {false}; // Confined to the caller's thread.
    var unused =
        stage.whenComplete(
            (value, failure) -> {
              Runnable complete =
                  () -> {
                    if (failure == null) {
                      translated.complete(value);
                    } else {
                      translated.completeExceptionally(translate(failure, translate));
                    }
                  };
              if (caller.equals(Thread.currentThread()) && !returned[0]) {
                complete.run(); // The result has no dependent stages yet.
              } else {
                runCallback(complete);
              }
            });
    returned[0] = true;
    return translated;
  }

  private static KaikuException translate(
      Throwable failure, Function<Throwable, KaikuException> translate) {
    Throwable cause = cause(failure);
    return cause instanceof KaikuException known ? known : translate.apply(cause);
  }

  /**
   * Runs user code on a new virtual thread. The current thread will not do even if it is virtual:
   * it may run an actor, or have further callbacks to complete.
   */
  public static void runCallback(Runnable task) {
    var unused = Thread.ofVirtual().name("kaiku-callback").start(task);
  }

  /** Unwraps a {@code CompletionException}. */
  public static Throwable cause(Throwable failure) {
    return SwarmException.causeOf(failure);
  }
}
