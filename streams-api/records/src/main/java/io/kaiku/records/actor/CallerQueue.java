package io.kaiku.records.actor;

import io.kaiku.records.core.SlotId;
import io.kaiku.streams.RecordException;
import io.kaiku.streams.internal.spi.ApiStages;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;

/**
 * Limits the application's unfinished operations, and runs those of one slot in order. That cannot
 * be left to the state machine, because an update calls the application between its read and its
 * write. Returned stages complete on virtual threads. Thread-safe.
 */
public final class CallerQueue {
  static final int MAX_OPERATIONS = 1_024;

  private final Semaphore permits = new Semaphore(MAX_OPERATIONS);

  /** Completes when the last operation of a slot has ended, in whatever way. */
  private final Map<SlotId, CompletableFuture<Void>> tails = new ConcurrentHashMap<>();

  CallerQueue() {}

  /** Runs an operation now, or fails if too many are unfinished. */
  public <T> CompletionStage<T> run(Supplier<CompletionStage<T>> operation) {
    return permits.tryAcquire()
        ? runAfter(CompletableFuture.completedFuture(null), operation, () -> {})
        : overloaded();
  }

  /** Like {@link #run}, but after the earlier operations of a slot. */
  public <T> CompletionStage<T> runInOrder(SlotId slot, Supplier<CompletionStage<T>> operation) {
    if (!permits.tryAcquire()) {
      return overloaded();
    }
    var ended = new CompletableFuture<Void>();
    CompletableFuture<Void> previous = tails.put(slot, ended);
    return runAfter(
        previous == null ? CompletableFuture.completedFuture(null) : previous,
        operation,
        () -> {
          tails.remove(slot, ended);
          ended.complete(null);
        });
  }

  private <T> CompletionStage<T> runAfter(
      CompletionStage<Void> previous, Supplier<CompletionStage<T>> operation, Runnable onEnd) {
    var result = new CompletableFuture<T>();
    var unused =
        previous
            .thenCompose(none -> operation.get())
            .whenCompleteAsync(
                (value, failure) -> {
                  permits.release();
                  onEnd.run();
                  if (failure == null) {
                    result.complete(value);
                  } else {
                    result.completeExceptionally(ApiStages.cause(failure));
                  }
                },
                ApiStages::runCallback);
    return ApiStages.inCallerContext(result);
  }

  private static <T> CompletionStage<T> overloaded() {
    return CompletableFuture.failedFuture(
        new RecordException(
            MAX_OPERATIONS + " operations on shared records are unfinished",
            "wait for their results before starting more",
            false));
  }
}
