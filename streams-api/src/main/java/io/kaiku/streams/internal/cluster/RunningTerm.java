package io.kaiku.streams.internal.cluster;

import io.kaiku.durable.core.consume.Tenure;
import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import io.kaiku.durable.core.rpc.Fence;
import io.kaiku.kernel.access.OwnedName;
import io.kaiku.streams.cluster.Term;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/** A {@link Tenure} as the application sees it. Thread-safe. */
public final class RunningTerm implements Term {
  private final Tenure tenure;
  private final OwnedName name;
  private final Fence fence;
  private final LongSupplier clock;
  private final CompletableFuture<Void> ended = new CompletableFuture<>();
  private final CompletableFuture<Void> lapsed = new CompletableFuture<>();

  /** For each table that it guards, the write that records its token. */
  private final Map<String, CompletableFuture<?>> recorded = new ConcurrentHashMap<>();

  RunningTerm(Tenure tenure, String site, OwnedName name, LongSupplier clock) {
    this.tenure = tenure;
    this.name = name;
    this.fence =
        Fence.of(OwnedName.topicOf(site), name.subscription(), tenure.bucket(), tenure.token());
    this.clock = clock;
  }

  /** Returns the bucket of a key. */
  public static int bucketOf(String key) {
    return BucketOffsets.bucketOf(key, 0);
  }

  public int bucket() {
    return tenure.bucket();
  }

  public Fence fence() {
    return fence;
  }

  @Override
  public long token() {
    return tenure.token();
  }

  @Override
  public boolean isValid() {
    return tenure.isValidAt(clock.getAsLong());
  }

  /** Returns whether it still has its lease, as it has while a hand-over waits for its work. */
  public boolean isLeased() {
    return tenure.isLeasedAt(clock.getAsLong());
  }

  @Override
  public boolean covers(String key) {
    return name.kind() == OwnedName.Kind.LEADER || bucketOf(key) == bucket();
  }

  @Override
  public void awaitEnd() {
    var unused = awaitEnd(Long.MAX_VALUE);
  }

  @Override
  public boolean awaitEnd(Duration timeout) {
    return awaitEnd(TimeUnit.MILLISECONDS.convert(timeout)) || !isValid();
  }

  /** Waits for the end for some time, and returns false if that passes first. */
  public boolean awaitEnd(long timeoutMs) {
    try {
      ended.get(timeoutMs, TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (TimeoutException | ExecutionException e) {
      return false;
    }
    return true;
  }

  /** Runs an action, which must not block, when the term ends. */
  void onEnd(Runnable action) {
    var unused = ended.thenRun(action);
  }

  /**
   * Runs an action, which must not block, when the work must stop at once: the lease has lapsed, or
   * a hand-over has waited for ten seconds.
   */
  public void onOverdue(Runnable action) {
    var unused = lapsed.thenRun(action);
    onEnd(
        () -> {
          var unusedTimer =
              lapsed
                  .copy()
                  .orTimeout(Leases.DURATION_MS, TimeUnit.MILLISECONDS)
                  .exceptionally(
                      late -> {
                        action.run();
                        return null;
                      });
        });
  }

  void end(boolean hasLapsed) {
    ended.complete(null);
    if (hasLapsed) {
      lapsed.complete(null);
    }
  }

  /** Returns the write that records the token in a table. A failed one is made again. */
  public CompletableFuture<?> recordIn(String table, Supplier<CompletableFuture<?>> write) {
    CompletableFuture<?> known = recorded.get(table);
    if (known == null || known.isCompletedExceptionally()) {
      // The write can block, and a second one does no harm.
      known = write.get();
      recorded.put(table, known);
    }
    return known;
  }

  @Override
  public String toString() {
    return "the term " + token() + " of " + name.subscription();
  }
}
