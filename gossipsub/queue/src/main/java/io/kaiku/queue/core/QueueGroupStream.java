package io.kaiku.queue.core;

import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.Stream;

/**
 * What a member of a queue group knows of one publisher's stream. Not thread-safe.
 *
 * <p>The events of a bucket finish out of order. All events up to the bucket's <em>position</em>
 * are finished. Between the position and the <em>frontier</em>, all are finished except those
 * listed as <em>open</em>. This state grows with the unfinished events, and not with those that
 * overtake a failing key.
 */
final class QueueGroupStream {
  final Bytes id;

  /**
   * For each bucket, the highest event that has finished here since {@link
   * MemberBacklog#updateProgress}, or 0.
   */
  final long[] newlyFinished = new long[Buckets.COUNT];

  /** The first and the last event that this member has received; 0 if there is none. */
  long began;

  long received;

  /** The last event that this member had received when it began to leave. */
  long cutoff;

  /** The first and the last event that the other members are known to have received. */
  long firstReported = Long.MAX_VALUE;

  long lastReported;
  long activeMs;

  private final long[] frontiers = new long[Buckets.COUNT];
  private final List<List<Long>> open =
      new ArrayList<>(Collections.nCopies(Buckets.COUNT, List.of()));

  QueueGroupStream(Bytes id, long activeMs) {
    this.id = id;
    this.activeMs = activeMs;
  }

  long position(int bucket) {
    return open(bucket).isEmpty() ? frontiers[bucket] : open(bucket).getFirst() - 1;
  }

  long frontier(int bucket) {
    return frontiers[bucket];
  }

  /** Returns the unfinished events up to the frontier, in ascending order. */
  List<Long> open(int bucket) {
    return open.get(bucket);
  }

  boolean isPassed(int bucket, long sequence) {
    return sequence <= frontiers[bucket] && Collections.binarySearch(open(bucket), sequence) < 0;
  }

  /** Records that the events of a bucket are finished up to a position. */
  void pass(int bucket, long position) {
    pass(bucket, position, List.of());
  }

  /**
   * Records that the events of a bucket are finished up to a frontier, apart from an ascending list
   * of them.
   */
  void pass(int bucket, long frontier, List<Long> except) {
    if (!except.isEmpty() || !open(bucket).isEmpty()) {
      open.set(
          bucket,
          Stream.concat(
                  except.stream().filter(sequence -> !isPassed(bucket, sequence)),
                  open(bucket).stream().filter(sequence -> sequence > frontier))
              .toList());
    }
    frontiers[bucket] = Math.max(frontiers[bucket], frontier);
  }

  /** Forgets which events beyond the position of a bucket are finished, so they may be repeated. */
  void forgetAhead(int bucket) {
    frontiers[bucket] = position(bucket);
    open.set(bucket, List.of());
  }
}
