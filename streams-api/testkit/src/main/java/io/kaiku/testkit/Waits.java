package io.kaiku.testkit;

import io.kaiku.streams.bus.ConsumerStatus;
import io.kaiku.streams.bus.EventLog;
import io.kaiku.streams.bus.LogStatus;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;

/** The waits of the test kit, chiefly until the status of a topic meets a condition. */
final class Waits {
  private static final long INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final int MAX_LISTED = 10;

  /** The limit for each wait. It ends only a test that would otherwise hang. */
  static final Duration TIMEOUT = Duration.ofSeconds(30);

  private Waits() {}

  /**
   * Returns whether the keepers that have responded hold the same events, each with enough copies.
   * Until then, the lag of a subscription can leave out an event that was just acknowledged.
   */
  static boolean isReplicated(LogStatus status) {
    List<LogStatus.Keeper> keepers =
        status.keepers().stream().filter(LogStatus.Keeper::reported).toList();
    return !keepers.isEmpty()
        && keepers.stream()
            .allMatch(
                keeper ->
                    keeper.events() == keepers.getFirst().events()
                        && keeper.behind() == 0
                        && keeper.underReplicated() == 0);
  }

  /**
   * Returns the first status that meets a condition, which runs on the calling thread. The requests
   * overlap, because each takes three seconds while a keeper is down.
   *
   * @throws AssertionError after the timeout, with the expectation and the last response
   */
  static LogStatus await(EventLog<?> log, String expectation, Predicate<LogStatus> condition) {
    BlockingQueue<Object> responses = new LinkedBlockingQueue<>();
    Object last = "no keeper has responded";
    long startNanos = System.nanoTime();
    long requestNanos = startNanos;
    try {
      while (System.nanoTime() - startNanos < TIMEOUT.toNanos()) {
        Object response = responses.poll(requestNanos - System.nanoTime(), TimeUnit.NANOSECONDS);
        if (response == null) {
          requestNanos = System.nanoTime() + INTERVAL_NANOS;
          var unused =
              log.status()
                  .whenComplete(
                      (status, failure) -> responses.add(failure == null ? status : failure));
        } else if (response instanceof LogStatus status && condition.test(status)) {
          return status;
        } else {
          last = response;
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AssertionError("interrupted while waiting for the keepers of " + log.name(), e);
    }
    throw new AssertionError(
        "expected "
            + expectation
            + ", but got: "
            + (last instanceof LogStatus status ? describe(status) : last));
  }

  /** Returns a status with the reasons for which its subscriptions may be waiting. */
  private static String describe(LogStatus status) {
    var text = new StringBuilder(status.toString());
    for (LogStatus.Subscription each : status.subscriptions()) {
      text.append("\n  ")
          .append(each.name())
          .append(": running or unacknowledged ")
          .append(each.members().stream().mapToInt(ConsumerStatus::running).sum())
          .append(", pending retries ")
          .append(each.pendingRetries())
          .append(", blocked ")
          .append(each.blockedCount());
      each.blocked().stream()
          .limit(MAX_LISTED)
          .forEach(event -> text.append("\n    ").append(event));
    }
    return text.toString();
  }

  /** Waits for a condition in this process, and fails with what it has expected. */
  static void until(BooleanSupplier condition, Supplier<String> expectation) {
    long startNanos = System.nanoTime();
    while (!condition.getAsBoolean()) {
      if (System.nanoTime() - startNanos > TIMEOUT.toNanos()
          || Thread.currentThread().isInterrupted()) {
        throw new AssertionError("expected " + expectation.get());
      }
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(5));
    }
  }

  /** Waits for a stage, and fails with what it stands for. */
  static void await(CompletionStage<?> stage, String what) {
    try {
      var unused =
          stage
              .toCompletableFuture()
              .copy()
              .orTimeout(TIMEOUT.toSeconds(), TimeUnit.SECONDS)
              .join();
    } catch (CompletionException e) {
      throw new IllegalStateException(what + " has failed: " + e.getCause(), e.getCause());
    }
  }
}
