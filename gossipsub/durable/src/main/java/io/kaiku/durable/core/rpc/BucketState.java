package io.kaiku.durable.core.rpc;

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
   * The most failures in one state, which every keeper enforces. Further events stay unfinished,
   * but the next owner of the bucket starts their attempts anew.
   */
  public static final int MAX_FAILURES = 32;

  public boolean replaces(@Nullable BucketState other) {
    return other == null
        || token > other.token
        || (token == other.token && revision > other.revision);
  }

  public BucketState withoutFailures() {
    return new BucketState(bucket, token, revision, owned, onProbation, List.of());
  }
}
