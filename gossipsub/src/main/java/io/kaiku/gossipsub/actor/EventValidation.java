package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.GossipsubEvent.Validate;
import io.kaiku.gossipsub.core.ordering.CachedBatch;
import io.kaiku.gossipsub.core.ordering.OrderingEvent.Deliver;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageIdFunction;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.Alarms;
import io.kaiku.node.protocol.Registration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs the validator of one topic on the events of ordered streams, after they have been put in
 * order. Validations run concurrently, and the events of each author leave in the order in which
 * they came. Events that wait for their turn are read from the cache later, and are reported as
 * missed if they have been evicted by then. It outlives the router. Thread-safe.
 */
final class EventValidation {

  /** The most authors with a backlog. The events of further ones are reported as missed. */
  private static final int MAX_LANES = 4_096;

  private final PubSub.TopicValidator validator;
  private final int maxConcurrent;
  private final Alarms alarms;
  private final Executor executor;
  private final Output output;

  /** The authors that have a backlog, in round-robin order. */
  private final LinkedHashMap<PeerId, Lane> lanes = new LinkedHashMap<>();

  private final List<CompletableFuture<Void>> idleListeners = new ArrayList<>();
  private int running;

  /** Receives the outcomes. It is called under a lock, and must neither block nor throw. */
  interface Output {

    void accepted(Deliver events);

    /** Reports events that were lost before or during validation. */
    void missed(long count);

    void rejected(PeerId author);

    /** Reports the first accepted event of a batch, in the order of the stream. */
    void batchAccepted(Batch batch);

    /** Reports that all events of a batch were rejected. */
    void batchRejected(Batch batch);

    /** Reports an ignored event, with the validator's failure if there was one. */
    void ignored(@Nullable Throwable failure);

    void timedOut();
  }

  /** The backlog of one author: first the items that have been started, then the others. */
  private static final class Lane {
    final Deque<Item> started = new ArrayDeque<>();
    final Deque<Item> waiting = new ArrayDeque<>();
  }

  /** The events of one batch, or only a gap. */
  private static final class Item {
    long missedBefore;
    final @Nullable CachedBatch cached;
    final @Nullable BitSet included;
    final PeerId from;
    final int count;
    final boolean repeated;

    /** The decoded batch. An item that waits behind another does not retain it. */
    @Nullable Deliver events;

    final BitSet finished = new BitSet();
    final BitSet accepted = new BitSet();
    final BitSet timedOut = new BitSet();
    int rejected;
    boolean anyPassedOn;

    /** The next index to validate, and the next to release; -1 after the last. */
    int nextToStart = -1;

    int nextToRelease = -1;

    Item(@Nullable Deliver events, PeerId from, long missedBefore) {
      this.cached = events == null ? null : events.cached();
      this.included = events == null ? null : events.included();
      this.count = events == null ? 0 : events.count();
      this.repeated = events != null && events.repeated();
      this.from = from;
      this.missedBefore = missedBefore;
    }
  }

  EventValidation(
      PubSub.TopicValidator validator,
      int maxConcurrent,
      Alarms alarms,
      Executor executor,
      Output output) {
    this.validator = validator;
    this.maxConcurrent = maxConcurrent;
    this.alarms = alarms;
    this.executor = executor;
    this.output = output;
  }

  synchronized void add(Deliver events) {
    var item = new Item(events, events.from(), 0);
    PeerId author = events.batch().stream().author();
    Lane lane = lanes.get(author);
    item.events =
        running < maxConcurrent && (lane == null || lane.waiting.isEmpty()) ? events : null;
    add(author, item);
  }

  /** Reports a gap after the events of an author that are being validated. */
  synchronized void addGap(PeerId author, long count) {
    add(author, new Item(null, author, count));
  }

  /** Returns a future that completes when there is no backlog. */
  synchronized CompletionStage<Void> whenIdle() {
    var idle = new CompletableFuture<Void>();
    idleListeners.add(idle);
    advance();
    return idle;
  }

  /** Discards the backlog, and returns the number of its events. */
  synchronized long abandon() {
    long count = 0;
    for (Lane lane : lanes.values()) {
      for (Item item : lane.started) {
        for (int i = item.nextToRelease;
            i >= 0;
            i = Objects.requireNonNull(item.events).next(i + 1)) {
          count++;
        }
        count += item.missedBefore;
      }
      count += lane.waiting.stream().mapToLong(item -> item.missedBefore + item.count).sum();
    }
    lanes.clear();
    advance();
    return count;
  }

  /** Appends an item. Evicted ones are merged into gaps, so the cache bounds the backlog. */
  private void add(PeerId author, Item item) {
    if (lanes.size() >= MAX_LANES && !lanes.containsKey(author)) {
      output.missed(item.missedBefore + item.count);
      return;
    }
    Lane lane = lanes.computeIfAbsent(author, unused -> new Lane());
    lane.waiting.add(item);
    for (Item oldest = lane.waiting.element();
        lane.waiting.size() > 1
            && oldest.events == null
            && (oldest.cached == null || oldest.cached.isEvicted());
        oldest = lane.waiting.element()) {
      lane.waiting.remove();
      lane.waiting.element().missedBefore += oldest.missedBefore + oldest.count;
    }
    advance();
  }

  /** Starts validations while there is room, one author after the other. */
  private void advance() {
    for (int idle = 0; running < maxConcurrent && idle < lanes.size(); ) {
      var first = Objects.requireNonNull(lanes.pollFirstEntry());
      Lane lane = first.getValue();
      int waiting = lane.waiting.size();
      boolean progressed = startNext(first.getKey(), lane) || lane.waiting.size() < waiting;
      release(lane);
      if (!lane.started.isEmpty() || !lane.waiting.isEmpty()) {
        lanes.put(first.getKey(), lane);
        idle = progressed ? 0 : idle + 1;
      }
    }
    if (lanes.isEmpty()) {
      idleListeners.forEach(listener -> executor.execute(() -> listener.complete(null)));
      idleListeners.clear();
    }
  }

  /** Starts the next validation of a lane. Returns false if it has none, or must wait. */
  private boolean startNext(PeerId author, Lane lane) {
    Item item = lane.started.peekLast();
    while (item == null || item.nextToStart < 0) {
      // The batches behind a slow validation stay in the cache, not in this queue.
      item = lane.started.size() < maxConcurrent ? lane.waiting.poll() : null;
      if (item == null) {
        return false;
      }
      open(item);
      lane.started.add(item);
    }
    Deliver events = Objects.requireNonNull(item.events);
    int index = item.nextToStart;
    item.nextToStart = events.next(index + 1);
    running++;
    Item current = item;
    executor.execute(() -> validate(author, lane, current, events, index));
    return true;
  }

  private static void open(Item item) {
    if (item.events == null && item.cached != null) {
      Batch batch = item.cached.read();
      item.events =
          batch == null
              ? null
              : new Deliver(batch, item.cached, item.included, item.from, item.repeated);
    }
    if (item.events == null) {
      item.missedBefore += item.count;
    } else {
      item.nextToStart = item.events.next(0);
      item.nextToRelease = item.nextToStart;
    }
  }

  private void validate(PeerId author, Lane lane, Item item, Deliver events, int index) {
    Registration timer =
        alarms.in(
            ValidatorActor.TIMEOUT_MS, () -> finish(author, lane, item, index, null, null, true));
    BiConsumer<@Nullable ValidationResult, @Nullable Throwable> onResult =
        (result, failure) -> {
          timer.close();
          finish(author, lane, item, index, result, failure, false);
        };
    try {
      GossipMessage message = events.batch().unpack(index);
      var request =
          new Validate(
              0, message.id(MessageIdFunction.ORIGIN), message, events.from(), false, true);
      var unused = validator.validate(request).whenComplete(onResult);
    } catch (RuntimeException | Error thrown) {
      onResult.accept(null, thrown);
    }
  }

  private synchronized void finish(
      PeerId author,
      Lane lane,
      Item item,
      int index,
      @Nullable ValidationResult result,
      @Nullable Throwable failure,
      boolean timedOut) {
    if (item.finished.get(index)) {
      return;
    }
    item.finished.set(index);
    running--;
    if (timedOut) {
      item.timedOut.set(index);
      output.timedOut();
    } else if (result == ValidationResult.ACCEPT) {
      item.accepted.set(index);
    } else if (result == ValidationResult.REJECT) {
      output.rejected(author);
      Batch batch = Objects.requireNonNull(item.events).batch();
      if (++item.rejected == batch.count()) {
        output.batchRejected(batch);
      }
    } else {
      output.ignored(failure);
    }
    if (lanes.get(author) == lane) {
      release(lane);
    }
    advance();
  }

  /** Passes on the events at the front of a lane that have their result. */
  private void release(Lane lane) {
    for (Item item = lane.started.peek(); item != null; item = lane.started.peek()) {
      if (item.missedBefore > 0) {
        output.missed(item.missedBefore);
        item.missedBefore = 0;
      }
      if (item.events != null) {
        release(item, item.events);
      }
      if (item.nextToRelease >= 0) {
        return;
      }
      lane.started.remove();
    }
  }

  private void release(Item item, Deliver events) {
    BitSet ready = new BitSet();
    for (int i = item.nextToRelease; i >= 0 && item.finished.get(i); i = item.nextToRelease) {
      item.nextToRelease = events.next(i + 1);
      ready.set(i, item.accepted.get(i));
      if (item.timedOut.get(i)) {
        passOn(item, events, ready);
        ready = new BitSet();
        output.missed(1);
      }
    }
    passOn(item, events, ready);
  }

  private void passOn(Item item, Deliver events, BitSet ready) {
    if (!ready.isEmpty()) {
      if (!item.anyPassedOn) {
        item.anyPassedOn = true;
        output.batchAccepted(events.batch());
      }
      output.accepted(
          new Deliver(events.batch(), events.cached(), ready, events.from(), events.repeated()));
    }
  }
}
