package io.kaiku.kernel.queue;

import org.jspecify.annotations.Nullable;

/**
 * The tasks that an application has yet to acknowledge, in the order in which it has received them.
 * Their deadlines and their number follow its progress.
 *
 * <p>A task may be waiting in a buffer of the application, but only behind tasks that were started
 * before it. Its timeout therefore begins anew whenever the application responds to an earlier
 * task. Later tasks do not count, so one that hangs times out while others overtake it.
 *
 * <p>Once a task has taken longer than the timeout, the application gets only as many as it has
 * settled within the last one to two timeouts. That keeps a slow consumer from holding events that
 * others could handle. The limit ends when the application pauses, because it may be waiting for
 * the rest of a batch.
 */
final class Backlog<J extends Job<J>> {
  private final QueuePolicy policy;
  private @Nullable Task<J> first;
  private @Nullable Task<J> last;
  private int size;
  private long lastResponseMs;
  private long lastGapMs;

  /** The number of the expired task to which the application has responded last, and that time. */
  private long lastLate = Long.MAX_VALUE;

  private long lastLateMs;

  private boolean isSlow;
  private long periodStartMs;
  private int settledInPeriod;
  private int settledBefore;

  Backlog(QueuePolicy policy) {
    this.policy = policy;
  }

  boolean hasRoom() {
    return size < policy.maxUnacknowledged()
        && !(isSlow && size >= settledBefore + settledInPeriod);
  }

  void add(Task<J> task) {
    task.previous = last;
    if (last == null) {
      first = task;
    } else {
      last.next = task;
    }
    last = task;
    size++;
  }

  void remove(Task<J> task) {
    if (task.previous == null) {
      first = task.next;
    } else {
      task.previous.next = task.next;
    }
    if (task.next == null) {
      last = task.previous;
    } else {
      task.next.previous = task.previous;
      task.next.progressMs = Math.max(task.next.progressMs, task.progressMs);
    }
    task.previous = null;
    task.next = null;
    isSlow &= --size > 0;
  }

  /** Returns when {@link #endLimit} is due, unless the application responds before. */
  long limitEndsMs() {
    long quarterMs = policy.timeoutMs() / 4;
    return isSlow
        ? lastResponseMs + Math.clamp(2 * lastGapMs, quarterMs, 3 * quarterMs)
        : Long.MAX_VALUE;
  }

  void endLimit() {
    isSlow = false;
  }

  /**
   * Returns whether an expired task would still be in time if it had been known to wait behind the
   * task of the latest late response.
   */
  boolean hasOnlyWaited(Task<J> task, long nowMs) {
    return task.hasExpired
        && !task.isExtended
        && lastLate < task.number
        && nowMs - lastLateMs < policy.timeoutMs();
  }

  /** Records a response of the application to a task, even if it comes too late for that task. */
  void onResponse(Task<J> task, long nowMs) {
    if (task.hasExpired) {
      task.hasExpired = false;
      lastLate = task.number;
      lastLateMs = nowMs;
    }
    lastGapMs = nowMs - lastResponseMs;
    lastResponseMs = nowMs;
    Task<J> follower = task.settled ? first : task.next;
    while (follower != null && follower.number < task.number) {
      follower = follower.next;
    }
    if (follower != null) {
      follower.progressMs = nowMs;
    }
  }

  /** Counts a task that the application is settling in time. */
  void onResult(Task<J> task, long nowMs) {
    if (nowMs - periodStartMs >= policy.timeoutMs()) {
      settledBefore = settledInPeriod;
      settledInPeriod = 0;
      periodStartMs = nowMs;
    }
    settledInPeriod = Math.min(settledInPeriod + 1, policy.maxUnacknowledged());
    isSlow |=
        policy.timeoutMs() > 0 && !task.isExtended && nowMs - task.startMs > policy.timeoutMs();
  }

  /** Brings the deadlines up to date, except those that the application has set itself. */
  void moveDeadlines() {
    long progressMs = Long.MIN_VALUE;
    for (Task<J> task = first; task != null && policy.timeoutMs() > 0; task = task.next) {
      progressMs = Math.max(progressMs, task.progressMs);
      if (!task.isExtended && !task.overdue) {
        task.deadlineMs = Math.max(task.deadlineMs, progressMs + policy.timeoutMs());
      }
    }
  }
}
