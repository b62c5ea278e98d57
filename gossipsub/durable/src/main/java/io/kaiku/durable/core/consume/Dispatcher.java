package io.kaiku.durable.core.consume;

import io.kaiku.durable.core.client.KeeperView;
import io.kaiku.durable.core.client.MemoryShare;
import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.FailedEvent;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Lineage;
import io.kaiku.durable.core.rpc.OriginFilter;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.queue.KeyedQueue;
import io.kaiku.kernel.queue.ProgressTracker;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Connects a member to its {@link KeyedQueue}: it queues the events of the member's buckets, and
 * follows what the handler does with them.
 *
 * <p>A bucket is <em>active</em> while its events are read. Its jobs start once the keepers know
 * its new owner, so that they can tell a crash from a release. When it is deactivated, it
 * <em>drains</em>: no job starts, and the results of the running ones still count.
 */
final class Dispatcher implements StreamReader.Destination, ProgressTracker<MemberJob> {
  final KeyedQueue<MemberJob> queue;
  final MemberPosition position;
  final AttemptLog attempts;
  final LetterRetries retries = new LetterRetries();
  final ReadWindow window;

  private final Probation probation;
  private final KeeperView view;
  private Predicate<String> filter;

  /** Whether no job is left of a subject that the subscription has lost. */
  private boolean isFiltered = true;

  private OriginFilter origins = OriginFilter.UNSTATED;

  /** The active buckets whose new owner has not been committed. */
  private long unconfirmed;

  private long draining;
  private boolean needsCommit;
  private long stepMs;
  private long expiredMs;
  private boolean hadRoom;
  private boolean isWoken;

  Dispatcher(
      SubscriptionMember.Options options, KeeperView view, TrialLock lock, MemoryShare memory) {
    this.view = view;
    this.filter = options.filter();
    this.queue = new KeyedQueue<>(options.policy(), this);
    var blocked = new BlockedKeys(queue, memory);
    this.position = new MemberPosition(queue, blocked);
    this.attempts = new AttemptLog(view.config.topic(), view::clockMs, options.policy());
    this.window = new ReadWindow(queue, position, blocked, this::drop);
    this.probation = new Probation(queue, attempts, lock);
  }

  /** Returns the deactivated buckets that still have a running job. */
  long draining() {
    return draining;
  }

  /** Returns whether all buckets are reading, and none has an unfinished event. */
  boolean isIdleInAllBuckets() {
    return window.reading() == -1 && queue.size() == 0 && position.deferring() == 0;
  }

  /**
   * Returns whether the passing of time alone changes nothing, provided that the queue is empty.
   */
  boolean needsNoTicks() {
    return queue.hasCapacity()
        && probation.isOver()
        && (unconfirmed | draining) == 0
        && window.reading() == window.active()
        && position.deferring() == 0;
  }

  /** Starts a generation, and discards all of the previous one. */
  void reset(Map<StreamId, Long> start, OriginFilter handled) {
    origins = handled;
    deactivate(-1);
    position.reset(start);
    attempts.reset();
  }

  /** Applies the subscription's subjects to the queued events, and to those that it reads next. */
  void setFilter(Predicate<String> subjects) {
    filter = subjects;
    isFiltered = false;
  }

  /**
   * Takes buckets over.
   *
   * @param awaitsCommit whether their jobs wait for {@link #onCommitted}
   */
  void activate(long buckets, LeaseHolder leases, boolean awaitsCommit) {
    // All are read again, the oldest first. Otherwise the new buckets would wait for this member's
    // backlog, which would also use up a probation.
    dropWaiting(window.active());
    position.track(buckets);
    window.activate(buckets);
    BucketOffsets.forEach(
        buckets,
        bucket ->
            probation.onTakeover(
                attempts.acquire(
                    bucket,
                    leases.tokenOf(bucket),
                    failure -> isUnfinished(bucket, failure),
                    stepMs),
                stepMs));
    unconfirmed |= awaitsCommit ? buckets : 0;
    needsCommit |= awaitsCommit;
    updatePauses();
  }

  private boolean isUnfinished(int bucket, FailedEvent failure) {
    EventRef event = failure.event();
    return failure.timeMs() >= expiredMs
        && (failure.isRetry()
            || !position.finishedIn(event.stream()).isFinished(bucket, event.number()));
  }

  /** Lets buckets drain, and lets go of all that have drained. */
  void deactivate(long buckets) {
    long stopped = buckets & window.active();
    draining |= stopped;
    unconfirmed &= ~stopped;
    window.deactivate(stopped);
    updatePauses();
    long drained = draining & ~queue.busy();
    if ((stopped | drained) != 0) {
      dropWaiting(stopped | drained);
      position.untrack(drained);
      attempts.release(drained);
      draining &= ~drained;
    }
  }

  /** Removes the jobs of some buckets that follow their last running one. */
  private void dropWaiting(long buckets) {
    position.settle();
    BucketOffsets.forEach(
        buckets,
        bucket ->
            queue.jobs(bucket).reversed().stream()
                .takeWhile(job -> !job.isRunning())
                .forEach(this::drop));
  }

  /**
   * Forgets a stream that has long expired. A bucket that has left events unread reports what it
   * has missed of it.
   */
  void forget(StreamId stream) {
    BucketOffsets.forEach(
        window.active() & (~window.reading() | position.deferring()),
        bucket -> {
          long missed = position.unread(stream, bucket);
          if (missed > 0) {
            add(new MemberJob(stream, 1, missed, bucket));
          }
        });
    position.forget(stream);
  }

  private void updatePauses() {
    queue.pause(~window.active() | unconfirmed);
  }

  private void drop(MemberJob job) {
    queue.remove(job);
    position.onDropped(job);
    retries.onDropped(job);
    probation.onDropped(job);
  }

  private void add(MemberJob job) {
    job.queuedMs = stepMs;
    attempts.restore(job, stepMs);
    queue.add(job);
  }

  /** Records that a running job may have ended the application's stream. */
  void abandon(long nowMs) {
    attempts.abandon(probation.onStreamEnded(nowMs));
  }

  void beginStep(long nowMs) {
    stepMs = nowMs;
    isFiltered = isFiltered || queue.finishIf(job -> job.isOutside(filter), nowMs);
  }

  /**
   * Returns whether jobs wait until the present state is committed, and {@link #onCommitted} has
   * been called.
   */
  boolean takeNeedsCommit() {
    stepProbation();
    boolean result = needsCommit;
    needsCommit = false;
    return result;
  }

  /** Advances the probation. A silent member must do so too, as it may hold the trial lock. */
  void stepProbation() {
    needsCommit |= probation.step(stepMs);
  }

  void onCommitted() {
    unconfirmed = 0;
    updatePauses();
    probation.onCommitted();
  }

  /**
   * Sets what applies to the jobs that start before the next step.
   *
   * @param validUntilMs a time up to which no lease lapses
   * @param expiredBeforeMs see {@link MemberJob#expiredMs}
   */
  void endStep(long validUntilMs, long expiredBeforeMs) {
    queue.lease(validUntilMs, stepMs);
    expiredMs = expiredBeforeMs;
    hadRoom = hasRoom();
    isWoken = false;
  }

  /**
   * Returns the buckets that take retries of dead letters. These have room beyond the window, so a
   * backlog does not keep them out.
   */
  long retrying() {
    return window.hasRoomForRetries() ? window.active() : 0;
  }

  void onRetryBatch(KeptBatch batch) {
    retries.onBatch(batch, retrying(), filter, this::add);
  }

  @Override
  public long next(StreamId stream) {
    return position.next(stream, window.reading());
  }

  @Override
  public boolean hasRoom() {
    return window.hasRoom() && (unconfirmed == 0 || queue.size() == 0);
  }

  @Override
  public boolean isInactive() {
    return window.reading() == 0;
  }

  @Override
  public void onBatch(KeptBatch batch) {
    window.onBatch();
    Lineage lineage = batch.lineage();
    long missed = lineage == null ? 0 : lineage.missed(origins);
    if (missed > 0) {
      position.onGap(batch, missed, window.reading(), this::add);
    }
    position.onBatch(
        batch, window.reading(), handles(lineage) ? filter : subject -> false, this::add);
  }

  /** An event without a lineage was published in the site of the keepers that have it. */
  private boolean handles(@Nullable Lineage lineage) {
    if (lineage != null) {
      return origins.admits(lineage.place().site(), lineage.home());
    }
    String named = origins.site();
    return named == null || named.equals(Objects.requireNonNull(view.manifest()).siteName());
  }

  @Override
  public void onMissed(StreamId stream, long last, long count) {
    if (!isInactive()) {
      position.onMissed(stream, last, count, window.reading(), this::add);
    }
  }

  @Override
  public boolean admit(MemberJob job, long nowMs) {
    job.prepare(attempts.tokenOf(job.bucket()), expiredMs);
    return probation.admit(job, nowMs);
  }

  @Override
  public void onFinished(MemberJob job, long nowMs) {
    position.onFinished(job);
    probation.onFinished(job);
    attempts.onFinished(job);
    retries.onFinished(job);
  }

  @Override
  public void onFailed(MemberJob job, long nowMs) {
    if (!job.isNotice()) {
      attempts.onFailed(job, nowMs);
    }
  }

  @Override
  public boolean storesDeadLetters() {
    return true;
  }

  @Override
  public boolean takeWakeUp() {
    boolean wakes =
        !isWoken
            && ((!hadRoom && hasRoom())
                || (draining & ~queue.busy()) != 0
                || probation.needsStep());
    isWoken |= wakes;
    return wakes;
  }
}
