package io.kaiku.queue.core;

import io.kaiku.kernel.limit.Saturating;
import io.kaiku.kernel.queue.KeyedQueue;
import io.kaiku.kernel.queue.ProgressTracker;
import io.kaiku.queue.core.QueueGroupEvent.Loss;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Fills a {@link KeyedQueue} with the events of a {@link MemberBacklog} that the local member may
 * handle now, and tracks their progress. Not thread-safe.
 */
final class QueueGroupDispatcher<E> implements ProgressTracker<QueueGroupJob<E>> {
  final KeyedQueue<QueueGroupJob<E>> queue;
  final MemberBacklog<E> backlog;
  final ShareBuffer<E> buffer;

  private final LocalMember self;
  private final Map<Loss, Long> losses = new EnumMap<>(Loss.class);

  /** The buckets whose events run. */
  private long active;

  /** The buckets in which only the overtaken events run. */
  private long catchingUp;

  /** The buckets with an event that another member has finished while its call was running here. */
  private long superseded;

  private Predicate<QueueGroupJob<E>> cancelled = job -> false;

  /** The notice that has not started, to which further gaps are added. */
  private @Nullable QueueGroupJob<E> notice;

  private long delivered;
  private long missed;
  private int waiting;
  private long waitingBytes;
  private boolean overflowed;
  private boolean needsStep;
  private boolean hasRequestedStep;

  QueueGroupDispatcher(LocalMember self, OwnerTable table, QueueGroupOptions options) {
    this.self = self;
    this.buffer = new ShareBuffer<>(options.maxBacklogBytes());
    this.queue = new KeyedQueue<>(options.policy(), this);
    this.backlog = new MemberBacklog<>(self, table, options.maxBacklogBytes(), this::withdraw);
  }

  /**
   * Adds an event as {@link MemberBacklog#add} does. Returns false once a buffer that must not drop
   * events has overflowed.
   */
  boolean add(QueueGroupJob<E> job, boolean wanted, long nowMs) {
    boolean runs =
        isActive(job.bucket())
            && !job.isPlaceholder()
            && !job.isPassed()
            && !backlog.hasPlaceholder(job.bucket());
    overflowed |= runs && buffer.failsWhenFull() && !buffer.hasRoomFor(job);
    if (overflowed) {
      return false;
    }
    backlog.add(job, wanted);
    if (runs) {
      submit(job);
      buffer.add(job);
      for (QueueGroupJob<E> excess = buffer.excess(); excess != null; excess = buffer.excess()) {
        drop(excess, Loss.BUFFER, nowMs);
      }
    }
    refresh(0, nowMs);
    return !overflowed;
  }

  /**
   * Sets which pending events run. Retained events always do.
   *
   * @param activeBuckets the buckets in which all run
   * @param catchingUpBuckets the buckets in which the {@linkplain MemberBacklog#overtaken
   *     overtaken} ones run
   */
  void schedule(long activeBuckets, long catchingUpBuckets, long nowMs) {
    for (; superseded != 0; superseded &= superseded - 1) {
      backlog.trim(Long.numberOfTrailingZeros(superseded), job -> false);
    }
    long changed = (active ^ activeBuckets) | catchingUpBuckets;
    active = activeBuckets;
    catchingUp = catchingUpBuckets;
    long paused = 0;
    for (int bucket = 0; bucket < Buckets.COUNT; bucket++) {
      if (!Buckets.contains(active | catchingUp, bucket) && queue.size(bucket) > 0) {
        changed |= 1L << bucket;
        // A running event cannot be withdrawn, and must not be retried here if it fails.
        paused |= isRunning(bucket) && backlog.retained(bucket).isEmpty() ? 1L << bucket : 0;
      }
    }
    refresh(changed, nowMs);
    queue.pause(paused);
    needsStep = false;
    hasRequestedStep = false;
  }

  /** Applies the changes of the backlog to the queue, and checks some further buckets. */
  private void refresh(long buckets, long nowMs) {
    overflowed |= backlog.evictExcess() && buffer.failsWhenFull();
    miss(Loss.BACKLOG, backlog.takeMissed(), nowMs);
    long changed = buckets | backlog.takeRearranged();
    if (changed == 0) {
      return;
    }
    List<QueueGroupJob<E>> added = new ArrayList<>();
    for (; changed != 0; changed &= changed - 1) {
      int bucket = Long.numberOfTrailingZeros(changed);
      Set<QueueGroupJob<E>> runnable = runnable(bucket);
      for (QueueGroupJob<E> job : queue.jobs(bucket)) {
        if (!runnable.remove(job) && !job.isRunning()) {
          withdraw(job);
        }
      }
      added.addAll(runnable);
    }
    added.sort(Comparator.comparingLong(job -> job.order));
    added.forEach(this::submit);
  }

  private Set<QueueGroupJob<E>> runnable(int bucket) {
    Set<QueueGroupJob<E>> jobs = new LinkedHashSet<>(backlog.retained(bucket));
    if (isActive(bucket)) {
      backlog.unblocked(bucket).forEach(jobs::add);
    } else if (Buckets.contains(catchingUp, bucket)) {
      backlog.overtaken(bucket).forEach(jobs::add);
    }
    return jobs;
  }

  private void submit(QueueGroupJob<E> job) {
    job.queued = true;
    countWaiting(job, 1);
    queue.add(job);
  }

  private void withdraw(QueueGroupJob<E> job) {
    if (job.queued) {
      job.queued = false;
      countWaiting(job, -1);
      buffer.remove(job);
      queue.remove(job);
    }
  }

  private void countWaiting(QueueGroupJob<E> job, int sign) {
    if (!job.delivered) {
      waiting += sign;
      waitingBytes += (long) sign * job.bytes();
    }
  }

  /**
   * Drops failed events instead of retrying them, and the later ones of their keys. Those that are
   * running get no further attempt, and are dropped by a later call.
   *
   * @param tooLate selects the failed events
   * @param mayDrop is false for the events that must stay in any case
   */
  void cancelRetries(
      Predicate<QueueGroupJob<E>> tooLate, Predicate<QueueGroupJob<E>> mayDrop, long nowMs) {
    Predicate<QueueGroupJob<E>> fails = job -> job.attempts() > 0 && tooLate.test(job);
    cancelled = fails.and(mayDrop);
    for (long buckets = queue.failing(); buckets != 0; buckets &= buckets - 1) {
      Set<String> keys = new HashSet<>();
      for (QueueGroupJob<E> job : queue.jobs(Long.numberOfTrailingZeros(buckets))) {
        if (job.queued && (fails.test(job) || (!job.key().isEmpty() && keys.contains(job.key())))) {
          keys.add(job.key());
          if (!job.isRunning() && mayDrop.test(job)) {
            drop(job, Loss.RETRYING, nowMs);
          }
        }
      }
    }
  }

  private void drop(QueueGroupJob<E> job, Loss cause, long nowMs) {
    backlog.finish(job);
    miss(cause, 1, nowMs);
    missed -= job.delivered ? 1 : 0; // An event counts as delivered or missed, never both.
  }

  /** See {@link QueueGroupMember#succeed}. */
  void succeed(QueueGroupDispatcher<E> failed, long nowMs) {
    buffer.setLimit(failed.buffer.limit());
    delivered = failed.delivered;
    missed = failed.missed;
    miss(Loss.BACKLOG, failed.backlog.eventsAtRisk(), nowMs);
    if (failed.notice != null) {
      reportGap(failed.notice.missed, nowMs);
    }
  }

  /** Empties the queue, and counts its waiting events as missed without a notice. */
  void abandon() {
    active = 0;
    missed = Saturating.add(missed, waiting);
    for (int bucket = 0; bucket < Buckets.COUNT; bucket++) {
      queue.jobs(bucket).forEach(this::withdraw);
    }
  }

  /** Counts lost events, and reports them to the application. */
  private void miss(Loss cause, long count, long nowMs) {
    if (count > 0) {
      missed = Saturating.add(missed, count);
      losses.merge(cause, count, Saturating::add);
      reportGap(count, nowMs);
    }
  }

  void reportGap(long count, long nowMs) {
    if (notice == null) {
      notice = QueueGroupJob.notice(count, nowMs);
      queue.add(notice);
    } else {
      notice.missed = Saturating.add(notice.missed, count);
    }
  }

  /** Reports the losses since the last call. */
  void takeLosses(Consumer<QueueGroupEvent> recipient) {
    losses.forEach((cause, count) -> recipient.accept(new QueueGroupEvent.Missed(cause, count)));
    losses.clear();
  }

  /** Returns whether this member owns a bucket, and is not about to pass it on. */
  boolean isActive(int bucket) {
    return Buckets.contains(active, bucket);
  }

  boolean isRunning(int bucket) {
    return Buckets.contains(queue.busy(), bucket);
  }

  /** Returns whether an event of a bucket is running in its last attempt. */
  boolean runsLastAttempt(int bucket) {
    return queue.jobs(bucket).stream()
        .anyMatch(job -> job.isRunning() && job.attempts() + 1 >= queue.policy().maxAttempts());
  }

  QueueGroupMember.ShareCounts counts() {
    return new QueueGroupMember.ShareCounts(delivered, missed, waiting, waitingBytes);
  }

  @Override
  public boolean admit(QueueGroupJob<E> job, long nowMs) {
    if (job.equals(notice)) {
      notice = null;
    } else if (job.queued && !job.delivered) {
      countWaiting(job, -1);
      buffer.onStarted(job);
      job.delivered = true;
      delivered++;
    } else if (job.queued) {
      return checkRepeat(job);
    }
    return true;
  }

  /**
   * Returns whether an event may have another call. If not, it requests the step that removes it.
   */
  private boolean checkRepeat(QueueGroupJob<E> job) {
    if (job.isPassed() && !backlog.isRetained(job)) {
      superseded |= 1L << job.bucket();
    } else if (isScheduled(job) && !cancelled.test(job)) {
      return true;
    }
    needsStep = true;
    return false;
  }

  /**
   * Returns whether an event may still run here. A running event cannot be withdrawn, so it may
   * remain in the queue after its bucket has become inactive.
   */
  private boolean isScheduled(QueueGroupJob<E> job) {
    return isActive(job.bucket())
        || backlog.isRetained(job)
        || (Buckets.contains(catchingUp, job.bucket()) && job.isOvertaken());
  }

  @Override
  public void onFinished(QueueGroupJob<E> job, long nowMs) {
    if (!job.isNotice()) {
      backlog.finish(job);
      checkHandOver(job.bucket());
    }
    if (self.leaving && queue.size() == 0) {
      // A member that stops later takes over what is left, and needs the final positions.
      self.announce();
      needsStep = true;
    }
  }

  @Override
  public void onFailed(QueueGroupJob<E> job, long nowMs) {
    if (job.queued) {
      checkRepeat(job);
    }
    checkHandOver(job.bucket());
  }

  /** Requests a step of the machine if a bucket may have become ready to be passed on. */
  private void checkHandOver(int bucket) {
    needsStep |=
        !isRunning(bucket)
            && (isActive(bucket)
                ? backlog.blocker(bucket) != null
                : backlog.retained(bucket).isEmpty());
  }

  @Override
  public boolean takeWakeUp() {
    boolean wakes = needsStep && !hasRequestedStep;
    hasRequestedStep |= wakes;
    return wakes;
  }
}
