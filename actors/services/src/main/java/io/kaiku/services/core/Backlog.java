package io.kaiku.services.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.services.core.GroupStatus.EventId;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The events that a consumer has received and that are not known to be handled, in one queue per
 * bucket. A bucket runs one event at a time, which keeps the order of each key. Not thread-safe.
 *
 * <p>A member of a group also keeps the events of the other members' buckets, until their positions
 * have passed them. It needs them if it takes a bucket over. An event that only another member's
 * filter accepts is queued as a placeholder, which blocks its bucket until that has been passed on.
 *
 * @param <E> the event type
 */
public final class Backlog<E> {
  /** The number of buckets. A set of them is a {@code long}. */
  public static final int BUCKETS = 64;

  /** The set of all buckets. */
  public static final long ALL = -1;

  static final int MAX_STREAMS = 4_096;

  /**
   * How long a silent stream is remembered. It exceeds the time for which its last batch can be
   * repaired.
   */
  static final long STREAM_TTL_MS = 900_000;

  private static final long REPORT_SLACK_MS = 30_000;

  /** The estimated memory of a queued event without its payload. */
  private static final int OVERHEAD_BYTES = 256;

  private final long maxBytes;
  private final List<Bucket<E>> buckets = new ArrayList<>();
  private final Map<Bytes, Source> sources = new LinkedHashMap<>();

  /** Events that the positions have passed, but that their owner may have skipped and delegate. */
  private final SequencedMap<EventId, Task<E>> spare = new LinkedHashMap<>();

  private Predicate<String> keepsSpare = subject -> false;
  private long arrivals;
  private long bytes;
  private long missed;

  /** What is known of one publisher's stream. */
  static final class Source {
    final Bytes id;

    /** For each bucket, the event up to which some member has handled it. */
    final long[] positions = new long[BUCKETS];

    /** The first and the last event that this member has received; 0 if there is none. */
    long began;

    long received;

    /** The last event that this member had received when it began to leave. */
    long cutoff;

    /** The first and the last event that the other members are known to have received. */
    long firstReported = Long.MAX_VALUE;

    long lastReported;
    long activeMs;

    private Source(Bytes id, long activeMs) {
      this.id = id;
      this.activeMs = activeMs;
    }
  }

  /** A queued event, or the placeholder of one. */
  public static final class Task<E> {
    final Source source;
    final long sequence;
    final long receivedMs;

    final String subject;
    final int bucket;

    /**
     * Whether this is the placeholder of an event that a member wanted but has failed to handle.
     */
    boolean abandoned;

    private final @Nullable E event;
    private final int bytes;
    private final long arrival;

    private Task(
        @Nullable E event,
        String subject,
        Source source,
        long sequence,
        int bucket,
        int bytes,
        long arrival,
        long receivedMs) {
      this.event = event;
      this.subject = subject;
      this.source = source;
      this.sequence = sequence;
      this.bucket = bucket;
      this.bytes = bytes;
      this.arrival = arrival;
      this.receivedMs = receivedMs;
    }

    public E event() {
      return Objects.requireNonNull(event);
    }

    boolean isPlaceholder() {
      return event == null;
    }

    /** Returns whether the position of its bucket has reached this event. */
    boolean isPassed() {
      return sequence <= source.positions[bucket];
    }

    EventId id() {
      return new EventId(source.id, sequence);
    }
  }

  /** The evicted events of one stream in one bucket. */
  private record Eviction(long last, long count) {}

  private static final class Bucket<E> {
    final Deque<Task<E>> pending = new ArrayDeque<>(0);

    /** The events that this member handles although it has passed the bucket on. */
    final Deque<Task<E>> retained = new ArrayDeque<>(0);

    final Map<Source, Eviction> evicted = new HashMap<>(0);
    final SkippedEvents<E> skipped = new SkippedEvents<>();
    long bytes;
    @Nullable Task<E> running;
  }

  /**
   * Creates an empty backlog.
   *
   * @param maxBytes beyond this size, the oldest events of the largest bucket are evicted
   */
  public Backlog(long maxBytes) {
    this.maxBytes = maxBytes;
    for (int i = 0; i < BUCKETS; i++) {
      buckets.add(new Bucket<>());
    }
  }

  /** Returns the bucket of an event. Events without a key are spread by their number. */
  public static int bucketOf(String key, long sequence) {
    return key.isEmpty() ? (int) (sequence % BUCKETS) : (int) (mix(key.hashCode()) >>> 58);
  }

  /** The finalizer of SplitMix64. It is part of the protocol. */
  static long mix(long value) {
    long mixed = (value ^ (value >>> 30)) * 0xbf58476d1ce4e5b9L;
    mixed = (mixed ^ (mixed >>> 27)) * 0x94d049bb133111ebL;
    return mixed ^ (mixed >>> 31);
  }

  static boolean contains(long set, int bucket) {
    return (set >>> bucket & 1) != 0;
  }

  /** Queues the next event of a stream, unless it has been handled. */
  public void add(Bytes stream, long sequence, int bucket, E event, int size, long nowMs) {
    add(stream, sequence, bucket, "", event, size, nowMs);
  }

  void add(Bytes stream, long sequence, int bucket, String subject, E event, int size, long nowMs) {
    Source source = receive(stream, sequence, nowMs);
    var task =
        new Task<>(
            event, subject, source, sequence, bucket, size + OVERHEAD_BYTES, ++arrivals, nowMs);
    if (task.isPassed()) {
      discard(task);
    } else {
      enqueue(task);
    }
    evictExcess();
  }

  /** Records the next event of a stream, and queues a placeholder if another member wants it. */
  void addPlaceholder(
      Bytes stream,
      long sequence,
      int bucket,
      String subject,
      Predicate<Task<E>> wanted,
      long nowMs) {
    Source source = receive(stream, sequence, nowMs);
    var task =
        new Task<E>(null, subject, source, sequence, bucket, OVERHEAD_BYTES, ++arrivals, nowMs);
    if (task.isPassed()) {
      return;
    }
    if (wanted.test(task)) {
      enqueue(task);
      evictExcess();
    } else {
      skipped(bucket).addAhead(task);
    }
  }

  private void enqueue(Task<E> task) {
    buckets.get(task.bucket).pending.add(task);
    account(task, 1);
  }

  private Source receive(Bytes stream, long sequence, long nowMs) {
    Source source = sourceOf(stream, nowMs);
    source.began = source.began == 0 ? sequence : source.began;
    source.received = Math.max(source.received, sequence);
    return source;
  }

  /** Starts the oldest event among some buckets and the retained events, or returns null. */
  public @Nullable Task<E> poll(long active) {
    Deque<Task<E>> oldest = null;
    for (int i = 0; i < BUCKETS; i++) {
      Bucket<E> bucket = buckets.get(i);
      Deque<Task<E>> queue =
          bucket.retained.isEmpty() && contains(active, i) ? bucket.pending : bucket.retained;
      if (bucket.running == null
          && !queue.isEmpty()
          && !queue.element().isPlaceholder()
          && (oldest == null || queue.element().arrival < oldest.element().arrival)) {
        oldest = queue;
      }
    }
    Task<E> task = oldest == null ? null : oldest.remove();
    if (task != null) {
      buckets.get(task.bucket).running = task;
      account(task, -1);
    }
    return task;
  }

  /** Records that an event from {@link #poll} has been handled. */
  public void complete(Task<E> task) {
    buckets.get(task.bucket).running = null;
    pass(task);
  }

  private static void pass(Task<?> task) {
    task.source.positions[task.bucket] =
        Math.max(task.source.positions[task.bucket], task.sequence);
  }

  /** Returns whether no event runs or is retained, and none waits in some buckets. */
  public boolean isDrained(long active) {
    return count(active) == 0 && buckets.stream().noneMatch(bucket -> bucket.running != null);
  }

  /** Returns the number of retained events and of those that wait in some buckets. */
  public int count(long active) {
    int count = 0;
    for (int i = 0; i < BUCKETS; i++) {
      count +=
          buckets.get(i).retained.size()
              + (contains(active, i) ? buckets.get(i).pending.size() : 0);
    }
    return count;
  }

  /** Returns whether an event of a bucket runs or is retained. */
  boolean isBusy(int bucket) {
    return buckets.get(bucket).running != null || !buckets.get(bucket).retained.isEmpty();
  }

  Collection<Task<E>> pending(int bucket) {
    return buckets.get(bucket).pending;
  }

  SkippedEvents<E> skipped(int bucket) {
    return buckets.get(bucket).skipped;
  }

  /** Returns the placeholder that keeps an otherwise idle bucket from continuing, or null. */
  @Nullable Task<E> blocker(int bucket) {
    Task<E> first = buckets.get(bucket).pending.peek();
    return first != null && first.isPlaceholder() && !isBusy(bucket) ? first : null;
  }

  /** Lets those events of a bucket run first that follow no placeholder of their own stream. */
  void retainUnblocked(int bucket) {
    Set<Source> blocked = new HashSet<>();
    trim(
        bucket,
        task -> {
          if (task.isPlaceholder()) {
            blocked.add(task.source);
          }
          return !blocked.contains(task.source);
        });
  }

  /** Moves the position of a bucket past its {@link #blocker}. */
  void skipBlocker(int bucket) {
    Task<E> task = buckets.get(bucket).pending.remove();
    account(task, -1);
    skip(task);
  }

  private void skip(Task<E> placeholder) {
    pass(placeholder);
    skipped(placeholder.bucket).addPassed(placeholder);
    missed += placeholder.abandoned ? 1 : 0;
  }

  /** Queues the skipped events of a bucket that are now wanted, if their turn is still to come. */
  void restore(int index, Predicate<Task<E>> wanted) {
    Bucket<E> bucket = buckets.get(index);
    List<Task<E>> restored = bucket.skipped.takeAhead(wanted);
    if (restored.isEmpty()) {
      return;
    }
    Task<E> running = bucket.running;
    for (Task<E> task : restored) {
      if (running != null
          && running.source.equals(task.source)
          && running.sequence > task.sequence) {
        skip(task);
      } else {
        enqueue(task);
      }
    }
    List<Task<E>> ordered =
        bucket.pending.stream().sorted(Comparator.comparingLong(task -> task.arrival)).toList();
    bucket.pending.clear();
    bucket.pending.addAll(ordered);
    evictExcess();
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
    bytes -= spare.pollFirstEntry().getValue().bytes;
  }

  private void discard(Task<E> task) {
    if (!task.isPlaceholder()
        && keepsSpare.test(task.subject)
        && spare.putIfAbsent(task.id(), task) == null) {
      bytes += task.bytes;
    }
  }

  /** Retains events that another member has delegated. Those that are gone count as missed. */
  void adopt(List<EventId> events) {
    Set<EventId> lacking = new HashSet<>();
    for (EventId event : events) {
      Task<E> task = spare.remove(event);
      if (task == null) {
        lacking.add(event);
      } else {
        buckets.get(task.bucket).retained.add(task);
        buckets.get(task.bucket).bytes += task.bytes;
      }
    }
    for (int i = 0; i < BUCKETS && !lacking.isEmpty(); i++) {
      trim(i, task -> !task.isPlaceholder() && lacking.remove(task.id()));
    }
    missed += lacking.size();
  }

  Collection<Source> sources() {
    return sources.values();
  }

  /**
   * Returns a stream that another member has reported. Small differences in its last activity are
   * ignored, or the transit times of the reports would keep it active for ever.
   */
  Source reported(Bytes stream, long activeMs) {
    Source known = sources.get(stream);
    return known != null && activeMs - known.activeMs < REPORT_SLACK_MS
        ? known
        : sourceOf(stream, activeMs);
  }

  /** Returns a stream, and records when it was last active. */
  private Source sourceOf(Bytes stream, long activeMs) {
    Source source = sources.get(stream);
    if (source == null) {
      if (sources.size() >= MAX_STREAMS) {
        forget(Collections.min(sources.values(), Comparator.comparingLong(each -> each.activeMs)));
      }
      source = new Source(stream, activeMs);
      sources.put(stream, source);
    }
    source.activeMs = Math.max(source.activeMs, activeMs);
    return source;
  }

  /**
   * Moves the positions of an own bucket without work to the last received events, so that idle
   * buckets have equal positions.
   */
  void advanceIfIdle(int bucket) {
    if (!isBusy(bucket) && pending(bucket).isEmpty()) {
      sources
          .values()
          .forEach(
              source ->
                  source.positions[bucket] = Math.max(source.positions[bucket], source.received));
    }
  }

  /**
   * Discards the events that the positions of a bucket have passed, except those to retain. A
   * placeholder cannot be retained, so it is skipped instead.
   */
  void trim(int index, Predicate<Task<E>> retain) {
    Bucket<E> bucket = buckets.get(index);
    for (int remaining = bucket.pending.size(); remaining > 0; remaining--) {
      Task<E> task = bucket.pending.remove();
      boolean retained = retain.test(task);
      if (retained && task.isPlaceholder()) {
        account(task, -1);
        skip(task);
      } else if (retained) {
        bucket.retained.add(task);
      } else if (task.isPassed()) {
        account(task, -1);
        discard(task);
      } else {
        bucket.pending.add(task);
      }
    }
    bucket
        .evicted
        .entrySet()
        .removeIf(each -> each.getValue().last <= each.getKey().positions[index]);
  }

  /**
   * Returns the number of evicted events that were this member's to handle, since the last call.
   */
  long takeMissed(long owned) {
    long count = missed;
    missed = 0;
    for (int i = 0; i < BUCKETS; i++) {
      Map<Source, Eviction> evicted = buckets.get(i).evicted;
      if (!evicted.isEmpty() && contains(owned, i)) {
        count += evicted.values().stream().mapToLong(Eviction::count).sum();
        evicted.clear();
      }
    }
    return count;
  }

  /** Forgets the streams that have long been silent, and their events in the buckets of others. */
  void expire(long owned, long nowMs) {
    buckets.forEach(bucket -> bucket.skipped.expire(nowMs));
    Predicate<Source> silent = source -> nowMs - source.activeMs >= STREAM_TTL_MS;
    if (sources.values().stream().noneMatch(silent)) {
      return;
    }
    for (int i = 0; i < BUCKETS; i++) {
      if (contains(owned, i)) {
        // The other members must still learn when these events have been handled.
        pending(i).forEach(task -> task.source.activeMs = nowMs);
      }
    }
    sources.values().stream()
        .filter(silent)
        .toList()
        .forEach(
            source -> {
              Arrays.fill(source.positions, Long.MAX_VALUE);
              forget(source);
            });
    for (int i = 0; i < BUCKETS; i++) {
      trim(i, task -> false);
    }
  }

  private void forget(Source source) {
    sources.remove(source.id);
    buckets.forEach(bucket -> bucket.evicted.remove(source));
  }

  private void evictExcess() {
    while (bytes > maxBytes && !spare.isEmpty()) {
      releaseOldestSpare();
    }
    while (bytes > maxBytes) {
      Bucket<E> largest =
          Collections.max(buckets, Comparator.comparingLong(bucket -> bucket.bytes));
      Task<E> task = largest.retained.poll();
      if (task == null) {
        Task<E> oldest = largest.pending.remove();
        largest.evicted.merge(
            oldest.source,
            new Eviction(oldest.sequence, 1),
            (earlier, next) -> new Eviction(next.last, earlier.count + 1));
        task = oldest;
      } else {
        missed++;
      }
      account(task, -1);
    }
  }

  private void account(Task<E> task, int sign) {
    buckets.get(task.bucket).bytes += (long) sign * task.bytes;
    bytes += (long) sign * task.bytes;
  }
}
