package io.kaiku.nats.server;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Runs one commit of a member at a time. All requests that arrive meanwhile share the next one. */
final class Commits {
  private static final long TIMEOUT_MS = 10_000;

  private final Context context;
  private final Supplier<CompletableFuture<Void>> commit;
  private boolean isRunning;
  private @Nullable CompletableFuture<Void> next;

  Commits(Context context, Supplier<CompletableFuture<Void>> commit) {
    this.context = context;
    this.commit = commit;
  }

  boolean isRunning() {
    return isRunning;
  }

  /** Returns a stage that completes when the acknowledgements so far are stored. */
  CompletionStage<?> request() {
    if (!isRunning) {
      return start();
    }
    if (next == null) {
      next = new CompletableFuture<>();
    }
    return next;
  }

  private CompletableFuture<Void> start() {
    CompletableFuture<Void> started = commit.get().orTimeout(TIMEOUT_MS, TimeUnit.MILLISECONDS);
    isRunning = true;
    context.after(
        started,
        (done, failure) -> {
          CompletableFuture<Void> waiting = next;
          isRunning = false;
          next = null;
          if (waiting != null) {
            var unused =
                start()
                    .handle(
                        (none, cause) ->
                            cause == null
                                ? waiting.complete(null)
                                : waiting.completeExceptionally(cause));
          }
        });
    return started;
  }
}
