package io.kaiku.kafka;

import io.kaiku.harness.Wait;
import java.time.Duration;
import java.util.concurrent.Future;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** {@link Wait} with a timeout that allows for the restart of a broker. */
final class Await {
  static final Duration TIMEOUT = Duration.ofSeconds(150);

  private Await() {}

  static <T extends @Nullable Object> T result(Future<T> future) {
    return Wait.value(future, TIMEOUT);
  }

  static void until(String description, BooleanSupplier condition) {
    Wait.until(description, TIMEOUT, condition);
  }
}
