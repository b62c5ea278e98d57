package io.kaiku.streams.bus;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.streams.internal.flow.ApiFutures;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Sends a few declarations at a time. A keeper syncs its disk for each new topic, so hundreds at
 * once would delay its publishers and exceed their own timeouts. Thread-safe.
 */
final class DeclarationQueue {
  static final int MAX_RUNNING = 8;

  private final Queue<CompletableFuture<Boolean>> waiting = new ArrayDeque<>();
  private int running;

  /** Runs a declaration in its turn. */
  <R> CompletionStage<R> submit(Supplier<CompletionStage<R>> declaration) {
    return turn()
        .thenCompose(granted -> declaration.get())
        .whenCompleteAsync(
            (result, failure) -> finish(failure).forEach(next -> next.complete(true)),
            ApiFutures::runCallback);
  }

  private synchronized CompletableFuture<Boolean> turn() {
    var turn = new CompletableFuture<Boolean>();
    if (running < MAX_RUNNING) {
      running++;
      turn.complete(true);
    } else {
      waiting.add(turn);
    }
    return turn;
  }

  /**
   * Ends a declaration, and returns the waiting ones that may start now. During an outage all of
   * them start, so that their timeouts do not add up.
   */
  private synchronized List<CompletableFuture<Boolean>> finish(@Nullable Throwable failure) {
    boolean isOutage =
        failure != null
            && ApiFutures.cause(failure) instanceof DurableFailure known
            && !known.isRefused()
            && !known.isDenied();
    running--;
    List<CompletableFuture<Boolean>> next = new ArrayList<>();
    while (!waiting.isEmpty() && (isOutage || running < MAX_RUNNING)) {
      running++;
      next.add(waiting.remove());
    }
    return next;
  }
}
