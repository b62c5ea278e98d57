package io.kaiku.streams.testing;

import java.util.concurrent.CompletionStage;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/** Waits for futures and conditions, with a generous timeout. */
public final class Poll {
  /**
   * Makes a publisher wait for acknowledgements, so that {@code received()} names every responsive
   * peer however slow the machine is.
   */
  public static final String ACKNOWLEDGEMENTS = "kaiku.gossipsub.publish.min-ack-timeout = 30s\n";

  private static final long SECONDS = 60;
  private static final long MAX_PAUSE_MS = 20;

  private Poll() {}

  public static <T> T done(CompletionStage<T> stage) {
    return stage.toCompletableFuture().orTimeout(SECONDS, TimeUnit.SECONDS).join();
  }

  /** Polls until the condition holds. */
  public static void until(String description, BooleanSupplier condition) {
    long endNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(SECONDS);
    for (int polls = 1; !condition.getAsBoolean(); polls++) {
      if (System.nanoTime() - endNanos > 0) {
        throw new AssertionError("not within " + SECONDS + " s: " + description);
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
