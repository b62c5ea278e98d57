package io.kaiku.kernel.queue;

import io.kaiku.kernel.limit.Saturating;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableSet;
import java.util.PriorityQueue;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Decides which events a consumer handles next, and what follows each result. It has no threads and
 * no clock. Not thread-safe.
 *
 * <p>A job is ready when no earlier job of its key is left, and ready jobs start in the order of
 * their arrival. A job that has failed therefore delays only its key. A failed batch is halved
 * until one job fails alone, and only the failure of a single job counts as an attempt.
 *
 * <p>The <em>source</em> is the component that adds the jobs, such as a member of a queue group. It
 * divides the keys into 64 <em>buckets</em>, so that a {@code long} holds a set of them, and pauses
 * a bucket before handing it over to another consumer. The source also keeps {@link #bytes} within
 * its limit, because only it knows whether an event can be read again.
 */
public final class KeyedQueue<J extends Job<J>> {
  public static final int BUCKETS = Long.SIZE;

  /**
   * The number of failing keys at which a bucket starts no other key. When every call fails, this
   * bounds the rate of dead letters. It does not apply if the attempts are unlimited, or if the
   * policy {@linkplain QueuePolicy#countsFailed limits the failing events itself}.
   */
  public static final int MAX_FAILING_KEYS = 16;

  /**
   * The minimum delay before retrying a notice, a declined job or the storing of a dead letter. The
   * number of these retries is unlimited.
   */
  private static final long MIN_REPEAT_MS = 1_000;

  private static final String UNACKNOWLEDGED = "it was not acknowledged before its deadline";

  private final QueuePolicy policy;
  private final int maxFailingKeys;
  private final ProgressTracker<J> progress;
  private final JobIndex<J> index = new JobIndex<>();
  private final Backlog<J> backlog;
  private final OpenTasks<J> tasks;
  private final NavigableSet<J> ready = new TreeSet<>(KeyedQueue::byArrival);
  private final NavigableSet<J> retrying = new TreeSet<>(KeyedQueue::byDueTime);
  private final NavigableSet<J> dead = new TreeSet<>(KeyedQueue::byDueTime);

  private long paused;
  private long busy;
  private long failing;
  private int running;
  private long demand = Long.MAX_VALUE;
  private long noDemandSinceMs;
  private long lastTask;
  private long lastSucceededTask;
  private boolean excusesOutages;
  private long leasedUntilMs = Long.MAX_VALUE;

  /** A time up to which {@link #expire} has nothing to do. */
  private long expiryMs = Long.MAX_VALUE;

  /**
   * Retries and first attempts take turns, so that neither can starve the other. A first attempt
   * begins, because it shows whether the handler works at all.
   */
  private boolean hasJustRetried = true;

  /**
   * Until when first attempts go before retries. They get as much time as the last failed retry has
   * taken, because a few events that always time out would otherwise occupy the handler.
   */
  private long retriesYieldUntilMs = Long.MIN_VALUE;

  public KeyedQueue(QueuePolicy policy, ProgressTracker<J> progress) {
    this.policy = policy;
    this.maxFailingKeys =
        policy.countsFailed() || policy.isUnlimited() ? Integer.MAX_VALUE : MAX_FAILING_KEYS;
    this.progress = progress;
    this.backlog = new Backlog<>(policy);
    this.tasks = new OpenTasks<>(policy, backlog);
  }

  /** Adds a job behind all others. */
  public void add(J job) {
    job.givenUp |= policy.isExhausted(job.attempts);
    job.maxBatch = job.isNotice() ? 1 : job.maxBatch;
    job.state = Job.State.WAITING;
    index.add(job);
    schedule(job);
  }

  /** Removes a job without finishing it. Returns false if it is running, or not in the queue. */
  public boolean remove(J job) {
    if (job.state == Job.State.RUNNING || job.state == Job.State.ABSENT) {
      return false;
    }
    unschedule(job);
    job.state = Job.State.ABSENT;
    J next = job.nextOfKey;
    index.remove(job);
    if (job.failing) {
      job.failing = false;
      int before = index.bucket(job.bucket).failing--;
      if (before == 1) {
        failing &= ~(1L << job.bucket);
      } else if (before == maxFailingKeys) {
        index.jobs(job.bucket).forEach(this::schedule);
      }
    }
    if (next != null) {
      schedule(next);
    }
    return true;
  }

  /**
   * Finishes the jobs that meet a condition without a call. Returns false if some of them are
   * running, and remain.
   */
  public boolean finishIf(Predicate<J> condition, long nowMs) {
    boolean isComplete = true;
    for (int bucket = 0; bucket < BUCKETS; bucket++) {
      for (J job : index.jobs(bucket).stream().filter(condition).toList()) {
        if (job.isRunning()) {
          isComplete = false;
        } else {
          finish(job, nowMs);
        }
      }
    }
    return isComplete;
  }

  /** Sets the buckets in which no task starts. */
  public void pause(long buckets) {
    long changed = paused ^ buckets;
    paused = buckets;
    for (; changed != 0; changed &= changed - 1) {
      index.jobs(Long.numberOfTrailingZeros(changed)).forEach(this::reschedule);
    }
  }

  /**
   * Gives up a job, so that it gets no further attempt. A running call for the job can still
   * succeed if it is within its deadline.
   */
  public void giveUp(J job, String cause, long nowMs) {
    if (job.givenUp) {
      return;
    }
    unschedule(job);
    job.givenUp = true;
    job.error = cause;
    job.dueMs = nowMs;
    schedule(job);
    progress.onFailed(job, nowMs);
    if (job.task != null && job.task.overdue) {
      abandon(job.task, nowMs);
    }
  }

  /**
   * Sets the time up to which no other consumer can get the keys of this queue. No task starts from
   * then on, and the unsettled ones are {@linkplain #revoke revoked}, even if a later lease
   * follows.
   */
  public void lease(long untilMs, long nowMs) {
    checkLease(nowMs);
    leasedUntilMs = untilMs;
  }

  private void checkLease(long nowMs) {
    if (nowMs >= leasedUntilMs) {
      tasks.all().forEach(task -> revoke(task.jobs.getFirst(), nowMs));
    }
  }

  /**
   * Revokes the task of a running job, whose key another consumer may get. {@link #expire} then
   * returns the task, so that its call is interrupted. The task no longer counts as an attempt, and
   * the application cannot settle or extend it. A call that returns normally has still succeeded.
   */
  public void revoke(J job, long nowMs) {
    Task<J> task = job.task;
    if (task != null && !task.revoked && !task.storesDeadLetter) {
      task.revoked = true;
      task.isNewlyRevoked = true;
      expiryMs = Math.min(expiryMs, nowMs);
    }
  }

  /** Returns whether a task is revoked at a time, which {@link #expire} may not have noticed. */
  public boolean isRevoked(Task<J> task, long nowMs) {
    checkLease(nowMs);
    return task.revoked;
  }

  /** From now on, each call needs one unit of the demand that {@link #request} adds. */
  public void requireDemand(long nowMs) {
    demand = 0;
    noDemandSinceMs = nowMs;
  }

  /**
   * From now on, a missing acknowledgement counts as an attempt only if a later task has succeeded
   * since the job's previous one. The application may otherwise be waiting for its database.
   */
  public void excuseOutages() {
    excusesOutages = true;
  }

  public void request(long calls) {
    demand = Saturating.add(demand, calls);
  }

  /**
   * Starts the next task, or returns null. {@link #settle} and {@link #onReturned} must both
   * follow.
   */
  public @Nullable Task<J> poll(long nowMs) {
    if (nowMs >= leasedUntilMs) {
      return null;
    }
    if (isDue(dead, nowMs) && tasks.mayStore()) {
      return progress.admit(dead.first(), nowMs)
          ? start(new Task<>(List.of(dead.first()), true), nowMs)
          : null;
    }
    J first = hasCapacity() ? takeNext(nowMs) : null;
    while (first != null && first.isHandled) {
      finish(first, nowMs);
      first = takeNext(nowMs);
    }
    if (first == null) {
      return null;
    }
    var task = new Task<>(policy.maxBatch() == 1 ? List.of(first) : batchFrom(first, nowMs), false);
    if (demand != Long.MAX_VALUE && --demand == 0) {
      noDemandSinceMs = nowMs;
    }
    if (policy.timeoutMs() > 0) {
      setDeadline(task, nowMs + policy.timeoutMs());
    }
    return start(task, nowMs);
  }

  private @Nullable J takeNext(long nowMs) {
    boolean mayBegin =
        !ready.isEmpty() && !(policy.countsFailed() && running + failed() >= policy.maxInFlight());
    boolean yields = mayBegin && (hasJustRetried || nowMs < retriesYieldUntilMs);
    boolean retries = isDue(retrying, nowMs) && !yields;
    NavigableSet<J> source = retries ? retrying : ready;
    if (!(retries || mayBegin) || !progress.admit(source.first(), nowMs)) {
      return null;
    }
    hasJustRetried = retries;
    J next = source.removeFirst();
    next.state = Job.State.WAITING;
    return next;
  }

  /** Collects a batch in the order of arrival. It may have several jobs of one key. */
  private List<J> batchFrom(J first, long nowMs) {
    List<J> batch = new ArrayList<>();
    var followers = new PriorityQueue<J>(KeyedQueue::byArrival);
    int limit = policy.maxBatch();
    J next = first;
    do {
      unschedule(next);
      batch.add(next);
      limit = Math.min(limit, next.maxBatch);
      if (next.nextOfKey != null) {
        followers.add(next.nextOfKey);
      }
      boolean follows =
          ready.isEmpty()
              || (!followers.isEmpty() && byArrival(followers.element(), ready.first()) < 0);
      next = follows ? followers.poll() : ready.first();
    } while (next != null
        && batch.size() < Math.min(limit, next.maxBatch)
        && !next.givenUp
        && progress.admit(next, nowMs));
    return batch;
  }

  private Task<J> start(Task<J> task, long nowMs) {
    task.number = ++lastTask;
    task.startMs = nowMs;
    tasks.add(task);
    for (J job : task.jobs) {
      job.overtakenAfter = job.overtakenAfter == 0 ? task.number : job.overtakenAfter;
      unschedule(job);
      job.state = Job.State.RUNNING;
      job.task = task;
      countRunning(job.bucket, 1);
    }
    return task;
  }

  /**
   * Moves the deadline of a task. Returns false if the task is already settled, overdue or revoked.
   */
  public boolean extend(Task<J> task, long deadlineMs, long nowMs) {
    if (task.settled || task.overdue || isRevoked(task, nowMs)) {
      return false;
    }
    if (tasks.needsAcknowledgement(task)) {
      backlog.onResponse(task, nowMs);
    }
    task.isExtended = true;
    setDeadline(task, deadlineMs);
    return true;
  }

  private void setDeadline(Task<J> task, long deadlineMs) {
    task.deadlineMs = deadlineMs;
    expiryMs = Math.min(expiryMs, deadlineMs);
  }

  /** Records that the call of a task has returned, so that another may start. */
  public void onReturned(Task<J> task) {
    tasks.onReturned(task);
    expiryMs =
        task.settled ? expiryMs : Math.min(expiryMs, task.revoked ? task.startMs : task.deadlineMs);
  }

  /** Applies the result of a task. Returns false if it already has one. */
  public boolean settle(Task<J> task, Outcome outcome, long nowMs) {
    boolean hasOnlyWaited = backlog.hasOnlyWaited(task, nowMs);
    if (tasks.needsAcknowledgement(task)) {
      backlog.onResponse(task, nowMs);
      if (!task.settled) {
        backlog.onResult(task, nowMs);
        expiryMs = Math.min(expiryMs, backlog.limitEndsMs());
      }
    }
    boolean isEvent = !task.storesDeadLetter && !task.jobs.getFirst().isNotice();
    // A success that comes too late also shows that the application works.
    if (isEvent && outcome instanceof Outcome.Succeeded) {
      lastSucceededTask = Math.max(lastSucceededTask, task.number);
    }
    // Its retries would wait behind those of the slow job again, and both would be given up. A
    // retry
    // that has started still holds the key, so that it cannot overtake the next event.
    task.jobs.getFirst().isHandled |= hasOnlyWaited && outcome instanceof Outcome.Succeeded;
    boolean counts = !task.revoked || outcome instanceof Outcome.Succeeded;
    return apply(task, counts ? outcome : Outcome.RELEASED, nowMs);
  }

  /** Settles a task, which is no sign of the application's progress. */
  private boolean apply(Task<J> task, Outcome outcome, long nowMs) {
    if (task.settled) {
      return false;
    }
    tasks.onSettled(task);
    for (J job : task.jobs) {
      job.task = null;
      job.state = Job.State.WAITING;
      countRunning(job.bucket, -1);
      if (outcome instanceof Outcome.Succeeded || (job.isHandled && !job.givenUp)) {
        finish(job, nowMs);
      } else if (outcome instanceof Outcome.Failed(String cause, long delayMs)) {
        fail(task, job, cause, delayMs, false, nowMs);
      } else if (outcome instanceof Outcome.Rejected(String cause)) {
        fail(task, job, cause, -1, true, nowMs);
      } else if (outcome instanceof Outcome.Declined(String cause)) {
        decline(task, job, cause, nowMs);
      }
      schedule(job);
    }
    return true;
  }

  private void fail(Task<J> task, J job, String cause, long delayMs, boolean isFinal, long nowMs) {
    if (task.jobs.size() > 1) {
      job.maxBatch = Math.min(job.maxBatch, Math.ceilDiv(task.jobs.size(), 2));
    } else if (task.storesDeadLetter || (job.isNotice() && progress.storesDeadLetters())) {
      job.dueMs = nowMs + Math.max(policy.backoffMs(), MIN_REPEAT_MS);
    } else {
      if (job.attempts > 0 && policy.isUnlimited() && !task.returned) {
        retriesYieldUntilMs = Math.max(retriesYieldUntilMs, nowMs + (nowMs - task.startMs));
      }
      job.attempts = Math.min(job.attempts, Integer.MAX_VALUE - 2) + 1;
      job.error = cause;
      job.maxBatch = 1;
      job.givenUp |= isFinal || policy.isExhausted(job.attempts);
      job.dueMs =
          job.givenUp ? nowMs : nowMs + (delayMs < 0 ? policy.delayMs(job.attempts) : delayMs);
      progress.onFailed(job, nowMs);
      if (job.givenUp && !progress.storesDeadLetters()) {
        finish(job, nowMs);
      }
    }
  }

  private void decline(Task<J> task, J job, String cause, long nowMs) {
    job.maxBatch = Math.min(job.maxBatch, Math.ceilDiv(task.jobs.size(), 2));
    if (task.jobs.size() == 1) {
      job.error = cause;
      job.dueMs = nowMs + MIN_REPEAT_MS;
      progress.onFailed(job, nowMs);
    }
  }

  private void finish(J job, long nowMs) {
    remove(job);
    progress.onFinished(job, nowMs);
  }

  /**
   * Queues the jobs again whose call has returned without settling them, and returns their tasks.
   */
  public List<Task<J>> releaseUnacknowledged(long nowMs) {
    List<Task<J>> released = tasks.all().stream().filter(task -> task.returned).toList();
    released.forEach(task -> apply(task, Outcome.RELEASED, nowMs));
    return released;
  }

  /**
   * Enforces the deadlines and the lease, and returns the tasks that have passed theirs or were
   * revoked since this method last ran. A task whose call has returned without an acknowledgement
   * fails. A running call becomes {@linkplain Task#isOverdue overdue}, and can still succeed.
   */
  public List<Task<J>> expire(long nowMs) {
    checkLease(nowMs);
    if (nowMs < expiryMs) {
      return List.of();
    }
    if (nowMs >= backlog.limitEndsMs()) {
      backlog.endLimit();
    }
    expiryMs = backlog.limitEndsMs();
    backlog.moveDeadlines();
    List<Task<J>> late = new ArrayList<>();
    for (Task<J> task : List.copyOf(tasks.all())) {
      boolean isReported = task.isNewlyRevoked;
      if (isReported) {
        task.isNewlyRevoked = false;
        late.add(task);
      }
      if (task.revoked && task.returned) {
        apply(task, Outcome.RELEASED, nowMs);
      }
      if (nowMs >= expiryOf(task)) {
        if (!task.overdue && !isReported) {
          late.add(task);
        }
        onExpired(task, nowMs);
      }
      expiryMs = Math.min(expiryMs, expiryOf(task));
    }
    return late;
  }

  private long expiryOf(Task<J> task) {
    if (task.settled && (task.returned || task.overdue)) {
      return Long.MAX_VALUE;
    }
    return task.overdue && !task.returned
        ? policy.abandonMs(task.deadlineMs, task.jobs.getFirst().attempts)
        : task.deadlineMs;
  }

  private void onExpired(Task<J> task, long nowMs) {
    if (task.returned) {
      onUnacknowledged(task, nowMs);
    } else if (task.overdue) {
      abandon(task, nowMs);
    } else {
      task.overdue = true;
      for (J job : task.settled ? List.<J>of() : task.jobs) {
        job.error = policy.timeoutCause();
        progress.onFailed(job, nowMs);
      }
    }
  }

  private void onUnacknowledged(Task<J> task, long nowMs) {
    J job = task.jobs.getFirst();
    task.hasExpired = true;
    if (!excusesOutages || job.isHandled || lastSucceededTask > job.overtakenAfter) {
      job.overtakenAfter = lastTask;
      apply(task, new Outcome.Failed(UNACKNOWLEDGED), nowMs);
    } else {
      job.error = UNACKNOWLEDGED;
      job.dueMs = nowMs + policy.backoffMs();
      apply(task, Outcome.RELEASED, nowMs);
      progress.onFailed(job, nowMs);
    }
  }

  /**
   * Stops waiting for a call. It still counts towards the concurrency, because the handler may not
   * be thread-safe.
   */
  private void abandon(Task<J> task, long nowMs) {
    task.jobs.forEach(job -> job.maxBatch = 1);
    apply(
        task,
        new Outcome.Rejected(policy.timeoutCause() + ", and has ignored its interrupt"),
        nowMs);
  }

  /**
   * Returns the next time at which a deadline, a retry or the end of the lease is due for {@link
   * #expire} or {@link #poll}, or {@link Long#MAX_VALUE}.
   */
  public long nextTimerMs(long nowMs) {
    checkLease(nowMs);
    long leaseMs = running > 0 && nowMs < leasedUntilMs ? leasedUntilMs : Long.MAX_VALUE;
    return Math.min(
        Math.min(expiryMs, leaseMs),
        Math.min(futureDueMs(retrying, nowMs), futureDueMs(dead, nowMs)));
  }

  /** Puts a waiting job where {@link #poll} finds it, unless it must go on waiting. */
  private void schedule(J job) {
    if (job.state != Job.State.WAITING
        || job.previousOfKey != null
        || (paused >>> job.bucket & 1) != 0) {
      return;
    }
    JobIndex.Bucket<J> bucket = index.bucket(job.bucket);
    if (job.givenUp || job.dueMs != Long.MIN_VALUE) {
      job.state = job.givenUp ? Job.State.DEAD : Job.State.RETRYING;
      (job.givenUp ? dead : retrying).add(job);
      if (!job.failing) {
        job.failing = true;
        failing |= 1L << job.bucket;
        if (++bucket.failing == maxFailingKeys) {
          index.jobs(job.bucket).stream()
              .filter(other -> other.state == Job.State.READY)
              .forEach(this::unschedule);
        }
      }
    } else if (bucket.failing < maxFailingKeys) {
      job.state = Job.State.READY;
      ready.add(job);
    }
  }

  private void unschedule(J job) {
    switch (job.state) {
      case READY -> ready.remove(job);
      case RETRYING -> retrying.remove(job);
      case DEAD -> dead.remove(job);
      default -> {
        return;
      }
    }
    job.state = Job.State.WAITING;
  }

  private void reschedule(J job) {
    unschedule(job);
    schedule(job);
  }

  private void countRunning(int bucket, int change) {
    running += change;
    index.bucket(bucket).running += change;
    busy = index.bucket(bucket).running > 0 ? busy | 1L << bucket : busy & ~(1L << bucket);
  }

  public QueuePolicy policy() {
    return policy;
  }

  public ProgressTracker<J> progress() {
    return progress;
  }

  /** Returns the number of unfinished jobs, including the running ones. */
  public int size() {
    return index.size();
  }

  public int size(int bucket) {
    return index.bucket(bucket).size;
  }

  /** Returns the estimated memory of the unfinished jobs. */
  public long bytes() {
    return index.bytes();
  }

  public long bytes(int bucket) {
    return index.bucket(bucket).bytes;
  }

  /** Returns a copy of the unfinished jobs of a bucket, the oldest first. */
  public List<J> jobs(int bucket) {
    return index.jobs(bucket);
  }

  public boolean contains(String key) {
    return index.contains(key);
  }

  /**
   * Returns the jobs that wait behind a failed job, in the order of each key.
   *
   * @param exceptBytes the size of the first waiting jobs of each key, which are omitted
   */
  public List<J> behindFailed(long exceptBytes) {
    List<J> behind = new ArrayList<>();
    for (long rest = failing; rest != 0; rest &= rest - 1) {
      for (J first : index.jobs(Long.numberOfTrailingZeros(rest))) {
        long bytes = 0;
        for (J job = first.failing ? first.nextOfKey : null; job != null; job = job.nextOfKey) {
          bytes += job.bytes;
          if (bytes > exceptBytes && !job.isRunning()) {
            behind.add(job);
          }
        }
      }
    }
    return behind;
  }

  public @Nullable J oldest(int bucket) {
    return index.bucket(bucket).first;
  }

  /** Returns the buckets with a key that waits for a failed job. */
  public long failing() {
    return failing;
  }

  /** Returns the buckets with a job that waits to be stored as a dead letter. */
  public long givenUp() {
    return dead.stream().mapToLong(job -> 1L << job.bucket).reduce(0, (some, more) -> some | more);
  }

  /** Returns the number of jobs that wait only for a free handler. */
  public int ready() {
    return ready.size();
  }

  /** Returns the number of jobs in unsettled tasks. */
  public int running() {
    return running;
  }

  /** Returns the number of jobs that wait for a retry, or to be stored as dead letters. */
  public int failed() {
    return retrying.size() + dead.size();
  }

  /** Returns the buckets that have a job in an unsettled task. */
  public long busy() {
    return busy;
  }

  /** Returns whether the application would take another call. */
  public boolean hasCapacity() {
    return demand > 0 && tasks.mayCall();
  }

  /** Returns whether every task has ended, apart from overdue calls. */
  public boolean isQuiet() {
    return tasks.all().stream().allMatch(Task::isOverdue);
  }

  /**
   * Returns whether the application takes no events, because all its calls hang or it has long had
   * no demand.
   */
  public boolean isStuck(long nowMs) {
    return tasks.areAllStuck(nowMs)
        || (demand == 0
            && running == 0
            && nowMs - noDemandSinceMs >= policy.timeoutMs() + QueuePolicy.GRACE_MS);
  }

  private boolean isDue(NavigableSet<J> jobs, long nowMs) {
    return !jobs.isEmpty() && jobs.first().dueMs <= nowMs;
  }

  private long futureDueMs(NavigableSet<J> jobs, long nowMs) {
    return jobs.isEmpty() || isDue(jobs, nowMs) ? Long.MAX_VALUE : jobs.first().dueMs;
  }

  private static int byArrival(Job<?> one, Job<?> other) {
    return Long.compare(one.arrival, other.arrival);
  }

  private static int byDueTime(Job<?> one, Job<?> other) {
    return one.dueMs == other.dueMs ? byArrival(one, other) : Long.compare(one.dueMs, other.dueMs);
  }
}
