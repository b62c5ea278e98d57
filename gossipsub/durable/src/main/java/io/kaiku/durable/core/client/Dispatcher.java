package io.kaiku.durable.core.client;

import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.StreamId;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Queues the events of a member's buckets, starts their handlers, and retries those that fail. A
 * bucket runs one task at a time, so the events of a key keep their order.
 */
final class Dispatcher implements StreamReader.Destination {

  /** No more is read while this much is queued. */
  private static final int WINDOW_EVENTS = 1_024;

  private static final long WINDOW_BYTES = 8 << 20;

  /** The most calls in a task. A task for each event would cost two thread hops each. */
  private static final int MAX_CALLS = 512;

  private static final long MAX_BACKOFF_MS = 60_000;
  private static final long MIN_DEAD_LETTER_BACKOFF_MS = 1_000;

  private final SubscriptionMember.Options options;
  private final List<Deque<Item>> queues = new ArrayList<>();

  /** How far each stream has been queued, for the active buckets. */
  private final Map<StreamId, BucketOffsets> queued = new HashMap<>();

  /** How far each stream is known to be handled, by any member. */
  private final Map<StreamId, BucketOffsets> handled = new HashMap<>();

  private final Set<StreamId> changed = new LinkedHashSet<>();
  private final Map<Long, List<Item>> running = new HashMap<>();

  /** The number of queued events of each batch. One of them is enough to retain all its bytes. */
  private final Map<Batch, int[]> retained = new HashMap<>();

  private Map<StreamId, Long> start = Collections.emptyMap();

  /** The buckets whose events are read and started. */
  private long active;

  private long busy;

  /** The running tasks that store a dead letter, and so need no handler. */
  private int storing;

  private long lastArrival;
  private long lastTicket;
  private int events;
  private long bytes;

  /** An event, or without a batch, a range of missed events. */
  private static final class Item {
    final StreamId stream;
    final long first;
    final long last;
    final @Nullable Batch batch;
    final EventAttributes attributes;
    final int bucket;
    final long arrival;
    int attempts;
    long dueMs = Long.MIN_VALUE;

    /** Why the event is a dead letter, or null. */
    @Nullable String deadCause;

    /**
     * If it has left its queue while it was running, the offset of its bucket once it has
     * succeeded; otherwise 0.
     */
    long droppedUpTo;

    /** Whether it belongs to an earlier generation. */
    boolean obsolete;

    Item(
        StreamId stream,
        long first,
        long last,
        @Nullable Batch batch,
        EventAttributes attributes,
        int bucket,
        long arrival) {
      this.attributes = attributes;
      this.stream = stream;
      this.first = first;
      this.last = last;
      this.batch = batch;
      this.bucket = bucket;
      this.arrival = arrival;
    }

    boolean isCall() {
      return batch != null && deadCause == null;
    }
  }

  /** The next item of a queue, and those behind it. */
  private record Cursor(Item item, Iterator<Item> rest) {}

  Dispatcher(SubscriptionMember.Options options) {
    this.options = options;
    for (int bucket = 0; bucket < BucketOffsets.BUCKETS; bucket++) {
      queues.add(new ArrayDeque<>());
    }
  }

  /** Returns the buckets that have a running task. */
  long busy() {
    return busy;
  }

  /** Returns whether all buckets are active, and none has a queued event or a running task. */
  boolean isIdleInAllBuckets() {
    return active == -1 && busy == 0 && events == 0;
  }

  /** Starts a generation, and discards all of the previous one. */
  void reset(Map<StreamId, Long> newStart) {
    deactivate(active);
    running.values().forEach(items -> items.forEach(item -> item.obsolete = true));
    start = newStart;
    queued.clear();
    handled.clear();
    changed.clear();
  }

  /** Merges the progress that a keeper has. */
  void onProgress(Map<StreamId, BucketOffsets> offsets) {
    if (!offsets.isEmpty() && handled.size() > 2 * DurableMessage.MAX_STREAMS) {
      // The reader does not report the end of a stream that had expired before this member joined.
      handled
          .keySet()
          .removeIf(stream -> !queued.containsKey(stream) && !offsets.containsKey(stream));
    }
    offsets.forEach((stream, known) -> handled.merge(stream, known, BucketOffsets::max));
  }

  void forget(StreamId stream) {
    queued.remove(stream);
    handled.remove(stream);
    changed.remove(stream);
  }

  /** Begins to read buckets, from where they are known to be handled. */
  void activate(long buckets) {
    queued.replaceAll(
        (stream, offsets) -> {
          BucketOffsets done = handledOf(stream);
          return BucketOffsets.of(
              bucket -> (BucketOffsets.contains(buckets, bucket) ? done : offsets).get(bucket));
        });
    active |= buckets;
  }

  /** Drops the queued events of buckets. A running task goes on, and its success still counts. */
  void deactivate(long buckets) {
    if ((buckets & active) == 0) {
      return;
    }
    settle();
    for (long rest = buckets & active; rest != 0; rest &= rest - 1) {
      int bucket = Long.numberOfTrailingZeros(rest);
      Deque<Item> queue = queues.get(bucket);
      Map<StreamId, Item> previous = new HashMap<>();
      while (!queue.isEmpty()) {
        Item item = remove(queue);
        item.droppedUpTo = Math.max(item.last, queuedOf(item.stream).get(bucket));
        Item earlier = previous.put(item.stream, item);
        if (earlier != null) {
          earlier.droppedUpTo = item.first - 1;
        }
      }
    }
    active &= ~buckets;
  }

  private BucketOffsets handledOf(StreamId stream) {
    return handled
        .getOrDefault(stream, BucketOffsets.NONE)
        .max(BucketOffsets.of(start.getOrDefault(stream, 0L)));
  }

  private BucketOffsets queuedOf(StreamId stream) {
    BucketOffsets offsets = queued.get(stream);
    return offsets == null ? handledOf(stream) : offsets;
  }

  @Override
  public long next(StreamId stream) {
    return active == 0 ? Batch.MAX_NUMBER + 1 : queuedOf(stream).lowest(active) + 1;
  }

  @Override
  public boolean hasRoom() {
    return active != 0 && events < WINDOW_EVENTS && bytes < WINDOW_BYTES;
  }

  @Override
  public boolean isInactive() {
    return active == 0;
  }

  @Override
  public void onBatch(Batch batch) {
    BucketOffsets before = queuedOf(batch.stream());
    for (int index = 0; index < batch.count(); index++) {
      long number = batch.first() + index;
      EventAttributes attributes = EventAttributes.decode(batch.entry(index).attributes());
      int bucket = BucketOffsets.bucketOf(attributes.key(), number);
      if (BucketOffsets.contains(active, bucket)
          && number > before.get(bucket)
          && options.filter().test(attributes.subject())) {
        add(new Item(batch.stream(), number, number, batch, attributes, bucket, ++lastArrival));
      }
    }
    advance(batch.stream(), batch.last());
  }

  @Override
  public void onMissed(StreamId stream, long last) {
    // The bucket that is furthest behind carries the notice, so a crash before it is handled
    // repeats it.
    long first = next(stream);
    BucketOffsets before = queuedOf(stream);
    int bucket =
        IntStream.range(0, BucketOffsets.BUCKETS)
            .filter(one -> BucketOffsets.contains(active, one) && before.get(one) < first)
            .findFirst()
            .orElseThrow();
    add(new Item(stream, first, last, null, EventAttributes.NONE, bucket, ++lastArrival));
    advance(stream, last);
  }

  private void advance(StreamId stream, long last) {
    queued.put(stream, queuedOf(stream).max(BucketOffsets.of(last)));
    changed.add(stream);
  }

  private void add(Item item) {
    queues.get(item.bucket).add(item);
    events++;
    retain(item.batch, 1);
  }

  private Item remove(Deque<Item> queue) {
    Item item = queue.remove();
    events--;
    retain(item.batch, -1);
    return item;
  }

  private void retain(@Nullable Batch batch, int change) {
    if (batch != null) {
      int[] count =
          retained.computeIfAbsent(
              batch,
              same -> {
                bytes += batch.message().encodedSize();
                return new int[1];
              });
      count[0] += change;
      if (count[0] == 0) {
        retained.remove(batch);
        bytes -= batch.message().encodedSize();
      }
    }
  }

  /** Starts the tasks that are due, those that arrived first before the others. */
  void start(LeaseHolder leases, long nowMs, Consumer<MemberEvent> tasks) {
    while (events > 0 && running.size() - storing < options.concurrency()) {
      List<Item> items = nextItems(nowMs);
      if (items.isEmpty()) {
        return;
      }
      items.forEach(item -> busy |= 1L << item.bucket);
      running.put(++lastTicket, items);
      storing += items.getFirst().deadCause == null ? 0 : 1;
      tasks.accept(taskFor(items, leases));
    }
  }

  /**
   * Returns the items of the next task. With several handlers they belong to one bucket, so that a
   * slow call delays no other.
   */
  private List<Item> nextItems(long nowMs) {
    var heads = new PriorityQueue<Cursor>(Comparator.comparingLong(head -> head.item.arrival));
    for (long rest = active & ~busy; rest != 0; rest &= rest - 1) {
      Deque<Item> queue = queues.get(Long.numberOfTrailingZeros(rest));
      if (!queue.isEmpty() && queue.getFirst().dueMs <= nowMs) {
        Iterator<Item> items = queue.iterator();
        heads.add(new Cursor(items.next(), items));
      }
    }
    List<Item> items = new ArrayList<>();
    while (!heads.isEmpty() && items.size() < MAX_CALLS) {
      Cursor next = heads.remove();
      if (!items.isEmpty() && !(items.getFirst().isCall() && next.item.isCall())) {
        break;
      }
      items.add(next.item);
      if (options.concurrency() > 1) {
        heads.clear();
      }
      if (next.rest.hasNext()) {
        heads.add(new Cursor(next.rest.next(), next.rest));
      }
    }
    return items;
  }

  private MemberEvent taskFor(List<Item> items, LeaseHolder leases) {
    Item first = items.getFirst();
    if (first.batch == null) {
      return new MemberEvent.Missed(lastTicket, first.stream, first.first, first.last);
    }
    if (first.deadCause != null) {
      return new MemberEvent.DeadLetter(
          lastTicket,
          first.batch,
          (int) (first.first - first.batch.first()),
          first.attempts,
          first.deadCause);
    }
    List<MemberEvent.Call> calls = new ArrayList<>(items.size());
    for (Item item : items) {
      Batch batch = Objects.requireNonNull(item.batch);
      calls.add(
          new MemberEvent.Call(
              batch,
              (int) (item.first - batch.first()),
              item.attributes,
              item.bucket,
              item.attempts + 1,
              leases.tokenOf(item.bucket)));
    }
    return new MemberEvent.Handle(lastTicket, calls, leases.validUntilMs());
  }

  void onFinished(SubscriptionMember.Finished result, long nowMs) {
    List<Item> items = running.remove(result.ticket());
    if (items == null) {
      return;
    }
    items.forEach(item -> busy &= ~(1L << item.bucket));
    storing -= items.getFirst().deadCause == null ? 0 : 1;
    items.subList(0, result.succeeded()).forEach(this::onSucceeded);
    SubscriptionMember.Failure failure = result.failure();
    if (failure != null) {
      onFailed(items.get(result.succeeded()), failure, nowMs);
    }
  }

  private void onSucceeded(Item item) {
    if (item.obsolete) {
      return;
    }
    if (item.droppedUpTo > 0) {
      handled.put(
          item.stream,
          handledOf(item.stream)
              .max(BucketOffsets.of(bucket -> bucket == item.bucket ? item.droppedUpTo : 0)));
    } else {
      remove(queues.get(item.bucket));
    }
    changed.add(item.stream);
  }

  private void onFailed(Item item, SubscriptionMember.Failure failure, long nowMs) {
    if (!item.isCall()) {
      item.dueMs = nowMs + Math.max(options.backoffMs(), MIN_DEAD_LETTER_BACKOFF_MS);
    } else if (++item.attempts >= options.maxAttempts() || failure.permanent()) {
      item.deadCause = failure.cause();
    } else {
      long doubledMs = options.backoffMs() << Math.min(16, item.attempts - 1);
      item.dueMs = nowMs + Math.max(options.backoffMs(), Math.min(MAX_BACKOFF_MS, doubledMs));
    }
  }

  /** Returns the offsets of the streams that may have progressed since the last call. */
  Map<StreamId, BucketOffsets> takeProgress() {
    settle();
    Map<StreamId, BucketOffsets> progress = new LinkedHashMap<>();
    changed.forEach(stream -> progress.put(stream, handledOf(stream)));
    changed.clear();
    return progress;
  }

  /** Records that each active bucket is handled up to its first queued event. */
  private void settle() {
    Map<StreamId, long[]> offsets = new HashMap<>();
    for (StreamId stream : changed) {
      BucketOffsets upTo = queuedOf(stream);
      offsets.put(
          stream,
          IntStream.range(0, BucketOffsets.BUCKETS)
              .mapToLong(bucket -> BucketOffsets.contains(active, bucket) ? upTo.get(bucket) : 0)
              .toArray());
    }
    for (Deque<Item> queue : queues) {
      for (Item item : queue) {
        long[] done = offsets.get(item.stream);
        if (done != null) {
          done[item.bucket] = Math.min(done[item.bucket], item.first - 1);
        }
      }
    }
    offsets.forEach(
        (stream, done) ->
            handled.put(stream, handledOf(stream).max(BucketOffsets.of(bucket -> done[bucket]))));
  }
}
