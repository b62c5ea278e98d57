package io.kaiku.durable.core.consume;

import static io.kaiku.durable.core.rpc.BucketOffsets.BUCKETS;

import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.BucketOffsets.Ahead;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.queue.KeyedQueue;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * How far a member has read each stream, and which events are finished.
 *
 * <p>Its invariant is that each unfinished event of a tracked bucket is in the queue, is among the
 * {@link DeferredEvents}, or lies beyond what that bucket has read. {@link #settle} concludes the
 * position from that, so finishing an event costs almost nothing.
 */
final class MemberPosition {
  private final KeyedQueue<MemberJob> queue;
  private final BlockedKeys blocked;

  /** What is known to be finished, by any member. */
  private final Map<StreamId, BucketOffsets> finished = new HashMap<>();

  private final Map<StreamId, Cursor> cursors = new LinkedHashMap<>();
  private final Set<StreamId> unreported = new LinkedHashSet<>();
  private Map<StreamId, Long> start = Collections.emptyMap();
  private long tracked;

  /** The buckets that have ever had a deferred event. It spares most members a search. */
  private long everDeferred;

  /** The stream of an ordered topic that was read last. */
  private @Nullable StreamId lastOrderedStream;

  /** The buckets that have been released since the last {@link #takeChanges}. */
  private long released;

  /**
   * The read position of each bucket in one stream. It exists while the stream has jobs or changes.
   */
  static final class Cursor {
    /** The number up to which each event has been queued or is finished. */
    private final long[] read = new long[BUCKETS];

    /** The last number of the latest job; see {@link MemberJob#previous}. */
    private final long[] lastQueued = new long[BUCKETS];

    // These counts serve to report the lag; see BucketOffsets.Ahead.
    private final long[] scanned = new long[BUCKETS];
    private final long[] unhandled = new long[BUCKETS];
    private boolean changed;

    /**
     * Set for a bucket from its first deferred event until it has neither such events nor jobs.
     * Meanwhile, its jobs need not be queued in the order of their numbers.
     */
    private final @Nullable DeferredEvents[] deferred = new DeferredEvents[BUCKETS];

    private DeferredEvents deferredOf(int bucket) {
      DeferredEvents events = deferred[bucket];
      if (events == null) {
        events = new DeferredEvents();
        deferred[bucket] = events;
      }
      return events;
    }

    private boolean defers(long buckets) {
      return BucketOffsets.filter(buckets, bucket -> deferred[bucket] != null) != 0;
    }

    private boolean needs(int bucket, long number) {
      DeferredEvents events = deferred[bucket];
      return number > read[bucket] || (events != null && events.isDue(number));
    }

    /** Returns the {@link MemberJob#previous} of the next job of a bucket, and moves past it. */
    private long append(int bucket, long first, long last) {
      if (first <= read[bucket]) {
        return deferredOf(bucket).takeDue(first);
      }
      long previous = lastQueued[bucket];
      lastQueued[bucket] = last;
      return previous;
    }

    private void begin(int bucket, BucketOffsets known) {
      deferred[bucket] = null;
      lastQueued[bucket] = 0;
      read[bucket] = known.get(bucket);
      scanned[bucket] = Math.max(read[bucket], known.ahead(bucket).scanned());
      unhandled[bucket] = known.ahead(bucket).unhandled();
    }
  }

  MemberPosition(KeyedQueue<MemberJob> queue, BlockedKeys blocked) {
    this.queue = queue;
    this.blocked = blocked;
  }

  /** Starts a generation. The jobs of the previous one no longer count. */
  void reset(Map<StreamId, Long> newStart) {
    start = newStart;
    tracked = 0;
    lastOrderedStream = null;
    finished.clear();
    cursors.clear();
    unreported.clear();
  }

  /** Merges the position that a keeper has. */
  void merge(Map<StreamId, BucketOffsets> offsets) {
    if (!offsets.isEmpty() && finished.size() > 2 * DurableMessage.MAX_STREAMS) {
      // The reader does not report the end of a stream that had expired before this member joined.
      finished
          .keySet()
          .removeIf(stream -> !cursors.containsKey(stream) && !offsets.containsKey(stream));
    }
    offsets.forEach((stream, known) -> finished.merge(stream, known, BucketOffsets::max));
  }

  void forget(StreamId stream) {
    finished.remove(stream);
    cursors.remove(stream);
    unreported.remove(stream);
  }

  /** Returns the number of a bucket's events that have been counted but not queued. */
  long unread(StreamId stream, int bucket) {
    settle();
    return finishedIn(stream).ahead(bucket).unhandled()
        - queue.jobs(bucket).stream()
            .filter(job -> job.cursor != null && job.stream.equals(stream))
            .count();
  }

  BucketOffsets finishedIn(StreamId stream) {
    return finished
        .getOrDefault(stream, BucketOffsets.NONE)
        .atLeast(start.getOrDefault(stream, 0L));
  }

  /** Begins to track buckets, which have no jobs. */
  void track(long buckets) {
    cursors.forEach(
        (stream, cursor) -> {
          BucketOffsets known = finishedIn(stream);
          BucketOffsets.forEach(buckets, bucket -> cursor.begin(bucket, known));
        });
    tracked |= buckets;
  }

  void untrack(long buckets) {
    for (Cursor cursor : cursors.values()) {
      BucketOffsets.forEach(buckets, bucket -> cursor.deferred[bucket] = null);
    }
    tracked &= ~buckets;
    released |= buckets;
  }

  /** Returns the number of the next event that some buckets need. */
  long next(StreamId stream, long buckets) {
    BucketOffsets known = finishedIn(stream);
    Cursor cursor = cursors.get(stream);
    if (cursor == null && buckets != 0) {
      return known.lowest(buckets) + 1;
    }
    long next = Batch.MAX_NUMBER + 1;
    for (long rest = buckets; cursor != null && rest != 0; rest &= rest - 1) {
      int bucket = Long.numberOfTrailingZeros(rest);
      next = Math.min(next, known.nextUnfinished(bucket, cursor.read[bucket] + 1));
      DeferredEvents deferred = cursor.deferred[bucket];
      next = deferred == null ? next : Math.min(next, deferred.next());
    }
    return next;
  }

  /**
   * Returns the subset of {@code buckets} that have read less of some stream than the slowest of
   * the {@code others}.
   */
  long behind(long buckets, long others) {
    long behind = 0;
    settle();
    for (StreamId stream : finished.keySet()) {
      long front = next(stream, others);
      behind |=
          BucketOffsets.filter(buckets & ~behind, bucket -> next(stream, 1L << bucket) < front);
    }
    return behind;
  }

  /**
   * Returns whether the previous owner of a bucket has read this many events of a stream beyond its
   * offset.
   */
  boolean trails(int bucket, long events) {
    return finished.values().stream()
        .anyMatch(known -> known.ahead(bucket).scanned() - known.get(bucket) >= events);
  }

  /**
   * Makes a job of each unfinished event in the buckets that are reading, unless its key is
   * deferred. It only counts those of the other tracked buckets.
   */
  void onBatch(KeptBatch batch, long reading, Predicate<String> filter, Consumer<MemberJob> jobs) {
    BucketOffsets known = finishedIn(batch.stream());
    Cursor cursor = cursorOf(batch.stream());
    long counting =
        reading
            | BucketOffsets.filter(
                tracked & ~reading, bucket -> cursor.scanned[bucket] + 1 >= batch.first());
    var origin = StoredEvent.Origin.of(batch);
    for (int index = 0; index < batch.count(); index++) {
      long number = batch.first() + index;
      EventAttributes attributes = EventAttributes.decode(batch.entry(index).attributes());
      int bucket = BucketOffsets.bucketOf(attributes.key(), number);
      if (BucketOffsets.contains(counting, bucket)
          && !batch.isSkipped(index)
          && cursor.needs(bucket, number)
          && !known.isFinished(bucket, number)
          && filter.test(attributes.subject())) {
        cursor.unhandled[bucket] += number > cursor.scanned[bucket] ? 1 : 0;
        boolean isReading = BucketOffsets.contains(reading, bucket);
        if (isReading && blocked.isDeferred(bucket, attributes.key())) {
          cursor.deferredOf(bucket).block(number, cursor.append(bucket, number, number));
        } else if (isReading) {
          jobs.accept(
              link(
                  new MemberJob(
                      StoredEvent.of(origin, batch, index), attributes.key(), bucket, null),
                  cursor));
        }
      }
    }
    advance(cursor, reading, counting, batch.last());
  }

  /**
   * Makes the notice of a gap, unless it has no events. The bucket that is furthest behind carries
   * it, so a crash before it is handled repeats it.
   */
  void onMissed(StreamId stream, long last, long count, long reading, Consumer<MemberJob> jobs) {
    long first = next(stream, reading);
    int bucket =
        Long.numberOfTrailingZeros(
            BucketOffsets.filter(reading, one -> next(stream, 1L << one) == first));
    Cursor cursor = cursorOf(stream);
    MemberJob notice =
        count > 0 ? link(MemberJob.gap(stream, first, last, count, bucket), cursor) : null;
    advance(cursor, reading, reading, last);
    if (notice != null) {
      jobs.accept(notice);
    }
  }

  /**
   * Makes the notice of events that this site has never imported. They have no numbers here, so it
   * shares the number and the bucket of the first event of the next record.
   */
  void onGap(KeptBatch next, long missed, long reading, Consumer<MemberJob> jobs) {
    long number = next.first();
    String key = EventAttributes.decode(next.entry(0).attributes()).key();
    int bucket = BucketOffsets.bucketOf(key, number);
    Cursor cursor = cursorOf(next.stream());
    if (BucketOffsets.contains(reading, bucket)
        && cursor.needs(bucket, number)
        && !finishedIn(next.stream()).isFinished(bucket, number)) {
      jobs.accept(link(MemberJob.gapBefore(next.stream(), number, missed, bucket), cursor));
    }
  }

  private Cursor cursorOf(StreamId stream) {
    if (!stream.equals(lastOrderedStream) && LogStream.termOf(stream) > 0) {
      // A keeper can begin a stream because its store has gone back to an older copy. The term then
      // follows those in that copy, so it need not be the highest that this member has read.
      lastOrderedStream = stream;
      reportAll();
    }
    return cursors.computeIfAbsent(
        stream,
        same -> {
          var cursor = new Cursor();
          BucketOffsets known = finishedIn(stream);
          BucketOffsets.forEach(tracked, bucket -> cursor.begin(bucket, known));
          return cursor;
        });
  }

  private static MemberJob link(MemberJob job, Cursor cursor) {
    job.cursor = cursor;
    job.previous = cursor.append(job.bucket(), job.first, job.last);
    return job;
  }

  private static void advance(Cursor cursor, long reading, long counting, long last) {
    BucketOffsets.forEach(
        reading,
        bucket -> {
          cursor.read[bucket] = Math.max(cursor.read[bucket], last);
          DeferredEvents deferred = cursor.deferred[bucket];
          if (deferred != null) {
            deferred.advance(last);
          }
        });
    BucketOffsets.forEach(
        counting, bucket -> cursor.scanned[bucket] = Math.max(cursor.scanned[bucket], last));
    cursor.changed = true;
  }

  void onFinished(MemberJob job) {
    if (job.cursor != null) {
      job.cursor.unhandled[job.bucket()]--;
      job.cursor.changed = true;
    }
  }

  /**
   * Records that the newest job of a bucket has been removed unfinished, and must be read again.
   * The caller must call {@link #settle} before it removes the job.
   */
  void onDropped(MemberJob job) {
    Cursor cursor = job.cursor;
    if (cursor == null) {
      return;
    }
    if (cursor.deferred[job.bucket()] == null) {
      cursor.read[job.bucket()] = job.first - 1;
    } else {
      cursor.deferredOf(job.bucket()).addDue(job.first, job.last);
    }
    cursor.lastQueued[job.bucket()] = 0;
    cursor.changed = true;
  }

  /** Records that a job has left the queue because its key is deferred. */
  void onDeferred(MemberJob job) {
    everDeferred |= 1L << job.bucket();
    Objects.requireNonNull(job.cursor).deferredOf(job.bucket()).block(job.first, job.previous);
  }

  /** Lets some buckets read their deferred events again. */
  void resume(long buckets) {
    BucketOffsets.forEach(buckets, bucket -> deferredIn(bucket).forEach(DeferredEvents::resume));
  }

  /** Returns the buckets that have deferred events. */
  long deferring() {
    return BucketOffsets.filter(
        everDeferred & tracked, bucket -> deferredIn(bucket).anyMatch(events -> !events.isEmpty()));
  }

  int blockedRuns(int bucket) {
    return deferredIn(bucket).mapToInt(DeferredEvents::blockedRuns).sum();
  }

  private Stream<DeferredEvents> deferredIn(int bucket) {
    return cursors.values().stream()
        .filter(cursor -> cursor.deferred[bucket] != null)
        .map(cursor -> cursor.deferredOf(bucket));
  }

  /** Counts all streams as changed, because a keeper may have lost earlier commits. */
  void reportAll() {
    unreported.addAll(new TreeSet<>(finished.keySet()));
  }

  /** Returns the positions of the streams that have changed since the last call. */
  Map<StreamId, BucketOffsets> takeChanges() {
    settle();
    Map<StreamId, BucketOffsets> changes = new LinkedHashMap<>();
    unreported.forEach(
        stream ->
            changes.put(stream, finishedIn(stream).withAheadOf(tracked | released).bounded()));
    released = 0;
    unreported.clear();
    return changes;
  }

  /** Records as finished what has been read, and is neither queued nor deferred. */
  void settle() {
    Map<Cursor, Map<Integer, List<MemberJob>>> waiting = new HashMap<>();
    cursors.values().stream()
        .filter(cursor -> cursor.changed)
        .forEach(cursor -> waiting.put(cursor, new HashMap<>()));
    BucketOffsets.forEach(
        waiting.isEmpty() ? 0 : tracked,
        bucket -> {
          for (MemberJob job : queue.jobs(bucket)) {
            Map<Integer, List<MemberJob>> ofStream = waiting.get(job.cursor);
            if (ofStream != null) {
              ofStream.computeIfAbsent(bucket, same -> new ArrayList<>()).add(job);
            }
          }
        });
    for (var entries = cursors.entrySet().iterator(); entries.hasNext(); ) {
      var entry = entries.next();
      Map<Integer, List<MemberJob>> jobs = waiting.get(entry.getValue());
      if (jobs != null) {
        settle(entry.getKey(), entry.getValue(), jobs);
        if (jobs.isEmpty() && !entry.getValue().defers(everDeferred)) {
          entries.remove();
        }
      }
    }
  }

  private void settle(StreamId stream, Cursor cursor, Map<Integer, List<MemberJob>> waiting) {
    Map<Integer, Ahead> ahead = new HashMap<>();
    BucketOffsets.forEach(
        tracked,
        bucket -> {
          List<MemberJob> jobs = waiting.getOrDefault(bucket, List.of());
          DeferredEvents deferred = cursor.deferred[bucket];
          Ranges left = Ranges.EMPTY;
          if (deferred != null) {
            left = deferred.all();
            cursor.deferred[bucket] = left.isEmpty() && jobs.isEmpty() ? null : deferred;
            jobs = jobs.stream().sorted(Comparator.comparingLong(job -> job.first)).toList();
          }
          boolean hasAll = cursor.read[bucket] >= cursor.scanned[bucket] && left.isEmpty();
          cursor.unhandled[bucket] =
              hasAll ? jobs.size() : Math.max(jobs.size(), cursor.unhandled[bucket]);
          ahead.put(
              bucket,
              new Ahead(
                  between(jobs, cursor.read[bucket]).minus(left),
                  cursor.scanned[bucket],
                  cursor.unhandled[bucket]));
        });
    finished.merge(stream, BucketOffsets.NONE.withAhead(ahead), BucketOffsets::max);
    unreported.add(stream);
    cursor.changed = false;
  }

  /**
   * Returns the finished event numbers before, between and after the queued jobs of a bucket. It
   * omits an interval between two jobs in which the bucket had no job, to keep the set small.
   */
  private static Ranges between(List<MemberJob> jobs, long read) {
    LongStream.Builder bounds = LongStream.builder();
    long last = 0;
    for (MemberJob job : jobs) {
      if (job.first > last + 1 && (last == 0 || job.previous != last)) {
        bounds.add(last + 1).add(job.first - 1);
      }
      last = Math.max(last, job.last);
    }
    if (read > last) {
      bounds.add(last + 1).add(read);
    }
    return Ranges.ofBounds(bounds.build().toArray());
  }
}
