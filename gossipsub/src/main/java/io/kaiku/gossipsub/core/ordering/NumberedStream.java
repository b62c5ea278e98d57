package io.kaiku.gossipsub.core.ordering;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamControl;
import io.kaiku.gossipsub.core.rpc.StreamId;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * What this peer knows of one stream: its position, and the cached batches before and after it.
 * Only authenticated batches change it.
 *
 * <p>A stream is <em>started</em> once this peer knows the first event that it has to deliver: the
 * first that was published after it joined the topic. No clocks are compared for this. A batch that
 * arrives a time D after the join was sealed no later than it arrives, so the join was no earlier
 * than the batch's timestamp minus D on the publisher's clock. That bound is the {@link #cutoffMs}.
 * It can be early by the time that the batch spent in transit and in caches, but it is never late.
 */
final class NumberedStream {

  final StreamId id;
  final StreamTable.Source source;

  final CachedBatches delivered = new CachedBatches();

  /** The batches that wait behind a gap, by their first number. */
  final NavigableMap<Long, CachedBatch.Pending> pending = new TreeMap<>();

  /** The number of the next event to deliver; 0 until the stream is started. */
  long next;

  /** The highest number in any batch so far. */
  long highest;

  /** The gossipsub sequence number of the event {@link #highest}. */
  long highestSeqno;

  /** The gossipsub sequence number of the last event that was delivered. */
  long deliveredSeqno;

  /** The earliest time, by the publisher's clock, at which this peer may have joined the topic. */
  long cutoffMs = Long.MIN_VALUE;

  /** When the last batch was received, by the local clock. */
  long receivedMs;

  /** The cost of all cached batches; the next field counts those behind a gap. */
  long bytes;

  long pendingBytes;

  /** The number of heartbeats since the position last changed. */
  int quietHeartbeats;

  /** The time slot of the last batch that was added to one, and that batch's last number. */
  TimeSlots.@Nullable Slot slot;

  long slotHead;

  /** The number of the last event of a local stream for which a plain copy was requested. */
  long copied;

  /** The least observed difference between the local clock and the publisher's. */
  private long clockOffsetMs = Long.MAX_VALUE;

  private long headTimeMs;

  /**
   * The end of the last batch in which the validator has accepted an event, and that batch's time.
   */
  long accepted;

  private long acceptedTimeMs;

  NumberedStream(StreamId id, StreamTable.Source source) {
    this.id = id;
    this.source = source;
    this.highestSeqno = id.seqnoFloor();
    this.deliveredSeqno = id.seqnoFloor();
  }

  boolean isStarted() {
    return next > 0;
  }

  /** Returns the number of the last event that was delivered or given up; 0 if there is none. */
  long head() {
    return Math.max(0, next - 1);
  }

  /** Returns whether a batch has proved that events are missing. */
  boolean hasGap() {
    return highest >= next;
  }

  /** Returns the first batch behind the gap, or null if none is cached. */
  @Nullable CachedBatch firstPending() {
    return pending.isEmpty() ? null : pending.firstEntry().getValue();
  }

  /** Returns the first cached batch that has this event or a later one, or null. */
  @Nullable CachedBatch cachedFrom(long event) {
    int found = delivered.find(event);
    if (found < delivered.size()) {
      return delivered.get(found);
    }
    var entry = pending.floorEntry(event);
    entry = entry != null && entry.getValue().last() >= event ? entry : pending.higherEntry(event);
    return entry == null ? null : entry.getValue();
  }

  /** Returns whether a batch is neither cached nor behind the position. */
  boolean lacks(Batch batch) {
    return batch.first() >= next && (pending.isEmpty() || !pending.containsKey(batch.first()));
  }

  /** Returns whether a delivered batch up to an event is still cached. */
  boolean retainsUpTo(long event) {
    return delivered.size() > 0 && delivered.first(0) <= event;
  }

  /** Returns the number of the last event of the gap. */
  long gapEnd() {
    return pending.isEmpty() ? highest : pending.firstKey() - 1;
  }

  /** Records what a batch reveals about the extent of the stream and the publisher's clock. */
  void observe(Batch batch, long sealedByMs, long nowMs) {
    receivedMs = nowMs;
    clockOffsetMs = Math.min(clockOffsetMs, sealedByMs - batch.header().timeMs());
    if (batch.last() > highest) {
      highest = batch.last();
      highestSeqno = batch.seqnoOf(batch.count() - 1);
    }
  }

  /** Moves the position past a batch. */
  void advance(Batch batch) {
    next = batch.last() + 1;
    deliveredSeqno = batch.seqnoOf(batch.count() - 1);
    headTimeMs = batch.header().timeMs();
    quietHeartbeats = 0;
  }

  /** Returns a lower bound for the time since the publisher's clock showed {@code timeMs}. */
  long ageMs(long timeMs, long nowMs) {
    return Math.max(0, nowMs - clockOffsetMs - timeMs);
  }

  /** Records a batch with an accepted event, and starts the retention of all up to it. */
  void accept(Batch batch, long nowMs) {
    if (batch.first() > accepted) {
      for (int i = delivered.find(accepted + 1);
          i < delivered.size() && delivered.first(i) <= batch.first();
          i++) {
        delivered.restartRetention(i, nowMs);
      }
      accepted = batch.last();
      acceptedTimeMs = batch.header().timeMs();
      quietHeartbeats = 0;
    }
  }

  /** Returns the position without the batches at its end in which no event has been accepted. */
  StreamControl.Head toAcceptedHead(long nowMs) {
    return new StreamControl.Head(id, accepted, ageMs(acceptedTimeMs, nowMs));
  }

  StreamControl.Head toHead(long nowMs) {
    return new StreamControl.Head(id, head(), ageMs(headTimeMs, nowMs));
  }
}
