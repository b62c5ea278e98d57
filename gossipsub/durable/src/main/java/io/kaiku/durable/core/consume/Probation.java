package io.kaiku.durable.core.consume;

import io.kaiku.kernel.queue.KeyedQueue;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Finds the event that crashes its consumers, at no cost while none crashes.
 *
 * <p>After a crash, the successor starts events in <em>rounds</em>, and commits before each. If it
 * crashes too, the culprit is therefore among the first unfinished events. The next successor puts
 * these on <em>trial</em>: it handles one at a time, after the keepers have stored which event is
 * on trial. Only a crash during a trial counts against an event.
 *
 * <p>The crashes may have had another cause, so the trials are limited in number and time. The
 * round size then doubles with each round. A culprit that the trials have not reached crashes the
 * consumer again, and is closer to the start of the next search.
 *
 * <p>A stream that ends with unsettled messages is treated like a crash. Streams also end while
 * their database is down, so that counts against an event only if another has just succeeded.
 */
public final class Probation {
  private static final int FULL_ROUND = 256;

  /** The number of started events after which jobs are no longer limited to rounds. */
  private static final int MAX_EVENTS = 4_096;

  /** How long trials go on before the rounds begin to double. */
  private static final long TRIALS_MS = 30_000;

  /** How long a small round waits for the calls of the previous one. */
  private static final long ROUND_TIMEOUT_MS = 30_000;

  /**
   * How long after the takeover, or after the last small round, a crash counts as a repeated one.
   */
  private static final long DURATION_MS = 60_000;

  /** How long an event that has ended a stream waits for another to be read and tried first. */
  private static final long OTHER_EVENT_WAIT_MS = 1_000;

  private final KeyedQueue<MemberJob> queue;
  private final AttemptLog attempts;
  private final TrialLock lock;

  /**
   * The jobs that have started in a round and still run. A crash counts as a repeated one while
   * there are any.
   */
  private final List<MemberJob> running = new ArrayList<>();

  /** The number of events in a round, or 0 if jobs are not limited to rounds. */
  private int roundSize;

  private int permits;
  private int started;
  private long roundMs;
  private long admittedMs;
  private long trialsUntilMs;
  private long untilMs = Long.MAX_VALUE;
  private boolean awaitsCommit;
  private boolean awaitsLock;
  private boolean hasSucceeded;
  private long suspectsFromMs = Long.MAX_VALUE;

  /** The job that was last refused. */
  private @Nullable MemberJob next;

  private @Nullable MemberJob trial;

  /** The job during whose trial the stream has ended. */
  private @Nullable MemberJob ended;

  public Probation(KeyedQueue<MemberJob> queue, AttemptLog attempts, TrialLock lock) {
    this.queue = queue;
    this.attempts = attempts;
    this.lock = lock;
  }

  /** Begins a probation if the previous owner of a bucket has crashed. */
  public void onTakeover(AttemptLog.Predecessor predecessor, long nowMs) {
    if (predecessor != AttemptLog.Predecessor.RELEASED) {
      roundSize =
          roundSize == 1 || predecessor == AttemptLog.Predecessor.CRASHED_AGAIN ? 1 : FULL_ROUND;
      permits = 0;
      started = 0;
      hasSucceeded = false;
      suspectsFromMs = Long.MAX_VALUE;
      roundMs = nowMs;
      trialsUntilMs = Long.MAX_VALUE;
      untilMs = nowMs + DURATION_MS;
    }
  }

  /** Returns whether no probation is in progress. */
  boolean isOver() {
    return untilMs == Long.MAX_VALUE;
  }

  /** Returns whether a job starts now. */
  public boolean admit(MemberJob job, long nowMs) {
    if (job.isGivenUp() || job.isNotice()) {
      return true;
    }
    boolean isSuspect = queue.policy().isUnlimited() && attempts.hasCrashed(job);
    if (isSuspect && trial == null && !awaitsCommit) {
      // Its delay can outlast the probation. Only a trial counts a further crash against it.
      roundMs = roundSize == 1 ? roundMs : nowMs;
      untilMs = nowMs + DURATION_MS;
      roundSize = 1;
      permits = 0;
    }
    if (roundSize == 0) {
      return !isSuspect;
    }
    if (!hasSucceeded && attempts.hasEndedStream(job)) {
      suspectsFromMs = Math.min(suspectsFromMs, nowMs + OTHER_EVENT_WAIT_MS);
      if (nowMs < suspectsFromMs) {
        return false;
      }
    }
    if (awaitsCommit
        || permits == 0
        || (trial != null && !trial.equals(job))
        || !lock.tryBeginCall()) {
      next = job;
      return false;
    }
    admittedMs = nowMs;
    permits--;
    started++;
    running.add(job);
    return true;
  }

  public void onFinished(MemberJob job) {
    hasSucceeded |= !job.isGivenUp() && !job.isNotice();
  }

  /**
   * Handles the end of the application's stream, and may be called again until no job runs. Returns
   * the buckets that must be left as a crash would leave them.
   */
  public long onStreamEnded(long nowMs) {
    if (trial != null && trial.isRunning()) {
      if (!trial.equals(ended)) {
        attempts.onStreamEnded(trial, hasSucceeded, nowMs);
        ended = trial;
      }
      return queue.busy() & ~(1L << trial.bucket());
    }
    return queue.busy();
  }

  public void onDropped(MemberJob job) {
    if (job.equals(next) && trial == null && !awaitsCommit) {
      lock.release();
    }
    next = job.equals(next) ? null : next;
    if (job.equals(trial)) {
      endTrial();
      lock.release();
    }
  }

  /**
   * Returns whether the current round is over, so that {@link #step} should not wait for a tick.
   */
  boolean needsStep() {
    return roundSize != 0
        && !awaitsLock
        && isRoundSpent()
        && (roundSize == FULL_ROUND || queue.isQuiet());
  }

  private boolean isRoundSpent() {
    return !awaitsCommit && (next != null || (trial != null && permits == 0));
  }

  /**
   * Ends a round, and prepares the next. Returns whether the member must commit, and then call
   * {@link #onCommitted}.
   */
  public boolean step(long nowMs) {
    awaitsLock = false;
    if (!running.isEmpty()) {
      running.removeIf(job -> !job.isRunning() || job.isOverdue());
      // A call that hangs must not hold up the trials of other subscriptions for ever.
      if (running.isEmpty() || nowMs - admittedMs >= ROUND_TIMEOUT_MS) {
        lock.endCalls();
      }
    }
    if (trial != null && running.contains(trial)) {
      untilMs = nowMs + DURATION_MS;
      return false;
    }
    if (nowMs >= untilMs && roundSize == 0 && running.isEmpty()) {
      attempts.endProbation();
      untilMs = Long.MAX_VALUE;
    } else if (nowMs >= untilMs && roundSize != 0) {
      endTrial();
      roundSize = 0;
      next = null;
      awaitsCommit = true;
      return true;
    }
    if (!needsStep() && !(isRoundSpent() && nowMs - roundMs >= ROUND_TIMEOUT_MS)) {
      return false;
    }
    awaitsCommit = trial != null;
    endTrial();
    if (next != null) {
      beginRound(next, nowMs);
    }
    return awaitsCommit;
  }

  private void beginRound(MemberJob first, long nowMs) {
    boolean isTrial =
        roundSize == 1
            && ((started < FULL_ROUND && nowMs < trialsUntilMs)
                || (queue.policy().isUnlimited() && attempts.hasCrashed(first)));
    if (roundSize < FULL_ROUND) {
      untilMs = nowMs + DURATION_MS;
    }
    boolean isSecondTrial = isTrial && attempts.hasCrashed(first);
    if (isSecondTrial ? !lock.tryAcquire() : lock.isHeldByAnother()) {
      awaitsLock = true;
      untilMs = nowMs + DURATION_MS;
      return;
    }
    trialsUntilMs = Math.min(trialsUntilMs, nowMs + TRIALS_MS);
    if (isTrial) {
      trial = first;
      attempts.beginTrial(first, nowMs);
    } else {
      roundSize = started >= MAX_EVENTS ? 0 : Math.min(FULL_ROUND, 2 * roundSize);
    }
    permits = roundSize;
    roundMs = nowMs;
    awaitsCommit = true;
  }

  private void endTrial() {
    if (trial != null) {
      attempts.endTrial(trial);
    }
    trial = null;
    permits = 0;
  }

  /** Starts the prepared round. */
  public void onCommitted() {
    awaitsCommit = false;
    next = null;
    if (trial == null || !attempts.hasCrashed(trial)) {
      lock.release();
    }
  }
}
