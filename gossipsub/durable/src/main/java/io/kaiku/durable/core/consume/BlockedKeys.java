package io.kaiku.durable.core.consume;

import io.kaiku.durable.core.client.MemoryShare;
import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.kernel.queue.KeyedQueue;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Keeps the events of failing keys from filling the queue of a durable consumer, so that it can
 * read on for the other keys.
 *
 * <p>When the queue is full, a failing key with a long backlog is <em>deferred</em>: its backlog
 * leaves the queue, and only the numbers of its further events are noted, in {@link
 * DeferredEvents}. The key <em>resumes</em> when its queued jobs are finished. If the failing
 * events themselves fill the queue, it grows with memory that the process lends.
 */
public final class BlockedKeys {
  /** The most runs of blocked events in a consumer. Beyond it, their largest buckets wait. */
  public static final int MAX_RUNS = 262_144;

  /** How much of a backlog stays queued. A key that fails often would otherwise read too often. */
  private static final long KEPT_BYTES = 64 << 10;

  private static final int BORROWED_STEP_BYTES = 4 << 20;

  private final KeyedQueue<MemberJob> queue;
  private final MemoryShare memory;

  /** The deferred keys of each bucket. Each has a job in the queue, which bounds their number. */
  private final List<Set<String>> deferred =
      Stream.<Set<String>>generate(LinkedHashSet::new).limit(BucketOffsets.BUCKETS).toList();

  private long buckets;
  private int borrowedBytes;

  public BlockedKeys(KeyedQueue<MemberJob> queue, MemoryShare memory) {
    this.queue = queue;
    this.memory = memory;
  }

  /** Returns the size of the queue at which no more is read. */
  public long maxBytes() {
    return ReadWindow.MAX_BYTES + borrowedBytes;
  }

  /** Returns the buckets with a deferred key. */
  long buckets() {
    return buckets;
  }

  public boolean isDeferred(int bucket, String key) {
    return BucketOffsets.contains(buckets, bucket) && deferred.get(bucket).contains(key);
  }

  /**
   * Makes room in a full queue, as far as failing keys are the cause.
   *
   * @param onDeferred takes each job that has left the queue, in the order of their numbers
   */
  public void makeRoom(Consumer<MemberJob> onDeferred) {
    defer(KEPT_BYTES, onDeferred);
    if (isCrowded() && queue.policy().isUnlimited()) {
      int wanted = (int) (queue.bytes() - ReadWindow.MAX_BYTES) + 2 * BORROWED_STEP_BYTES;
      while (wanted > borrowedBytes && !memory.resize(wanted)) {
        wanted -= BORROWED_STEP_BYTES;
      }
      borrowedBytes = Math.max(borrowedBytes, wanted);
    }
    if (isCrowded()) {
      defer(0, onDeferred);
    }
  }

  private boolean isCrowded() {
    return queue.failing() != 0 && queue.bytes() > maxBytes() - BORROWED_STEP_BYTES / 2;
  }

  private void defer(long keptBytes, Consumer<MemberJob> onDeferred) {
    // The retry of a dead letter lies behind the position, so it could not be read again.
    List<MemberJob> jobs =
        queue.behindFailed(keptBytes).stream()
            .filter(job -> job.letter() == null)
            .sorted(Comparator.comparingLong(job -> job.first))
            .toList();
    for (MemberJob job : jobs) {
      queue.remove(job);
      deferred.get(job.bucket()).add(job.key());
      buckets |= 1L << job.bucket();
      onDeferred.accept(job);
    }
  }

  /**
   * Resumes the deferred keys that have no job left, and returns unused memory. Returns the buckets
   * of those keys, whose {@link DeferredEvents} the caller must resume before it reads on.
   */
  public long takeResumed() {
    long resumed =
        BucketOffsets.filter(
            buckets, bucket -> deferred.get(bucket).removeIf(key -> !queue.contains(key)));
    buckets = BucketOffsets.filter(buckets, bucket -> !deferred.get(bucket).isEmpty());
    if (borrowedBytes > 0 && (queue.failing() == 0 || queue.bytes() < maxBytes() / 4)) {
      borrowedBytes = queue.failing() == 0 ? 0 : borrowedBytes / 2;
      var unused = memory.resize(borrowedBytes);
    }
    return resumed;
  }
}
