package io.kaiku.telemetry;

import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/** Polls for what a later period brings. A busy machine may lose any number of periods first. */
final class ResultPoll {
  private ResultPoll() {}

  /** Returns the first value that is present. The timeout of the test ends the wait. */
  static <T> T present(Supplier<Optional<T>> poll) throws Exception {
    Optional<T> value = poll.get();
    while (value.isEmpty()) {
      var later = CompletableFuture.delayedExecutor(50, TimeUnit.MILLISECONDS);
      value = CompletableFuture.supplyAsync(poll, later).get();
    }
    return value.orElseThrow();
  }
}
