package io.kaiku.queue.core;

import io.kaiku.queue.core.ShareLimit.WhenFull;
import java.util.LinkedHashSet;
import java.util.SequencedSet;
import org.jspecify.annotations.Nullable;

/**
 * Applies a consumer's buffer to the events that arrive for its share of a queue group. Not
 * thread-safe.
 *
 * <p>The events that a member inherits with a bucket do not count, because they do not show that
 * its handler is slow. The backlog of one crashed member could otherwise make all others fail in
 * turn.
 */
final class ShareBuffer<E> {
  private final long maxBacklogBytes;
  private final SequencedSet<QueueGroupJob<E>> waiting = new LinkedHashSet<>();
  private ShareLimit limit = ShareLimit.NONE;
  private long maxBytes = Long.MAX_VALUE;
  private long bytes;

  ShareBuffer(long maxBacklogBytes) {
    this.maxBacklogBytes = maxBacklogBytes;
  }

  ShareLimit limit() {
    return limit;
  }

  void setLimit(ShareLimit next) {
    limit = next;
    maxBytes = Math.min(next.bytes(), maxBacklogBytes);
  }

  boolean failsWhenFull() {
    return limit.whenFull() == WhenFull.FAIL;
  }

  boolean hasRoomFor(QueueGroupJob<E> job) {
    return waiting.size() < limit.events() && bytes + job.bytes() <= maxBytes;
  }

  void add(QueueGroupJob<E> job) {
    if (limit.whenFull() != WhenFull.SPILL) {
      job.buffered = true;
      waiting.add(job);
      bytes += job.bytes();
    }
  }

  /** Returns the next event to drop, or null if all fit. */
  @Nullable QueueGroupJob<E> excess() {
    if (waiting.isEmpty() || (waiting.size() <= limit.events() && bytes <= maxBytes)) {
      return null;
    }
    QueueGroupJob<E> newest = waiting.getLast();
    if (limit.whenFull() != WhenFull.DROP_OLDEST || newest.bytes() > maxBytes) {
      return newest;
    }
    // The newest event stays even if the running ones leave no room for it.
    return waiting.size() > 1 ? waiting.getFirst() : null;
  }

  void onStarted(QueueGroupJob<E> job) {
    if (job.buffered) {
      waiting.remove(job);
    }
  }

  void remove(QueueGroupJob<E> job) {
    if (job.buffered) {
      job.buffered = false;
      waiting.remove(job);
      bytes -= job.bytes();
    }
  }
}
