package io.kaiku.netty.testing;

import java.util.concurrent.CompletionStage;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;

/** Waits for results from other threads, with a timeout that only a broken test reaches. */
public final class Wait {
  private static final long LIMIT_SECONDS = 60;
  private static final long MAX_PAUSE_MS = 20;

  private Wait() {}

  /** Waits for a future and returns its value. */
  public static <T> T value(CompletionStage<T> future) {
    try {
      return future.toCompletableFuture().get(LIMIT_SECONDS, TimeUnit.SECONDS);
    } catch (ExecutionException e) {
      throw new AssertionError("the future failed: " + e.getCause(), e.getCause());
    } catch (InterruptedException | TimeoutException e) {
      throw new AssertionError("no result within " + LIMIT_SECONDS + " s", e);
    }
  }

  /** Waits for a future to fail and returns the cause. */
  public static Throwable failure(CompletionStage<?> future) {
    try {
      Object value = future.toCompletableFuture().get(LIMIT_SECONDS, TimeUnit.SECONDS);
      throw new AssertionError("the future did not fail but returned " + value);
    } catch (ExecutionException e) {
      return e.getCause();
    } catch (InterruptedException | TimeoutException e) {
      throw new AssertionError("no result within " + LIMIT_SECONDS + " s", e);
    }
  }

  /** Polls until the condition is true. */
  public static void until(String what, BooleanSupplier condition) {
    long start = System.nanoTime();
    for (int polls = 1; !condition.getAsBoolean(); polls++) {
      if (System.nanoTime() - start > TimeUnit.SECONDS.toNanos(LIMIT_SECONDS)) {
        throw new AssertionError("condition not met within " + LIMIT_SECONDS + " s: " + what);
      }
      pause(Math.min(polls, MAX_PAUSE_MS));
    }
  }

  /** Pauses between two polls. Pauses grow, so that a long wait costs little CPU time. */
  private static void pause(long millis) {
    try {
      boolean never = new CountDownLatch(1).await(millis, TimeUnit.MILLISECONDS);
      assert !never;
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }
}
