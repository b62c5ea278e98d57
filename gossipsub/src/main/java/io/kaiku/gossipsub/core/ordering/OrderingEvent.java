package io.kaiku.gossipsub.core.ordering;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.id.PeerId;
import java.util.BitSet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** An output of {@link StreamDelivery} for the local peer. */
public sealed interface OrderingEvent {

  /**
   * Delivers the next events of a stream.
   *
   * @param cached the batch in the cache, from which a slow subscriber can read it later
   * @param included the indices of the events to deliver; null for all. It must not be modified.
   * @param from the peer from which the batch was received; the local peer for its own batches
   * @param repeated whether these events have been delivered as plain copies. They are then only
   *     for the subscribers that ignore plain messages, which have no subject or position.
   */
  record Deliver(
      Batch batch, CachedBatch cached, @Nullable BitSet included, PeerId from, boolean repeated)
      implements OrderingEvent {

    /** Returns the number of events to deliver. */
    public int count() {
      return included == null ? batch.count() : included.cardinality();
    }

    /** Returns the first index from {@code index} on that is to be delivered, or -1. */
    public int next(int index) {
      return included != null ? included.nextSetBit(index) : index < batch.count() ? index : -1;
    }
  }

  /** The next events of a stream cannot be recovered, and will never be delivered. */
  record Missed(StreamId stream, long count) implements OrderingEvent {}

  /**
   * Requests the check of repaired batches with {@link Batch#areAuthentic}. The result goes to
   * {@link StreamDelivery#onVerified}.
   */
  record Verify(long ticket, List<Batch> batches) implements OrderingEvent {}

  /** Requests that each event of a local batch is published as a plain message too. */
  record SendCopies(Batch batch) implements OrderingEvent {}

  /** A topic that this peer publishes to has a subscriber without streams. */
  record CopiesStarted(String topic, PeerId subscriber) implements OrderingEvent {}

  /** The peer closes although a subscriber has not confirmed its last events. */
  record Unconfirmed(String topic, PeerId subscriber) implements OrderingEvent {}

  /** Adds to a metric of a topic. */
  record Counted(String topic, Counter counter, long count) implements OrderingEvent {}

  /** The metrics of event streams. Their names are exported and must not change. */
  enum Counter {
    /** Gaps for which a repair was requested. */
    GAPS,
    /** Repair requests sent. */
    REPAIR_REQUESTS,
    /** Events received through repairs. */
    REPAIRED,
    /** Events sent in repairs. */
    SERVED,
    /** Repairs that were forged, or were not received in time. */
    REPAIR_FAILURES,
    /** Repair requests and heads that were refused because a peer exceeded its limit. */
    THROTTLED,
    /** Events that could not be recovered. */
    UNRECOVERED,
    /** Events that were dropped because they exceed the topic's size limit. */
    TOO_LARGE,
    /** Plain copies published. */
    COPIES,
    /** Streams whose position was dropped to stay within the limits. */
    FORGOTTEN
  }
}
