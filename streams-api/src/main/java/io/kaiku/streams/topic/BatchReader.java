package io.kaiku.streams.topic;

import io.kaiku.gossipsub.core.ordering.CachedBatch;
import io.kaiku.gossipsub.core.ordering.OrderingEvent;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.streams.internal.NumberedEvent;
import java.util.BitSet;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Reads the events of a batch for one subscriber. Before the first event is read, it can release
 * the batch and read it from the repair cache later. Not thread-safe.
 */
final class BatchReader {

  private final CachedBatch cached;
  private final @Nullable BitSet included;
  private final NumberedEvent.Origin origin;
  private @Nullable Batch batch;
  private int next;

  BatchReader(OrderingEvent.Deliver events, NumberedEvent.Origin origin) {
    this.cached = events.cached();
    this.included = events.included();
    this.origin = origin;
    this.batch = events.batch();
    this.next = events.next(0);
  }

  /**
   * Returns the size of all events, which it retains even if it reads only some. Call it before
   * {@link #release}.
   */
  long eventBytes() {
    return Objects.requireNonNull(batch).totalEventBytes();
  }

  /** Stops retaining the batch. */
  void release() {
    batch = null;
  }

  boolean isReleased() {
    return batch == null;
  }

  /** Returns whether the batch has been released and can no longer be read. */
  boolean isEvicted() {
    return batch == null && cached.isEvicted();
  }

  /** Retains a released batch again. Returns false if it has been evicted. */
  boolean reload() {
    batch = cached.read();
    return batch != null;
  }

  /** Returns the next event. The caller must know that there is one. */
  NumberedEvent next() {
    int index = next;
    next = included == null ? index + 1 : included.nextSetBit(index + 1);
    return NumberedEvent.of(origin, Objects.requireNonNull(batch), index);
  }
}
