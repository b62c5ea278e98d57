package io.kaiku.gossipsub.core.ordering;

import io.kaiku.gossipsub.core.ordering.OrderingEvent.Counter;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.id.PeerId;
import java.util.BitSet;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Puts authenticated batches into their streams, and delivers each event once and in order. */
final class StreamAssembler {

  /** Covers the rounding of two millisecond clocks in {@link NumberedStream#cutoffMs}. */
  private static final long CLOCK_SLACK_MS = 2;

  private final OrderingContext context;
  private final StreamTable streams;
  private final CopyFilter copies;

  StreamAssembler(OrderingContext context, CopyFilter copies) {
    this.context = context;
    this.streams = context.streams;
    this.copies = copies;
  }

  /**
   * Caches a batch of a remote peer, and delivers all that is in order now.
   *
   * @param sealedByMs a local time by which the batch had been sealed: now, unless its author has
   *     reported its age
   */
  NumberedStream add(Batch batch, PeerId from, long sealedByMs) {
    NumberedStream stream = streams.touch(batch.stream());
    stream.observe(batch, sealedByMs, context.nowMs());
    copies.onBatch(stream);
    if (!stream.lacks(batch)) {
      return stream;
    }
    if (batch.first() == stream.next) {
      advance(stream, batch, from);
    } else {
      streams.addPending(stream, batch, from);
    }
    if (!stream.isStarted()) {
      tryStart(stream, batch, context.nowMs() - sealedByMs);
    }
    drain(stream, batch);
    return stream;
  }

  /** Caches and delivers a batch of the local peer. */
  NumberedStream addLocal(Batch batch) {
    NumberedStream stream = streams.touch(batch.stream());
    stream.observe(batch, context.nowMs(), context.nowMs());
    if (batch.first() >= stream.next) {
      // Events before it can be missing only if their publish has failed.
      stream.next = batch.first();
      advance(stream, batch, context.self);
      streams.trim();
    }
    return stream;
  }

  /**
   * Starts a stream if it began after the join, or if its first cached batch is the first since.
   */
  private void tryStart(NumberedStream stream, Batch received, long ageMs) {
    long windowMs = copies.limitWindow(stream.id, context.windowMs(stream.id)) - ageMs;
    stream.cutoffMs =
        Math.max(stream.cutoffMs, received.header().timeMs() - windowMs - CLOCK_SLACK_MS);
    CachedBatch first = Objects.requireNonNull(stream.firstPending());
    if (received.header().startTimeMs() >= stream.cutoffMs) {
      stream.next = 1;
    } else if (first.first == 1
        || decode(first, received).header().previousTimeMs() < stream.cutoffMs) {
      stream.next = first.first;
    }
  }

  /**
   * Reports the first gap of a stream as missed, and delivers the batches behind it.
   *
   * @param olderHead a position that a neighbour reported from before the join, or 0. It is needed
   *     only if the stream is not started, because the start of the gap is not known then.
   */
  void skipGap(NumberedStream stream, long olderHead) {
    long end = stream.gapEnd();
    CachedBatch pending = stream.firstPending();
    Batch batch = pending == null ? null : pending.batch();
    long count;
    if (stream.isStarted()) {
      long endSeqno = batch == null ? stream.highestSeqno : batch.seqnoOf(0) - 1;
      count =
          end - stream.head() - copies.countDelivered(stream.id, stream.deliveredSeqno, endSeqno);
      stream.deliveredSeqno = endSeqno;
    } else if (copies.hasDelivered(stream.id)) {
      count = 0; // The stream has been arriving as plain copies, whose losses are not known.
    } else {
      count = olderHead > 0 && olderHead < end ? end - olderHead : 1;
    }
    stream.next = end + 1;
    if (count > 0) {
      context.count(stream.id.topic(), Counter.UNRECOVERED, count);
      context.router.emit(new OrderingEvent.Missed(stream.id, count));
    }
    drain(stream, batch);
  }

  /**
   * Delivers the batches at the position.
   *
   * @param decoded a batch that need not be decoded again, or null
   */
  private void drain(NumberedStream stream, @Nullable Batch decoded) {
    while (!stream.pending.isEmpty() && stream.pending.firstKey() <= stream.next) {
      CachedBatch.Pending pending = stream.pending.firstEntry().getValue();
      streams.removePending(stream, pending);
      // Only an author that signs two versions of its stream creates batches that overlap.
      if (pending.first == stream.next) {
        advance(stream, decode(pending, decoded), pending.from);
      }
    }
    streams.trim();
  }

  private void advance(NumberedStream stream, Batch batch, PeerId from) {
    CachedBatch cached = streams.addDelivered(stream, batch, context.nowMs());
    stream.advance(batch);
    context.slots.add(stream, batch, context.nowMs());
    if (!context.router.isFromBeforeRestart(batch.message())) {
      deliver(batch, cached, from);
    }
  }

  private void deliver(Batch batch, CachedBatch cached, PeerId from) {
    BitSet undelivered = copies.undelivered(batch);
    if (undelivered != null) {
      BitSet repeated = new BitSet();
      repeated.set(0, batch.count());
      repeated.andNot(undelivered);
      if (!repeated.isEmpty()) {
        context.router.emit(new OrderingEvent.Deliver(batch, cached, repeated, from, true));
      }
    }
    BitSet included = withoutOversized(batch, undelivered);
    if (included == null || !included.isEmpty()) {
      context.router.emit(new OrderingEvent.Deliver(batch, cached, included, from, false));
    }
  }

  private static Batch decode(CachedBatch cached, @Nullable Batch decoded) {
    return decoded != null && decoded.first() == cached.first ? decoded : cached.batch();
  }

  private @Nullable BitSet withoutOversized(Batch batch, @Nullable BitSet included) {
    String topic = batch.stream().topic();
    int maxBytes = context.router.maxEventBytes(topic);
    if (batch.largestEventBytes() <= maxBytes) {
      return included;
    }
    BitSet allowed = new BitSet();
    for (int i = 0; i < batch.count(); i++) {
      allowed.set(i, batch.entry(i).size() <= maxBytes);
    }
    context.count(topic, Counter.TOO_LARGE, batch.count() - allowed.cardinality());
    if (included != null) {
      allowed.and(included);
    }
    return allowed;
  }
}
