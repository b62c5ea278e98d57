package io.kaiku.durable.core.consume;

import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.BucketState;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.FailedEvent;
import io.kaiku.durable.core.rpc.FailedEvent.Attempts;
import io.kaiku.kernel.limit.Backoff;
import io.kaiku.kernel.queue.KeyedQueue;
import io.kaiku.kernel.queue.QueuePolicy;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.function.LongUnaryOperator;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The {@link BucketState} of each bucket of a member: read when it takes the bucket over, and
 * written as attempts fail.
 */
public final class AttemptLog {
  /** The crashes that precede the first trial of an event; see {@link Probation}. */
  private static final int CRASHES_BEFORE_TRIAL = 2;

  /**
   * The delay after an event has repeatedly crashed a consumer with unlimited attempts. The other
   * keys are handled meanwhile.
   */
  private static final Backoff CRASH_DELAY = new Backoff(15_000, 600_000);

  private final String topic;
  private final LongUnaryOperator clock;
  private final QueuePolicy policy;

  /** The latest state of each bucket that a keeper has sent, or that this member has left. */
  private final Map<Integer, BucketState> known = new HashMap<>();

  private final List<SequencedMap<EventRef, FailedEvent>> failures =
      Stream.<SequencedMap<EventRef, FailedEvent>>generate(LinkedHashMap::new)
          .limit(BucketOffsets.BUCKETS)
          .toList();
  private final long[] tokens = new long[BucketOffsets.BUCKETS];
  private long owned;
  private long onProbation;
  private long changed;
  private long revision;

  /** How the previous owner of a bucket has ended. */
  public enum Predecessor {
    RELEASED,
    CRASHED,
    CRASHED_AGAIN
  }

  /**
   * Creates an empty log.
   *
   * @param clock converts the member's time to the time of day that all members share
   */
  public AttemptLog(String topic, LongUnaryOperator clock, QueuePolicy policy) {
    this.topic = topic;
    this.clock = clock;
    this.policy = policy;
  }

  /** Starts a generation. */
  void reset() {
    known.clear();
    failures.forEach(Map::clear);
    owned = 0;
    onProbation = 0;
    changed = 0;
  }

  public void merge(BucketState state) {
    if (state.replaces(known.get(state.bucket()))) {
      known.put(state.bucket(), state);
    }
  }

  public long tokenOf(int bucket) {
    return tokens[bucket];
  }

  /** Takes a bucket over, with the failures that are still relevant. */
  public Predecessor acquire(
      int bucket, long token, Predicate<FailedEvent> isRelevant, long nowMs) {
    BucketState state = known.remove(bucket);
    List<FailedEvent> inherited = state == null ? List.of() : state.failures();
    tokens[bucket] = token;
    owned |= 1L << bucket;
    changed |= 1L << bucket;
    failures.get(bucket).clear();
    inherited.stream()
        .filter(isRelevant)
        .map(
            failure ->
                (state != null && state.owned()) || failure.crashes() > 0
                    ? failure
                    : withAttemptLeft(failure))
        .forEach(failure -> put(bucket, failure.onTrial() ? afterCrash(failure, nowMs) : failure));
    boolean hasSuspect =
        failures.get(bucket).values().stream()
            .anyMatch(failure -> failure.crashes() > 0 && !failure.attempts().givenUp());
    if (state == null || !(state.owned() || hasSuspect)) {
      return Predecessor.RELEASED;
    }
    onProbation |= 1L << bucket;
    return state.onProbation() || hasSuspect ? Predecessor.CRASHED_AGAIN : Predecessor.CRASHED;
  }

  /**
   * Counts a failed trial, and the crashes that have led to it. The first leaves at least one
   * attempt, because another part of the process, or the start of an outage, may have caused it.
   */
  private int attemptsAfter(FailedEvent failure, int crashes) {
    int count = Math.max(failure.attempts().count() + 1, crashes + CRASHES_BEFORE_TRIAL);
    return crashes == 1 ? Math.min(count, policy.maxAttempts() - 1) : count;
  }

  /** Returns the delay after a failed trial. The first may have had another cause. */
  private long delayAfter(int crashes) {
    return policy.isUnlimited() && crashes > 1 ? CRASH_DELAY.delayMs(crashes - 2) : 0;
  }

  /** A crash with a delay is stored like the end of a stream, which has a due time too. */
  private FailedEvent afterCrash(FailedEvent failure, long nowMs) {
    int crashes = countedCrashes(failure) + 1;
    long delayMs = delayAfter(crashes);
    return failure
        .withTrial(crashes + (delayMs > 0 ? 1 : 0), false)
        .withAttempts(
            new Attempts(
                attemptsAfter(failure, crashes),
                "the consumer has crashed while handling it",
                delayMs > 0 ? clock.applyAsLong(nowMs) + delayMs : 0,
                delayMs,
                failure.attempts().givenUp()));
  }

  /**
   * Records that the application's stream has ended during the trial of a job. Its due time shows
   * when that happened, and one further crash keeps it a suspect.
   *
   * @param counts whether it is an attempt, which is then counted like a crash
   */
  void onStreamEnded(MemberJob job, boolean counts, long nowMs) {
    FailedEvent failure = recordOrNew(job, nowMs);
    int crashes = countedCrashes(failure) + (counts ? 1 : 0);
    int count = counts ? attemptsAfter(failure, crashes) : failure.attempts().count();
    String error =
        "the consumer's stream has ended while handling it"
            + (counts ? "" : "; that is no attempt until another event succeeds");
    long delayMs = delayAfter(crashes);
    put(
        job.bucket(),
        failure
            .withTrial(crashes + 1, false)
            .withAttempts(
                new Attempts(
                    count,
                    error,
                    clock.applyAsLong(nowMs) + delayMs,
                    delayMs,
                    failure.attempts().givenUp())));
  }

  /** Returns whether the last trial of a job has ended a stream, as opposed to a process. */
  boolean hasEndedStream(MemberJob job) {
    FailedEvent failure = recordOf(job);
    return failure != null && hasEndedStream(failure);
  }

  private static boolean hasEndedStream(FailedEvent failure) {
    return failure.crashes() > 0 && failure.attempts().dueMs() > 0;
  }

  private static int countedCrashes(FailedEvent failure) {
    return failure.crashes() - (hasEndedStream(failure) ? 1 : 0);
  }

  /**
   * Caps the attempt count so that one attempt remains, unless the event was given up. The previous
   * consumer may have had a higher limit, and would then have tried again.
   */
  private FailedEvent withAttemptLeft(FailedEvent failure) {
    Attempts made = failure.attempts();
    return made.givenUp()
        ? failure
        : failure.withAttempts(
            new Attempts(
                Math.min(made.count(), policy.maxAttempts() - 1),
                made.error(),
                made.dueMs(),
                made.delayMs(),
                false));
  }

  /** Records that no call of some buckets runs any longer. */
  public void release(long buckets) {
    long released = buckets & owned;
    changed |= released;
    owned &= ~released;
    onProbation &= owned;
    BucketOffsets.forEach(released, bucket -> merge(stateOf(bucket)));
  }

  /** Writes nothing more about some buckets, not even their release. */
  public void abandon(long buckets) {
    owned &= ~buckets;
    onProbation &= owned;
    changed &= ~buckets;
  }

  void endProbation() {
    changed |= onProbation;
    onProbation = 0;
  }

  /** Gives a new job the attempts of its event. */
  public void restore(MemberJob job, long nowMs) {
    FailedEvent failure = recordOf(job);
    if (failure != null && failure.hasFailed()) {
      Attempts attempts = failure.attempts();
      long delayMs = Math.min(attempts.dueMs() - clock.applyAsLong(nowMs), attempts.delayMs());
      // A time in the past lets the suspects take turns, so that a valid one is not starved.
      long dueMs = nowMs + (hasEndedStream(failure) ? delayMs : Math.max(0, delayMs));
      job.restore(attempts.count(), attempts.error(), dueMs, attempts.givenUp());
    }
  }

  /** Records the attempts of a job. An overdue call counts already, because it may never return. */
  public void onFailed(MemberJob job, long nowMs) {
    long delayMs = Math.max(job.dueMs(), nowMs) - nowMs;
    var attempts =
        new Attempts(
            job.attempts() + (job.isOverdue() ? 1 : 0),
            DeadLetterRecord.disclosable(topic, job.error()),
            clock.applyAsLong(nowMs) + delayMs,
            delayMs,
            job.isGivenUp());
    // The process has survived this call, so the event is no longer suspected.
    put(job.bucket(), recordOrNew(job, nowMs).withAttempts(attempts).withTrial(0, false));
  }

  public void onFinished(MemberJob job) {
    if (recordOf(job) != null) {
      failures.get(job.bucket()).remove(job.ref());
      changed |= owned & 1L << job.bucket();
    }
  }

  boolean hasCrashed(MemberJob job) {
    FailedEvent failure = recordOf(job);
    return failure != null && failure.crashes() > 0;
  }

  void beginTrial(MemberJob job, long nowMs) {
    FailedEvent failure = recordOrNew(job, nowMs);
    put(job.bucket(), failure.withTrial(failure.crashes(), true));
  }

  void endTrial(MemberJob job) {
    FailedEvent failure = recordOf(job);
    if (failure != null && failure.hasFailed()) {
      put(job.bucket(), failure.withTrial(failure.crashes(), false));
    } else {
      onFinished(job);
    }
  }

  /** Gives up a failing event for an operator, whether or not it has been read yet. */
  public void skip(EventRef event, KeyedQueue<MemberJob> queue, long nowMs) {
    BucketOffsets.forEach(
        owned,
        bucket -> {
          FailedEvent failure = failures.get(bucket).get(event);
          if (failure != null && !failure.attempts().givenUp()) {
            String cause = "skipped by an operator: " + failure.attempts().error();
            put(
                bucket,
                failure.withAttempts(new Attempts(failure.attempts().count(), cause, 0, 0, true)));
            queue.jobs(bucket).stream()
                .filter(job -> !job.isNotice() && job.ref().equals(event))
                .forEach(job -> queue.giveUp(job, cause, nowMs));
          }
        });
  }

  /** Returns the states that have changed since the last call. */
  public List<BucketState> takeChanges() {
    List<BucketState> states = new ArrayList<>();
    BucketOffsets.forEach(changed, bucket -> states.add(stateOf(bucket)));
    changed = 0;
    return states;
  }

  /**
   * Returns the state of a bucket. If there are too many failures, it keeps the event on trial, the
   * suspects of crashes, and those that failed first.
   */
  private BucketState stateOf(int bucket) {
    return new BucketState(
        bucket,
        tokens[bucket],
        ++revision,
        BucketOffsets.contains(owned, bucket),
        BucketOffsets.contains(onProbation, bucket),
        failures.get(bucket).values().stream()
            .sorted(
                Comparator.comparingInt(
                    failure -> failure.onTrial() ? 0 : isSuspect(failure) ? 1 : 2))
            .limit(BucketState.MAX_FAILURES)
            .toList());
  }

  private @Nullable FailedEvent recordOf(MemberJob job) {
    Map<EventRef, FailedEvent> ofBucket = failures.get(job.bucket());
    return ofBucket.isEmpty() || job.isNotice() ? null : ofBucket.get(job.ref());
  }

  private FailedEvent recordOrNew(MemberJob job, long nowMs) {
    FailedEvent failure = recordOf(job);
    return failure != null
        ? failure
        : new FailedEvent(
            job.ref(),
            job.event().origin().timeMs(),
            job.key(),
            job.letter() != null,
            clock.applyAsLong(nowMs),
            Attempts.NONE,
            0,
            false);
  }

  private void put(int bucket, FailedEvent failure) {
    if (BucketOffsets.contains(owned, bucket)) {
      FailedEvent before = failures.get(bucket).put(failure.event(), failure);
      if (isSuspect(failure)
          || (before != null && isSuspect(before))
          || isStored(bucket, failure)) {
        changed |= 1L << bucket;
      }
    }
  }

  private static boolean isSuspect(FailedEvent failure) {
    return failure.onTrial() || failure.crashes() > 0;
  }

  private boolean isStored(int bucket, FailedEvent failure) {
    return failures.get(bucket).keySet().stream()
        .limit(BucketState.MAX_FAILURES)
        .anyMatch(failure.event()::equals);
  }
}
