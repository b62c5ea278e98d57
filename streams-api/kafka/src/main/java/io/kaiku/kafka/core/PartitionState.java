package io.kaiku.kafka.core;

import io.kaiku.durable.core.rpc.FailedEvent;
import io.kaiku.durable.core.store.Ranges;
import java.util.List;

/**
 * What the owner of a Kafka partition commits for its successor.
 *
 * @param handled the number up to which all events are finished, which is the committed offset
 * @param finished the finished events beyond it; losing some causes only repeats
 * @param progressMs when an event was last finished, or 0
 */
public record PartitionState(
    long handled, Ranges finished, Owner owner, List<FailedEvent> failures, long progressMs) {

  /** See {@link io.kaiku.durable.core.rpc.BucketState}. */
  public record Owner(long token, boolean isActive, boolean onProbation) {}

  /** Returns the state of a partition with no progress beyond the number {@code handled}. */
  public static PartitionState after(long handled, long token) {
    return new PartitionState(handled, Ranges.EMPTY, new Owner(token, false, false), List.of(), 0);
  }
}
