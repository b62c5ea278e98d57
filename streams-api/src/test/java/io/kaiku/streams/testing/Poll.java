package io.kaiku.streams.testing;

import io.kaiku.harness.Wait;
import java.util.concurrent.CompletionStage;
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

  private Poll() {}

  public static <T> T done(CompletionStage<T> stage) {
    return stage.toCompletableFuture().orTimeout(SECONDS, TimeUnit.SECONDS).join();
  }

  /** Polls until the condition holds. */
  public static void until(String description, BooleanSupplier condition) {
    Wait.until(description, condition);
  }
}
