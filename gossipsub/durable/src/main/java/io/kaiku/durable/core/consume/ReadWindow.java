package io.kaiku.durable.core.consume;

import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.kernel.queue.KeyedQueue;
import java.util.Comparator;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/**
 * Decides when a member reads, and for which buckets, so that a blocked bucket neither exhausts its
 * memory nor delays the others.
 *
 * <p>If {@link BlockedKeys} cannot make room, a blocked bucket that has too much queued is
 * <em>parked</em>: the member reads on, and leaves the bucket's events at the keepers. When half of
 * its queue is gone, or one of its deferred keys resumes, the bucket is <em>behind</em>. The member
 * then reads in turns for those buckets and for the others, until they meet.
 */
public final class ReadWindow {
  /** No more is read while this much is queued. The page that is on its way can exceed it. */
  public static final long MAX_BYTES = 8 << 20;

  /** How many jobs are read ahead of a busy handler. */
  public static final int READ_AHEAD_JOBS = 1_024;

  /** A bucket also counts as blocked when a job has waited this long beside a free handler. */
  private static final long SLOW_MS = 5_000;

  /**
   * A bucket that is taken over starts as <em>behind</em> if it lags by at least this many events.
   */
  private static final long FAR_EVENTS = 100_000;

  /**
   * A turn lasts until a batch has arrived, within these bounds, because a new turn discards the
   * page that is on its way.
   */
  private static final long MIN_TURN_MS = 1_000;

  private static final long MAX_TURN_MS = 30_000;

  private final KeyedQueue<MemberJob> queue;
  private final MemberPosition position;
  private final BlockedKeys keys;
  private final Consumer<MemberJob> drop;
  private final long[] resumeBytes = new long[BucketOffsets.BUCKETS];

  private long active;
  private long parked;
  private long behind;
  private boolean catchesUp;
  private long turnMs;
  private boolean hasReadInTurn;

  /**
   * Creates a window.
   *
   * @param drop removes the newest job of a bucket from the queue
   */
  ReadWindow(
      KeyedQueue<MemberJob> queue,
      MemberPosition position,
      BlockedKeys keys,
      Consumer<MemberJob> drop) {
    this.keys = keys;
    this.queue = queue;
    this.position = position;
    this.drop = drop;
  }

  long active() {
    return active;
  }

  /** Returns the buckets that take events now. */
  long reading() {
    return active & ~parked & (catchesUp ? -1 : ~behind);
  }

  void activate(long buckets) {
    active |= buckets;
    behind |= BucketOffsets.filter(buckets, bucket -> position.trails(bucket, FAR_EVENTS));
  }

  void deactivate(long buckets) {
    active &= ~buckets;
    parked &= active;
    behind &= active;
  }

  /** Returns whether the retries of dead letters have room. They may exceed the window. */
  boolean hasRoomForRetries() {
    return bytes() < keys.maxBytes() + MAX_BYTES;
  }

  void onBatch() {
    hasReadInTurn = true;
  }

  /**
   * Returns whether more should be read. A long queue is not enough if a handler is idle, because
   * its jobs wait for their keys. While a key fails, only the ready jobs count.
   */
  boolean hasRoom() {
    long wanted = Math.max(READ_AHEAD_JOBS, 2 * queue.policy().maxInFlight());
    boolean needsJobs =
        queue.size() < wanted
            || (queue.failing() == 0
                ? queue.ready() == 0 && queue.hasCapacity()
                : queue.ready() < wanted);
    return needsJobs && reading() != 0 && bytes() < keys.maxBytes();
  }

  /**
   * Returns the queued bytes without the first job of each parked bucket, because a few large
   * events could otherwise block all buckets.
   */
  private long bytes() {
    long bytes = queue.bytes();
    for (long rest = parked; rest != 0; rest &= rest - 1) {
      MemberJob first = queue.oldest(Long.numberOfTrailingZeros(rest));
      bytes -= first == null ? 0 : first.bytes();
    }
    return bytes;
  }

  /**
   * Parks and resumes buckets, and changes turns. Returns whether the reader must go back.
   *
   * @param isCaughtUp returns whether the buckets that are reading have all announced events
   */
  boolean tick(long nowMs, BooleanSupplier isCaughtUp) {
    long before = reading();
    long unblocked = keys.takeResumed() & active;
    position.resume(unblocked);
    long resumed =
        unblocked
            | BucketOffsets.filter(parked, bucket -> queue.bytes(bucket) <= resumeBytes[bucket]);
    parked &= ~resumed;
    behind |= resumed;
    BucketOffsets.forEach(withTooManyRuns() & ~parked, this::park);
    if (queue.ready() == 0 && bytes() >= keys.maxBytes()) {
      keys.makeRoom(position::onDeferred);
    }
    if (queue.ready() == 0 && bytes() >= keys.maxBytes()) {
      makeRoom(nowMs);
    }
    long front = active & ~parked & ~behind;
    behind = behind == 0 || front == 0 ? 0 : position.behind(behind, front);
    if (behind == 0
        || nowMs - turnMs >= (hasReadInTurn ? MIN_TURN_MS : MAX_TURN_MS)
        || (!catchesUp && isCaughtUp.getAsBoolean())) {
      catchesUp = behind != 0 && !catchesUp;
      turnMs = nowMs;
      hasReadInTurn = false;
    }
    return (reading() & (~before | unblocked)) != 0;
  }

  /** Returns the buckets with more than an equal share of the runs, if there are too many. */
  private long withTooManyRuns() {
    long deferring = keys.buckets() & active;
    if (deferring == 0
        || IntStream.range(0, BucketOffsets.BUCKETS).map(position::blockedRuns).sum()
            < BlockedKeys.MAX_RUNS) {
      return 0;
    }
    return BucketOffsets.filter(
        deferring,
        bucket -> position.blockedRuns(bucket) >= BlockedKeys.MAX_RUNS / BucketOffsets.BUCKETS);
  }

  /** Halves the largest blocked buckets, as long as they have more than half of an equal share. */
  private void makeRoom(long nowMs) {
    position.settle();
    long blocked = BucketOffsets.filter(active, bucket -> isBlocked(bucket, nowMs));
    List<Integer> largestFirst =
        IntStream.range(0, BucketOffsets.BUCKETS)
            .filter(
                bucket ->
                    BucketOffsets.contains(blocked, bucket)
                        && queue.bytes(bucket) > MAX_BYTES / BucketOffsets.BUCKETS / 2)
            .boxed()
            .sorted(Comparator.comparingLong(bucket -> -queue.bytes(bucket)))
            .toList();
    for (int bucket : largestFirst) {
      if (bytes() < keys.maxBytes() - MAX_BYTES / 4) {
        return;
      }
      long keptBytes = Math.min(queue.bytes(bucket), keys.maxBytes()) / 2;
      List<MemberJob> jobs = queue.jobs(bucket);
      while (jobs.size() > 1 && queue.bytes(bucket) > keptBytes && !jobs.getLast().isRunning()) {
        drop.accept(jobs.removeLast());
      }
      park(bucket);
    }
  }

  private boolean isBlocked(int bucket, long nowMs) {
    MemberJob first = queue.oldest(bucket);
    return BucketOffsets.contains(queue.failing(), bucket)
        || (first != null && queue.hasCapacity() && nowMs - first.queuedMs >= SLOW_MS);
  }

  private void park(int bucket) {
    parked |= 1L << bucket;
    behind &= ~parked;
    resumeBytes[bucket] = queue.bytes(bucket) / 2;
  }
}
