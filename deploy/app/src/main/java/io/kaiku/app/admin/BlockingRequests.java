package io.kaiku.app.admin;

import io.kaiku.app.cli.JsonFields;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;

/** Runs a limited number of requests that block, each on a virtual thread. Thread-safe. */
final class BlockingRequests {
  private static final int MAX_RUNNING = 8;

  private final String plural;
  private final Semaphore permits = new Semaphore(MAX_RUNNING);

  /**
   * Creates a limit. {@code plural} names the requests in the error message, such as "searches".
   */
  BlockingRequests(String plural) {
    this.plural = plural;
  }

  /** Responds with the result of some work, or with 503 if too many requests are running. */
  void serve(HttpCall call, Supplier<JsonFields> work) {
    if (permits.tryAcquire()) {
      call.respondWith(
          CompletableFuture.supplyAsync(work, Thread::startVirtualThread)
              .whenComplete((result, failure) -> permits.release()));
    } else {
      call.reject(503, MAX_RUNNING + " " + plural + " are already running; try again later");
    }
  }
}
