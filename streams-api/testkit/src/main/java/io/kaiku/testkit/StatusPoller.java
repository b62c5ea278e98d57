package io.kaiku.testkit;

import io.kaiku.streams.bus.EventLog;
import io.kaiku.streams.bus.LogStatus;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;

/** Polls the keepers of a topic until their status meets a condition. */
final class StatusPoller {
  private static final long INTERVAL_MS = 100;

  private StatusPoller() {}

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
   * Waits until a status meets a condition. The requests overlap, because each takes three seconds
   * while a keeper is down.
   *
   * @throws AssertionError after the timeout, with the expectation and the last response
   */
  static void await(EventLog<?> log, String expectation, Predicate<LogStatus> condition) {
    var met = new CountDownLatch(1);
    var last = new AtomicReference<Object>("no keeper has responded");
    long startNanos = System.nanoTime();
    try {
      do {
        var unused =
            log.status()
                .whenComplete(
                    (status, failure) -> {
                      last.set(failure == null ? status : failure);
                      if (failure == null && condition.test(status)) {
                        met.countDown();
                      }
                    });
        if (met.await(INTERVAL_MS, TimeUnit.MILLISECONDS)) {
          return;
        }
      } while (System.nanoTime() - startNanos < TestNetwork.TIMEOUT.toNanos());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AssertionError("interrupted while waiting for the keepers of " + log.name(), e);
    }
    throw new AssertionError("expected " + expectation + ", but got: " + last.get());
  }
}
