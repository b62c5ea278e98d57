package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.Duplicates;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Trimming;
import io.kaiku.durable.core.store.Ranges;
import java.util.ArrayDeque;
import java.util.Deque;

/**
 * Applies the maximum number and size of events to a {@linkplain Trimming trimmed} topic. Removed
 * events do not count, so it discards only while the {@link Trimmer} has caught up, and only among
 * the events that the trimmer has judged.
 */
final class TrimLimits {
  private static final long STEP_BYTES = 2 << 20;

  /** The size is measured again after the topic has grown by about one part in so many. */
  private static final int MEASUREMENTS = 8;

  private final KeeperContext context;
  private final StreamIndex streams;
  private final Trimmer trimmer;

  /** The streams that the measurement has yet to read, the newest first. */
  private final Deque<KeptStream> unmeasured = new ArrayDeque<>();

  /** The next event to measure in the first of those streams. */
  private long next;

  private long measuredBytes;

  /** The sum of the streams' ends, and the limit, at the start of the last measurement. */
  private long measuredEnds;

  private long measuredLimit;

  TrimLimits(KeeperContext context, StreamIndex streams, Trimmer trimmer) {
    this.context = context;
    this.streams = streams;
    this.trimmer = trimmer;
  }

  /** Returns whether the topic refuses new events, after some that are on their way to it. */
  boolean isFull(long admitted) {
    long maxEvents = context.order.trimming().maxEvents();
    if (context.manifest.retention().discardsOldest()
        || streams.retained() + admitted < maxEvents) {
      return false;
    }
    var unused = trimmer.step();
    return streams.retained() + admitted >= maxEvents;
  }

  /**
   * Discards the oldest events beyond the maximum number. A topic that refuses new events instead
   * keeps a surplus, which the last batch or a lower limit can cause.
   */
  void enforceMaxEvents() {
    long room = context.order.trimming().maxEvents();
    if (room == 0
        || !context.manifest.retention().discardsOldest()
        || streams.retained() <= room
        || !trimmer.catchUp()) {
      return;
    }
    for (KeptStream stream : streams.newestFirst()) {
      long end = trimmer.judgedIn(stream);
      if (!Ranges.of(1, end).minus(stream.gone).minus(stream.duplicates.counted()).isEmpty()) {
        return;
      }
      long retained = stream.retainedIn(0, end);
      if (retained > room) {
        streams.markGone(stream, Ranges.of(1, beforeLast(room, stream, end)));
      }
      room = Math.max(0, room - retained);
    }
  }

  /** Returns the highest number that is certainly followed by some events, up to an end. */
  private static long beforeLast(long events, KeptStream stream, long end) {
    long low = stream.gone.runEnd(1);
    for (long high = end; low < high; ) {
      long middle = high - (high - low) / 2;
      if (stream.retainedIn(middle, end) >= events) {
        low = middle;
      } else {
        high = middle - 1;
      }
    }
    Duplicates.Run interpolated = stream.duplicates.all().runAt(low + 1);
    return interpolated == null || interpolated.isPure() ? low : interpolated.first() - 1;
  }

  /**
   * Discards the oldest events beyond the maximum size. The estimate of the size only starts a
   * measurement, which reads the events from the newest on. Returns false if that needs another
   * step.
   */
  boolean enforceMaxBytes() {
    Manifest.Retention retention = context.manifest.retention();
    if (!retention.discardsOldest()
        || context.store.bytes() <= retention.maxBytes()
        || context.order.trimming().equals(Trimming.NONE)) {
      unmeasured.clear();
      return true;
    }
    if (unmeasured.isEmpty()) {
      startMeasurement(retention.maxBytes());
    }
    for (long readBytes = 0; !unmeasured.isEmpty() && readBytes < STEP_BYTES; ) {
      readBytes += StreamIndex.READ_BYTES + measureNext(retention.maxBytes());
    }
    return unmeasured.isEmpty();
  }

  private void startMeasurement(long maxBytes) {
    if (streams.retainedBytes() <= maxBytes || !trimmer.catchUp()) {
      return;
    }
    long ends = streams.all().stream().mapToLong(trimmer::judgedIn).sum();
    if (maxBytes != measuredLimit
        || Math.abs(ends - measuredEnds) > streams.held() / MEASUREMENTS) {
      measuredEnds = ends;
      measuredLimit = maxBytes;
      measuredBytes = 0;
      unmeasured.addAll(streams.newestFirst());
      next = unmeasured.isEmpty() ? 0 : trimmer.judgedIn(unmeasured.getFirst());
    }
  }

  /** Adds the retained events of one record, and returns how many bytes it has read. */
  private long measureNext(long maxBytes) {
    KeptStream stream = unmeasured.getFirst();
    next = stream.removed.previousAbsent(next);
    if (next <= stream.gone.runEnd(1)) {
      unmeasured.removeFirst();
      next = unmeasured.isEmpty() ? 0 : trimmer.judgedIn(unmeasured.getFirst());
      return 0;
    }
    if (stream.gone.contains(next)) {
      next = Ranges.of(1, next).minus(stream.gone).highest();
      return 0;
    }
    KeptBatch record = KeptBatch.read(context.store, stream.id, next);
    if (record == null) {
      unmeasured.clear();
      return 0;
    }
    for (; next >= record.first(); next = stream.removed.previousAbsent(next - 1)) {
      int index = (int) (next - record.first());
      measuredBytes +=
          record.isDuplicate(index) || stream.gone.contains(next)
              ? 0
              : record.entry(index).encodedSize();
      if (measuredBytes > maxBytes) {
        streams.markGone(unmeasured.removeFirst(), Ranges.of(1, next));
        unmeasured.forEach(older -> streams.markGone(older, Ranges.of(1, older.stable)));
        unmeasured.clear();
        break;
      }
    }
    return record.size();
  }
}
