package io.kaiku.streams.internal.spi;

import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.flow.Blocking;
import io.kaiku.streams.internal.flow.ContextFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/** Lets an optional module treat its stages as the API does. */
public final class ApiStages {
  private ApiStages() {}

  /** Calls {@link ApiFutures#translated}. */
  public static <T> CompletionStage<T> translated(
      CompletionStage<T> stage, Function<Throwable, KaikuException> translate) {
    return ApiFutures.translated(stage, translate);
  }

  /** Calls {@link ContextFuture#of}. */
  public static <T> CompletionStage<T> inCallerContext(CompletionStage<T> stage) {
    return ContextFuture.of(stage);
  }

  /** Calls {@link ApiFutures#runCallback}. */
  public static void runCallback(Runnable task) {
    ApiFutures.runCallback(task);
  }

  /** Calls {@link ApiFutures#cause}. */
  public static Throwable cause(Throwable failure) {
    return ApiFutures.cause(failure);
  }

  /** Calls {@link Blocking#join}. */
  public static <T> T join(CompletionStage<T> stage) {
    return Blocking.join(stage);
  }
}
