package io.kaiku.durable.core.rpc;

import io.kaiku.kernel.queue.KeyedQueue;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What the owner of a bucket leaves for its successor, apart from the position. Only the owner
 * writes it, so the latest one replaces all others.
 *
 * @param token the fencing token of the owner's lease
 * @param revision rises with each change by that owner
 * @param owned false once the owner has finished its calls, so a successor that reads true follows
 *     a crash
 * @param onProbation whether the owner has itself taken the bucket over after a recent crash
 */
public record BucketState(
    int bucket,
    long token,
    long revision,
    boolean owned,
    boolean onProbation,
    List<FailedEvent> failures) {
  /**
   * The most failures in one state. It exceeds the limit of failing keys, because calls that were
   * already running can fail after a bucket has reached that limit.
   */
  public static final int MAX_FAILURES = 2 * KeyedQueue.MAX_FAILING_KEYS;

  public boolean replaces(@Nullable BucketState other) {
    return other == null
        || token > other.token
        || (token == other.token && revision > other.revision);
  }

  public BucketState withoutFailures() {
    return new BucketState(bucket, token, revision, owned, onProbation, List.of());
  }
}
