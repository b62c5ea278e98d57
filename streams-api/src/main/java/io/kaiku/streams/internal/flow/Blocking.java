package io.kaiku.streams.internal.flow;

import io.kaiku.streams.KaikuException;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;

/** Supports the few API methods that block, such as {@code startBlocking} and {@code close}. */
public final class Blocking {

  private Blocking() {}

  /** Waits for a stage and returns its result. A {@link KaikuException} is rethrown unwrapped. */
  public static <T> T join(CompletionStage<T> stage) {
    try {
      return stage.toCompletableFuture().join();
    } catch (CompletionException e) {
      if (e.getCause() instanceof KaikuException failure) {
        // It was created on another thread, possibly without a stack trace. The caller's trace is
        // more useful.
        failure.setStackTrace(new Throwable().getStackTrace());
        throw failure;
      }
      throw e;
    }
  }
}
