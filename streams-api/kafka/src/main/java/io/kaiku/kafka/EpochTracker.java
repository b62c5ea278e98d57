package io.kaiku.kafka;

import io.kaiku.durable.core.store.Ranges;
import io.kaiku.kafka.core.PartitionState;
import java.util.Optional;

/**
 * Tracks the leader epoch that a member commits for one partition: the highest that it or an
 * earlier owner has read.
 *
 * <p>Kafka's consumer detects a truncation before the committed offset. The metadata of a commit
 * also refers to finished and failed events beyond that offset. A record of a higher epoch among
 * these shows that they have been replaced. Not thread-safe.
 */
final class EpochTracker {
  /** The number of the last event that the inherited state refers to. */
  private final long inherited;

  private Optional<Integer> epoch;

  EpochTracker(PartitionState state, Optional<Integer> epoch) {
    this.epoch = epoch;
    this.inherited =
        state.failures().stream()
            .filter(failure -> !failure.isRetry())
            .mapToLong(failure -> failure.event().number())
            .reduce(state.finished().isEmpty() ? 0 : state.finished().highest(), Math::max);
  }

  Optional<Integer> epoch() {
    return epoch;
  }

  /** Records the position after a record. Returns false if it has replaced an inherited event. */
  boolean advance(Position next) {
    if (next.epoch().orElse(-1) <= epoch.orElse(-1)) {
      return true;
    } else if (epoch.isPresent() && next.offset() <= inherited) {
      return false;
    } else if (next.offset() >= inherited) {
      // An unknown epoch stays so until here, because later inherited events may have a higher one.
      epoch = next.epoch();
    }
    return true;
  }

  /** Returns a state without the events from an offset on. */
  static PartitionState truncate(PartitionState state, long offset) {
    return new PartitionState(
        Math.min(state.handled(), offset),
        state.finished().intersect(Ranges.of(1, offset)),
        state.owner(),
        state.failures().stream().filter(failure -> failure.event().number() <= offset).toList(),
        state.progressMs());
  }
}
