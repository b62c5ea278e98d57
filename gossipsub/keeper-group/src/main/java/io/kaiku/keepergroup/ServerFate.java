package io.kaiku.keepergroup;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Why a server has to stop. The first reason counts. Thread-safe. */
final class ServerFate {
  /** A reason to stop. */
  sealed interface Cause {}

  /** The server must be replaced, although nothing has failed. */
  record Reload() implements Cause {}

  /** The group has removed this copy of the log. */
  record Removed() implements Cause {}

  record Failed(Throwable error) implements Cause {}

  private final CompletableFuture<Cause> cause = new CompletableFuture<>();

  void stop(Cause reason) {
    cause.complete(reason);
  }

  void fail(Throwable error) {
    stop(new Failed(error));
  }

  boolean isStopped() {
    return cause.isDone();
  }

  Cause cause() {
    return cause.join();
  }

  void onStop(Runnable action) {
    var unused = cause.thenRun(action);
  }

  /** Waits for some time, or until the server stops. */
  void pause(long millis) throws InterruptedException {
    try {
      cause.get(millis, TimeUnit.MILLISECONDS);
    } catch (TimeoutException | ExecutionException e) {
      // The server is still running.
    }
  }
}
