package io.kaiku.app.peer;

import io.kaiku.streams.bus.EventReplay;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.internal.spi.ApiStages;
import java.time.Duration;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;

/** Runs replays for callers that block. */
public final class Replays {
  private Replays() {}

  /** Runs a replay until it ends or the handler returns false. */
  public static <T> void forEachWhile(EventReplay<T> replay, Predicate<Message<T>> handler) {
    await(start(replay, handler));
  }

  /**
   * Runs a replay like {@link #forEachWhile}, but cancels it after a time limit, even while it
   * waits for an event. No call of the handler outlasts this method.
   *
   * @return false if the time has run out
   */
  public static <T> boolean forEachWithin(
      EventReplay<T> replay, Duration limit, Predicate<Message<T>> handler) {
    var calling = new Semaphore(1);
    var running =
        start(
            replay,
            message -> {
              if (!calling.tryAcquire()) {
                return false;
              }
              try {
                return handler.test(message);
              } finally {
                calling.release();
              }
            });
    try {
      // A replay ends when its future completes in any way.
      await(running.orTimeout(limit.toNanos(), TimeUnit.NANOSECONDS));
      return true;
    } catch (CompletionException e) {
      if (e.getCause() instanceof TimeoutException) {
        return false;
      }
      throw e;
    } finally {
      calling.acquireUninterruptibly();
    }
  }

  private static <T> CompletableFuture<?> start(
      EventReplay<T> replay, Predicate<Message<T>> handler) {
    return replay
        .forEach(
            message -> {
              if (!handler.test(message)) {
                throw new CancellationException();
              }
            })
        .toCompletableFuture();
  }

  private static void await(CompletableFuture<?> replay) {
    try {
      var unused = ApiStages.join(replay);
    } catch (CancellationException e) {
      // The handler has ended the replay.
    }
  }
}
