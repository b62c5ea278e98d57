package io.kaiku.queue.core;

import io.kaiku.kernel.limit.Saturating;
import io.kaiku.queue.core.QueueGroupStatus.EventId;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.SequencedSet;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The events that a member of a queue group has received and that are not known to be finished, by
 * bucket. {@link QueueGroupDispatcher} passes those that may run to the handler's queue. Not
 * thread-safe.
 *
 * <p>A member also keeps the events of the other members' buckets, because it needs them if it
 * takes a bucket over. An event that only another member's filter accepts is kept as a placeholder,
 * which blocks its bucket until that has been passed on.
 *
 * @param <E> the event type
 */
final class MemberBacklog<E> {
  final QueueGroupStreams streams = new QueueGroupStreams(this::onForgotten);

  private final LocalMember self;
  private final OwnerTable table;
  private final long maxBytes;
  private final Consumer<QueueGroupJob<E>> onRemoved;
  private final List<Bucket<E>> buckets =
      Stream.generate(Bucket<E>::new).limit(Buckets.COUNT).toList();

  /** Events that the positions have passed, but that their owner may have skipped and delegate. */
  private final SequencedMap<EventId, QueueGroupJob<E>> spare = new LinkedHashMap<>();

  private Predicate<String> keepsSpare = subject -> false;
  private long arrivals;
  private long bytes;
  private long missed;
  private long rearranged;

  /** The evicted events of one stream in the bucket of another member. */
  private record Eviction(long last, long count) {}

  private static final class Bucket<E> {
    final SequencedSet<QueueGroupJob<E>> pending = new LinkedHashSet<>();

    /** The events that this member handles whichever member owns the bucket. */
    final SequencedSet<QueueGroupJob<E>> retained = new LinkedHashSet<>();

    final Map<QueueGroupStream, Eviction> evicted = new HashMap<>(0);
    final SkippedEvents<E> skipped = new SkippedEvents<>();
    long bytes;
    int placeholders;
    boolean hasNewlyFinished;

    Stream<QueueGroupJob<E>> all() {
      return Stream.concat(retained.stream(), pending.stream());
    }
  }

  /**
   * Creates an empty backlog.
   *
   * @param onRemoved receives each event that leaves it, which is never a running one
   */
  MemberBacklog(
      LocalMember self, OwnerTable table, long maxBytes, Consumer<QueueGroupJob<E>> onRemoved) {
    this.self = self;
    this.table = table;
    this.maxBytes = maxBytes;
    this.onRemoved = onRemoved;
  }

  /**
   * Records the next event of a stream.
   *
   * @param wanted whether any member's filter accepts it
   */
  void add(QueueGroupJob<E> job, boolean wanted) {
    QueueGroupStream source = job.source;
    source.began = source.began == 0 ? job.sequence : source.began;
    source.received = Math.max(source.received, job.sequence);
    job.order = ++arrivals;
    if (job.isPassed()) {
      keepIfSpare(job);
    } else if (wanted) {
      enqueue(job);
    } else {
      skipped(job.bucket()).addAhead(job);
    }
  }

  private void enqueue(QueueGroupJob<E> job) {
    buckets.get(job.bucket()).pending.add(job);
    account(job, 1);
  }

  private void remove(QueueGroupJob<E> job) {
    Bucket<E> bucket = buckets.get(job.bucket());
    if (bucket.pending.remove(job) || bucket.retained.remove(job)) {
      account(job, -1);
      rearranged |=
          job.isPlaceholder() && bucket.pending.size() > bucket.placeholders
              ? 1L << job.bucket()
              : 0;
      onRemoved.accept(job);
    }
  }

  private void retain(QueueGroupJob<E> job) {
    buckets.get(job.bucket()).pending.remove(job);
    buckets.get(job.bucket()).retained.add(job);
    rearranged |= 1L << job.bucket();
  }

  /** Records that this member has handled, skipped or dropped an event. */
  void finish(QueueGroupJob<E> job) {
    remove(job);
    long[] finished = job.source.newlyFinished;
    finished[job.bucket()] = Math.max(finished[job.bucket()], job.sequence);
    buckets.get(job.bucket()).hasNewlyFinished = true;
  }

  /**
   * Brings the positions and frontiers of a bucket up to date, which would cost too much after each
   * event.
   */
  void updateProgress(int index) {
    Bucket<E> bucket = buckets.get(index);
    if (!bucket.hasNewlyFinished) {
      return;
    }
    bucket.hasNewlyFinished = false;
    Map<QueueGroupStream, List<Long>> open = new HashMap<>();
    bucket
        .all()
        .filter(job -> job.sequence < job.source.newlyFinished[index])
        .sorted(Comparator.comparingLong(job -> job.sequence))
        .forEach(
            job -> open.computeIfAbsent(job.source, same -> new ArrayList<>()).add(job.sequence));
    for (QueueGroupStream source : streams.all()) {
      source.pass(index, source.newlyFinished[index], open.getOrDefault(source, List.of()));
      source.newlyFinished[index] = 0;
    }
  }

  /**
   * Moves the positions of an own bucket without work to the last received events, so that idle
   * buckets have equal positions.
   */
  void advanceIfIdle(int bucket) {
    if (pending(bucket).isEmpty() && retained(bucket).isEmpty()) {
      streams.all().forEach(source -> source.pass(bucket, source.received));
    }
  }

  /** Returns the number of unfinished events that are retained or in own buckets. */
  int ownEvents() {
    return IntStream.range(0, Buckets.COUNT)
        .map(bucket -> retained(bucket).size() + (table.owns(bucket) ? pending(bucket).size() : 0))
        .sum();
  }

  /** Returns the number of unfinished events for which no other member is responsible. */
  int eventsAtRisk() {
    return ownEvents()
        + IntStream.range(0, Buckets.COUNT)
            .filter(bucket -> table.get(bucket).term == 0)
            .map(bucket -> pending(bucket).size())
            .sum();
  }

  /** Returns the events that the owner of a bucket has to finish, including the running ones. */
  Collection<QueueGroupJob<E>> pending(int bucket) {
    return buckets.get(bucket).pending;
  }

  Collection<QueueGroupJob<E>> retained(int bucket) {
    return buckets.get(bucket).retained;
  }

  boolean isRetained(QueueGroupJob<E> job) {
    return retained(job.bucket()).contains(job);
  }

  /** Returns the pending events of a bucket before its first placeholder. */
  Stream<QueueGroupJob<E>> unblocked(int bucket) {
    return pending(bucket).stream().takeWhile(job -> !job.isPlaceholder());
  }

  /** Returns the {@link #unblocked} events after which a later one of their stream has finished. */
  Stream<QueueGroupJob<E>> overtaken(int bucket) {
    updateProgress(bucket);
    return unblocked(bucket).filter(QueueGroupJob::isOvertaken);
  }

  /** Returns the events in the buckets of another member that this one would handle. */
  Stream<QueueGroupJob<E>> wantedAt(RemoteMember owner) {
    return IntStream.range(0, Buckets.COUNT)
        .filter(bucket -> table.get(bucket).owner == owner.id)
        .boxed()
        .flatMap(bucket -> pending(bucket).stream())
        .filter(self::wants);
  }

  SkippedEvents<E> skipped(int bucket) {
    return buckets.get(bucket).skipped;
  }

  boolean hasPlaceholder(int bucket) {
    return buckets.get(bucket).placeholders > 0;
  }

  /** Returns the placeholder that is next in a bucket without retained events, or null. */
  @Nullable QueueGroupJob<E> blocker(int bucket) {
    QueueGroupJob<E> first = hasPlaceholder(bucket) ? buckets.get(bucket).pending.getFirst() : null;
    return first != null && first.isPlaceholder() && retained(bucket).isEmpty() ? first : null;
  }

  /**
   * Returns the buckets whose retained or unblocked events have changed since the last call, other
   * than by arriving and finishing.
   */
  long takeRearranged() {
    long taken = rearranged;
    rearranged = 0;
    return taken;
  }

  /** Lets those events of a bucket run first that follow no placeholder of their own stream. */
  void retainUnblocked(int bucket) {
    Set<QueueGroupStream> blocked = new HashSet<>();
    trim(
        bucket,
        job -> {
          if (job.isPlaceholder()) {
            blocked.add(job.source);
          }
          return !blocked.contains(job.source);
        });
  }

  /** Finishes a placeholder, and remembers it in case a member turns out to want its event. */
  void skip(QueueGroupJob<E> placeholder) {
    finish(placeholder);
    skipped(placeholder.bucket()).addPassed(placeholder);
    missed += placeholder.abandoned ? 1 : 0;
  }

  /** Queues the skipped events of a bucket that are now wanted, if their turn is still to come. */
  void restore(int index, Predicate<QueueGroupJob<E>> wanted) {
    Bucket<E> bucket = buckets.get(index);
    List<QueueGroupJob<E>> restored = bucket.skipped.takeAhead(wanted);
    if (!restored.isEmpty()) {
      restored.forEach(this::enqueue);
      bucket.pending.stream()
          .sorted(Comparator.comparingLong(job -> job.order))
          .toList()
          .forEach(bucket.pending::addLast);
      rearranged |= 1L << index;
    }
  }

  /**
   * Sets the subjects whose events are kept for {@link #adopt} after the positions have passed
   * them.
   */
  void keepSpare(Predicate<String> subjects) {
    keepsSpare = subjects;
  }

  /** Releases the spare events that were received up to a time. */
  void releaseSpare(long receivedMs) {
    while (!spare.isEmpty() && spare.firstEntry().getValue().receivedMs <= receivedMs) {
      releaseOldestSpare();
    }
  }

  private void releaseOldestSpare() {
    bytes -= spare.pollFirstEntry().getValue().bytes();
  }

  private void keepIfSpare(QueueGroupJob<E> job) {
    if (!job.isPlaceholder()
        && keepsSpare.test(job.subject)
        && spare.putIfAbsent(job.id(), job) == null) {
      bytes += job.bytes();
    }
  }

  /** Retains events that another member has delegated. Those that are gone count as missed. */
  void adopt(List<EventId> events) {
    Set<EventId> lacking = new HashSet<>();
    for (EventId event : events) {
      QueueGroupJob<E> job = spare.remove(event);
      if (job == null) {
        lacking.add(event);
      } else {
        retain(job);
        buckets.get(job.bucket()).bytes += job.bytes();
      }
    }
    for (int i = 0; i < Buckets.COUNT && !lacking.isEmpty(); i++) {
      trim(i, job -> !job.isPlaceholder() && lacking.remove(job.id()));
    }
    missed += lacking.size();
  }

  /**
   * Discards the waiting events of a bucket that another member has finished, except those to
   * retain. A placeholder cannot be retained, so it is skipped instead.
   */
  void trim(int index, Predicate<QueueGroupJob<E>> retain) {
    Bucket<E> bucket = buckets.get(index);
    for (QueueGroupJob<E> job : new ArrayList<>(bucket.pending)) {
      boolean retained = retain.test(job);
      if (retained && job.isPlaceholder()) {
        skip(job);
      } else if (retained) {
        retain(job);
      } else if (job.isPassed() && !job.isRunning()) {
        remove(job);
        keepIfSpare(job);
      }
    }
    bucket
        .evicted
        .entrySet()
        .removeIf(each -> each.getValue().last <= each.getKey().position(index));
  }

  /** Counts events that this member should have handled but lacks. */
  void addMissed(long count) {
    missed = Saturating.add(missed, count);
  }

  /**
   * Counts the events as missed that were evicted from a bucket before this member came to own it.
   */
  void missEvicted(int bucket) {
    Map<QueueGroupStream, Eviction> evicted = buckets.get(bucket).evicted;
    evicted.values().forEach(eviction -> addMissed(eviction.count));
    evicted.clear();
  }

  /** Returns at most how many events this member has missed since the last call. */
  long takeMissed() {
    long count = missed;
    missed = 0;
    return count;
  }

  /** Forgets the streams that have long been silent, and their events in the buckets of others. */
  void expire(long nowMs) {
    buckets.forEach(bucket -> bucket.skipped.expire(nowMs));
    Predicate<QueueGroupStream> silent =
        source -> nowMs - source.activeMs >= QueueGroupStreams.TTL_MS;
    if (streams.all().stream().noneMatch(silent)) {
      return;
    }
    for (int i = 0; i < Buckets.COUNT; i++) {
      if (table.owns(i)) {
        // The other members must still learn when these events have been handled.
        pending(i).forEach(job -> job.source.activeMs = nowMs);
      }
    }
    List<QueueGroupStream> expired = streams.all().stream().filter(silent).toList();
    expired.forEach(streams::forget);
    for (int i = 0; i < Buckets.COUNT; i++) {
      for (QueueGroupStream source : expired) {
        source.pass(i, Long.MAX_VALUE);
      }
      trim(i, job -> false);
    }
  }

  private void onForgotten(QueueGroupStream source) {
    buckets.forEach(bucket -> bucket.evicted.remove(source));
  }

  /**
   * Evicts the oldest waiting events of the largest buckets until the backlog fits. Returns whether
   * one was this member's to handle.
   */
  boolean evictExcess() {
    while (bytes > maxBytes && !spare.isEmpty()) {
      releaseOldestSpare();
    }
    if (bytes <= maxBytes) {
      return false;
    }
    long missedBefore = missed;
    List<Bucket<E>> candidates = new ArrayList<>(buckets);
    while (bytes > maxBytes && !candidates.isEmpty()) {
      Bucket<E> largest =
          Collections.max(candidates, Comparator.comparingLong(bucket -> bucket.bytes));
      largest
          .all()
          .filter(job -> !job.isRunning())
          .findFirst()
          .ifPresentOrElse(this::evict, () -> candidates.remove(largest));
    }
    return missed > missedBefore;
  }

  private void evict(QueueGroupJob<E> job) {
    Bucket<E> bucket = buckets.get(job.bucket());
    if (table.owns(job.bucket()) || bucket.retained.contains(job)) {
      finish(job);
      addMissed(1);
    } else {
      remove(job);
      bucket.evicted.merge(
          job.source,
          new Eviction(job.sequence, 1),
          (earlier, next) -> new Eviction(next.last, earlier.count + 1));
    }
  }

  private void account(QueueGroupJob<E> job, int sign) {
    Bucket<E> bucket = buckets.get(job.bucket());
    bucket.placeholders += job.isPlaceholder() ? sign : 0;
    bucket.bytes += (long) sign * job.bytes();
    bytes += (long) sign * job.bytes();
  }
}
