package io.kaiku.kafka.core;

import io.kaiku.durable.core.client.MemoryShare;
import io.kaiku.durable.core.consume.AttemptLog;
import io.kaiku.durable.core.consume.BlockedKeys;
import io.kaiku.durable.core.consume.DeferredEvents;
import io.kaiku.durable.core.consume.MemberJob;
import io.kaiku.durable.core.consume.Probation;
import io.kaiku.durable.core.consume.ReadWindow;
import io.kaiku.durable.core.consume.StoredEvent;
import io.kaiku.durable.core.consume.TrialLock;
import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.BucketState;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.FailedEvent;
import io.kaiku.durable.core.rpc.KafkaPartition;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.kernel.queue.KeyedQueue;
import io.kaiku.kernel.queue.ProgressTracker;
import io.kaiku.kernel.queue.QueuePolicy;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.LongUnaryOperator;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.LongStream;

/**
 * Connects the partitions that Kafka assigns to a member to its {@link KeyedQueue}, as {@code
 * Dispatcher} does for the buckets of a topic at keepers. Partitions whose indexes differ by a
 * multiple of 64 share a bucket. Not thread-safe.
 *
 * <p>The jobs of a partition start once Kafka has accepted a commit that names their new owner.
 * Each accepted commit also proves that the member is still in its group, and so acts as a lease.
 */
public final class PartitionDispatcher implements ProgressTracker<MemberJob> {
  /** How often it examines the blocked keys, which takes a pass over their jobs. */
  private static final long RELIEF_INTERVAL_MS = 100;

  private final KeyedQueue<MemberJob> queue;
  private final AttemptLog attempts;
  private final Probation probation;
  private final BlockedKeys blocked;
  private final LongUnaryOperator clock;
  private final NavigableMap<Integer, Partition> partitions = new TreeMap<>();
  private final Map<Integer, BucketState> buckets = new HashMap<>();
  private final long[] progressMs = new long[KeyedQueue.BUCKETS];

  /** The jobs that were still running when their partition was released. They get no retry. */
  private final Set<MemberJob> orphans = new HashSet<>();

  private final Set<EventRef> retrying = new HashSet<>();
  private final List<EventRef> resolved = new ArrayList<>();

  /** The buckets whose new owner has not been committed. */
  private long unconfirmed;

  private long abandoned;

  /** Counts the changes that jobs wait for, and those of them that are committed. */
  private long requested;

  private long confirmed;
  private long leasedUntilMs = Long.MIN_VALUE;
  private long expiredMs;
  private long reliefMs;
  private Predicate<String> filter = subject -> true;

  /** Whether no job is left of a subject that the subscription has lost. */
  private boolean isFiltered = true;

  /** The states to commit, by the index of their partition. */
  public record Commit(long request, Map<Integer, PartitionState> states) {}

  private static final class Partition {
    final KafkaPartition id;
    final int bucket;

    /** What earlier owners have finished. */
    final Ranges finished;

    /** The number up to which the events are queued, deferred or finished. */
    long read;

    final DeferredEvents deferred = new DeferredEvents();

    boolean isDraining;

    Partition(KafkaPartition id, PartitionState saved) {
      this.id = id;
      this.bucket = id.index() % KeyedQueue.BUCKETS;
      this.finished = saved.finished();
      this.read = saved.handled();
    }
  }

  /**
   * Creates a dispatcher without partitions.
   *
   * @param memory lends memory for blocked events
   * @param clock converts the member's time to the time of day
   */
  public PartitionDispatcher(
      String topic,
      QueuePolicy policy,
      TrialLock lock,
      MemoryShare memory,
      LongUnaryOperator clock) {
    this.clock = clock;
    this.queue = new KeyedQueue<>(policy, this);
    this.attempts = new AttemptLog(topic, clock, policy);
    this.probation = new Probation(queue, attempts, lock);
    this.blocked = new BlockedKeys(queue, memory);
  }

  public KeyedQueue<MemberJob> queue() {
    return queue;
  }

  /** Returns the filter of the subscription. */
  public Predicate<String> filter() {
    return filter;
  }

  /** Sets the filter of the subscription, which also applies to the queued events. */
  public void setFilter(Predicate<String> subjects) {
    filter = subjects;
    isFiltered = false;
  }

  /** Returns the partitions that it owns. */
  public Set<Integer> partitions() {
    return new TreeSet<>(partitions.keySet());
  }

  /** Takes a partition over. Its events must then be added from the saved position on. */
  public void assign(KafkaPartition id, PartitionState saved, long nowMs) {
    var partition = new Partition(id, saved);
    acquire(partition.bucket, saved, nowMs);
    partitions.put(id.index(), partition);
    progressMs[partition.bucket] = Math.max(progressMs[partition.bucket], saved.progressMs());
    unconfirmed |= 1L << partition.bucket;
    requested++;
    updatePauses();
  }

  /** Acquires a bucket anew, with the failures of its present partitions and of an added one. */
  private void acquire(int bucket, PartitionState added, long nowMs) {
    attempts.release(1L << bucket);
    collectBuckets();
    List<FailedEvent> failures = new ArrayList<>(added.failures());
    for (Partition partition : partitions.values()) {
      if (partition.bucket == bucket) {
        failuresOf(partition).forEach(own -> failures.add(own.withTrial(own.crashes(), false)));
      }
    }
    // The time keeps the token rising if Kafka has forgotten the previous one.
    PartitionState.Owner owner = added.owner();
    long token =
        Math.max(Math.max(owner.token(), attempts.tokenOf(bucket)) + 1, clock.applyAsLong(nowMs));
    attempts.merge(
        new BucketState(bucket, token, 0, owner.isActive(), owner.onProbation(), failures));
    probation.onTakeover(attempts.acquire(bucket, token, failure -> true, nowMs), nowMs);
  }

  /** Queues the next event of a partition, unless it is finished, queued or deferred. */
  public void add(StoredEvent event, String key, long nowMs) {
    Partition partition = get(KafkaPartition.indexOf(event.origin().stream()));
    long number = event.number();
    boolean isNeeded =
        (number > partition.read || partition.deferred.isDue(number))
            && !partition.finished.contains(number);
    advance(partition.id.index(), number);
    if (isNeeded && blocked.isDeferred(partition.bucket, key)) {
      partition.deferred.block(number, number - 1);
    } else if (isNeeded) {
      enqueue(new MemberJob(event, key, partition.bucket, null), nowMs);
    }
  }

  /** Records that a partition has no further event for this subscription up to a number. */
  public void advance(int index, long number) {
    Partition partition = get(index);
    partition.read = Math.max(partition.read, number);
    partition.deferred.advance(number);
  }

  /** Reports the unread events of a partition up to a number as missed. */
  public void onMissed(int index, long last) {
    Partition partition = get(index);
    long first = Math.min(partition.read + 1, partition.deferred.next());
    if (last >= first) {
      queue.add(new MemberJob(partition.id.stream(), first, last, partition.bucket));
      advance(index, last);
    }
  }

  /**
   * Makes room for the keys that are not failing, and resumes deferred keys. Returns the offsets to
   * which the reader must go back before it adds further events, by the index of their partition.
   */
  public Map<Integer, Long> relieve(long nowMs) {
    Map<Integer, Long> offsets = new TreeMap<>();
    if (nowMs < reliefMs) {
      return offsets;
    }
    reliefMs = nowMs + RELIEF_INTERVAL_MS;
    orphans.removeIf(this::drop);
    if (queue.ready() == 0 && queue.bytes() >= blocked.maxBytes()) {
      blocked.makeRoom(
          job -> get(KafkaPartition.indexOf(job.stream)).deferred.block(job.first, job.first - 1));
    }
    long resumed = blocked.takeResumed();
    for (Partition partition : partitions.values()) {
      if (BucketOffsets.contains(resumed, partition.bucket)) {
        partition.deferred.resume();
        if (partition.deferred.next() <= partition.read) {
          offsets.put(partition.id.index(), partition.deferred.next() - 1);
        }
      }
    }
    return offsets;
  }

  /** Returns whether the retry of a dead letter can be queued now for the given partition. */
  public boolean takesRetry(EventRef letter, int index) {
    return partitions.containsKey(index)
        && !get(index).isDraining
        && !retrying.contains(letter)
        && queue.bytes() < blocked.maxBytes() + ReadWindow.MAX_BYTES;
  }

  /** Queues the event of a dead letter again. */
  public void addRetry(StoredEvent event, String key, EventRef letter, long nowMs) {
    retrying.add(letter);
    int bucket = get(KafkaPartition.indexOf(event.origin().stream())).bucket;
    enqueue(new MemberJob(event, key, bucket, letter), nowMs);
  }

  /** Returns the dead letters whose retry has ended since the last call. */
  public List<EventRef> takeResolved() {
    List<EventRef> taken = List.copyOf(resolved);
    resolved.clear();
    taken.forEach(retrying::remove);
    return taken;
  }

  private void enqueue(MemberJob job, long nowMs) {

    attempts.restore(job, nowMs);
    queue.add(job);
  }

  /** Gives up an event for an operator. Returns false if it is not failing. */
  public boolean skip(int index, long number, long nowMs) {
    EventRef event = get(index).id.refOf(number);
    attempts.skip(event, queue, nowMs);
    collectBuckets();
    return failuresOf(get(index)).stream().anyMatch(failure -> failure.event().equals(event));
  }

  /** Returns the partitions that have room for further events. They share the memory equally. */
  public Set<Integer> withRoom() {
    return partitions.keySet().stream()
        .filter(this::hasRoom)
        .collect(Collectors.toCollection(LinkedHashSet::new));
  }

  /**
   * Returns whether an assigned partition has room for further events. One with a failing key may
   * use the room that the others leave.
   */
  public boolean hasRoom(int index) {
    Partition partition = get(index);
    long share = ReadWindow.MAX_BYTES / Math.min(partitions.size(), KeyedQueue.BUCKETS);
    return !partition.isDraining
        && partition.deferred.blockedRuns() < BlockedKeys.MAX_RUNS / partitions.size()
        && (queue.bytes(partition.bucket) < share
            || (BucketOffsets.contains(queue.failing(), partition.bucket)
                && queue.ready() < ReadWindow.READ_AHEAD_JOBS
                && queue.bytes() < blocked.maxBytes()));
  }

  /** Starts no further job of some partitions. Returns whether none of their jobs is running. */
  public boolean drain(Collection<Integer> indexes) {
    List<Partition> leaving = owned(indexes);
    leaving.forEach(partition -> partition.isDraining = true);
    updatePauses();
    return leaving.stream()
        .filter(partition -> BucketOffsets.contains(queue.busy(), partition.bucket))
        .flatMap(partition -> jobsOf(partition).stream())
        .noneMatch(MemberJob::isRunning);
  }

  /** Records that a running job may have ended the application's stream. */
  public void abandon(long nowMs) {
    collectBuckets();
    long crashed = probation.onStreamEnded(nowMs);
    abandoned |= crashed;
    attempts.abandon(crashed);
  }

  /** Gives some partitions up, and returns their last states. Running jobs count as unfinished. */
  public Map<Integer, PartitionState> release(Collection<Integer> indexes, long nowMs) {
    Map<Integer, PartitionState> states = new TreeMap<>();
    for (Partition partition : owned(indexes)) {
      Ranges finished = finishedIn(partition);
      for (MemberJob job : jobsOf(partition)) {
        retrying.remove(job.letter());
        if (!drop(job)) {
          orphans.add(job);
          queue.revoke(job, nowMs);
        }
      }
      collectBuckets();
      boolean isActive = BucketOffsets.contains(abandoned, partition.bucket);
      states.put(partition.id.index(), stateOf(partition, finished, isActive));
      partitions.remove(partition.id.index());
      if (!isActive) {
        // Acquiring the bucket again forgets the failures of this partition, and keeps those of
        // others in its bucket.
        acquire(partition.bucket, PartitionState.after(0, 0), nowMs);
      }
    }
    updatePauses();
    return states;
  }

  private boolean drop(MemberJob job) {
    boolean isRemoved = queue.remove(job);
    if (isRemoved) {
      probation.onDropped(job);
    }
    return isRemoved;
  }

  /**
   * Acts on what has happened in the queue. Returns whether jobs wait for the next commit.
   *
   * @param expiredBeforeMs see {@link MemberJob#expiredMs}
   */
  public boolean step(long expiredBeforeMs, long nowMs) {
    expiredMs = expiredBeforeMs;
    isFiltered = isFiltered || queue.finishIf(job -> job.isOutside(filter), nowMs);
    orphans.removeIf(this::drop);
    requested += probation.step(nowMs) ? 1 : 0;
    return requested > confirmed;
  }

  /** Returns the present state of all partitions. */
  public Commit commit() {
    collectBuckets();
    Map<Integer, PartitionState> states = new TreeMap<>();
    partitions.forEach(
        (index, partition) -> states.put(index, stateOf(partition, finishedIn(partition), true)));
    return new Commit(requested, states);
  }

  /** Records that Kafka has accepted a commit, which lets jobs run until a time. */
  public void onCommitted(Commit commit, long validUntilMs, long nowMs) {
    extendLease(validUntilMs, nowMs);
    if (commit.request == requested && confirmed < requested) {
      confirmed = requested;
      unconfirmed = 0;
      updatePauses();
      probation.onCommitted();
    }
  }

  /** Lets jobs run until a time, because the member is known to be in its group. */
  public void extendLease(long validUntilMs, long nowMs) {
    leasedUntilMs = Math.max(leasedUntilMs, validUntilMs);
    queue.lease(leasedUntilMs, nowMs);
  }

  /** Returns all finished numbers of a partition. */
  private Ranges finishedIn(Partition partition) {
    LongStream.Builder bounds = LongStream.builder();
    long next = 1;
    List<MemberJob> jobs = new ArrayList<>(jobsOf(partition));
    jobs.sort(Comparator.comparingLong(job -> job.first));
    for (MemberJob job : jobs) {
      if (job.letter() == null) {
        if (job.first > next) {
          bounds.add(next).add(job.first - 1);
        }
        next = Math.max(next, job.last + 1);
      }
    }
    if (next <= partition.read) {
      bounds.add(next).add(partition.read);
    }
    return Ranges.ofBounds(bounds.build().toArray())
        .minus(partition.deferred.all())
        .union(partition.finished);
  }

  private PartitionState stateOf(Partition partition, Ranges finished, boolean isActive) {
    BucketState bucket = Objects.requireNonNull(buckets.get(partition.bucket));
    long handled = finished.runEnd(1);
    return new PartitionState(
        handled,
        finished.minus(Ranges.of(1, handled)),
        new PartitionState.Owner(bucket.token(), isActive, isActive && bucket.onProbation()),
        failuresOf(partition).stream()
            .filter(failure -> failure.isRetry() || !finished.contains(failure.event().number()))
            .toList(),
        progressMs[partition.bucket]);
  }

  private List<FailedEvent> failuresOf(Partition partition) {
    return Objects.requireNonNull(buckets.get(partition.bucket)).failures().stream()
        .filter(failure -> partition.id.is(failure.event().stream()))
        .toList();
  }

  private List<MemberJob> jobsOf(Partition partition) {
    return queue.jobs(partition.bucket).stream()
        .filter(job -> partition.id.is(job.stream) && !isOrphan(job))
        .toList();
  }

  private boolean isOrphan(MemberJob job) {
    return !orphans.isEmpty() && orphans.contains(job);
  }

  private void collectBuckets() {
    attempts.takeChanges().forEach(state -> buckets.put(state.bucket(), state));
  }

  private void updatePauses() {
    long active = 0;
    long draining = 0;
    for (Partition partition : partitions.values()) {
      active |= 1L << partition.bucket;
      draining |= partition.isDraining ? 1L << partition.bucket : 0;
    }
    queue.pause(~active | draining | unconfirmed);
  }

  private List<Partition> owned(Collection<Integer> indexes) {
    return indexes.stream().map(partitions::get).filter(Objects::nonNull).toList();
  }

  private Partition get(int index) {
    return Objects.requireNonNull(partitions.get(index), "the partition is not assigned");
  }

  @Override
  public boolean admit(MemberJob job, long nowMs) {
    job.prepare(attempts.tokenOf(job.bucket()), expiredMs);
    return !isOrphan(job) && probation.admit(job, nowMs);
  }

  @Override
  public void onFinished(MemberJob job, long nowMs) {
    if (isOrphan(job)) {
      orphans.remove(job);
      return;
    }
    progressMs[job.bucket()] = clock.applyAsLong(nowMs);
    probation.onFinished(job);
    attempts.onFinished(job);
    if (job.letter() != null) {
      resolved.add(job.letter());
    }
  }

  @Override
  public void onFailed(MemberJob job, long nowMs) {
    if (!job.isNotice() && !isOrphan(job)) {
      attempts.onFailed(job, nowMs);
    }
  }

  @Override
  public boolean storesDeadLetters() {
    return true;
  }
}
