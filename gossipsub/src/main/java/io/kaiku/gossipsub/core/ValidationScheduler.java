package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.GossipsubEvent.Validate;
import io.kaiku.gossipsub.core.ordering.CachedBatch;
import io.kaiku.gossipsub.core.ordering.OrderingEvent.Deliver;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageIdFunction;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayDeque;
import java.util.BitSet;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Decides when the validator of one topic is called, within one limit of concurrent calls. Not
 * thread-safe.
 *
 * <p>The events of event streams come here after they have been put in order. Their authors take
 * turns, and the events of each leave in the order in which they came. Events that wait for their
 * turn are read from the cache later, and are reported as missed if they have been evicted by then.
 *
 * <p>Plain messages get every other turn. The router bounds their number, and puts their results in
 * order, because it forwards them only then.
 */
public final class ValidationScheduler {
  /**
   * How long the call for an event may take, and how long a plain message may wait for its result.
   */
  public static final long TIMEOUT_MS = 30_000;

  /** The most authors with a backlog. The events of further ones are reported as missed. */
  private static final int MAX_LANES = 4_096;

  private final int maxConcurrent;
  private final LongSupplier clockMs;
  private final Consumer<Call> starter;
  private final Output output;

  /** The authors that have a backlog, in round-robin order. */
  private final LinkedHashMap<PeerId, Lane> lanes = new LinkedHashMap<>();

  private final Deque<PlainCall> plain = new ArrayDeque<>();
  private boolean plainHasTurn;
  private int running;

  /** Receives the outcomes. It must neither block nor throw. */
  public interface Output {

    void accepted(Deliver events);

    /** Reports events that were lost before or during validation. */
    void missed(long count);

    void rejected(PeerId author);

    /** Reports the first accepted event of a batch, in the order of the stream. */
    void batchAccepted(Batch batch);

    /** Reports that all events of a batch were rejected. */
    void batchRejected(Batch batch);

    void ignored();

    /** Reports an event or a plain message that has no result in time. */
    void timedOut(boolean isEvent);
  }

  /** One call of the validator. It must be passed to {@link #onResult} by its deadline. */
  public abstract static class Call {
    private final long deadlineMs;
    private boolean done;

    private Call(long nowMs) {
      this.deadlineMs = nowMs + TIMEOUT_MS;
    }

    public final long deadlineMs() {
      return deadlineMs;
    }

    /** Returns the argument of the validator. Thread-safe. */
    public abstract Validate request();

    abstract void finish(@Nullable ValidationResult result);
  }

  private final class PlainCall extends Call {
    private final Validate request;
    private final Consumer<ValidationResult> onResult;

    PlainCall(Validate request, Consumer<ValidationResult> onResult) {
      super(clockMs.getAsLong());
      this.request = request;
      this.onResult = onResult;
    }

    @Override
    public Validate request() {
      return request;
    }

    @Override
    void finish(@Nullable ValidationResult result) {
      if (result == null) {
        output.timedOut(false);
      } else {
        onResult.accept(result);
      }
    }
  }

  private final class EventCall extends Call {
    private final Lane lane;
    private final Item item;
    private final Deliver events;
    private final int index;

    EventCall(Lane lane, Item item, Deliver events, int index) {
      super(clockMs.getAsLong());
      this.lane = lane;
      this.item = item;
      this.events = events;
      this.index = index;
    }

    @Override
    public Validate request() {
      GossipMessage message = events.batch().unpack(index);
      return new Validate(
          0, message.id(MessageIdFunction.ORIGIN), message, events.from(), false, true);
    }

    @Override
    void finish(@Nullable ValidationResult result) {
      PeerId author = events.batch().stream().author();
      item.finished.set(index);
      switch (result) {
        case null -> {
          item.timedOut.set(index);
          output.timedOut(true);
        }
        case ACCEPT -> item.accepted.set(index);
        case REJECT -> {
          output.rejected(author);
          if (++item.rejected == events.batch().count()) {
            output.batchRejected(events.batch());
          }
        }
        case IGNORE, FORGED -> output.ignored();
      }
      if (lanes.get(author) == lane) {
        release(lane);
        if (lane.started.isEmpty() && lane.waiting.isEmpty()) {
          lanes.remove(author);
        }
      }
    }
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

  /**
   * Creates a scheduler without a backlog.
   *
   * @param starter receives each call that is due, and must not pass its result before it returns
   */
  public ValidationScheduler(
      int maxConcurrent, LongSupplier clockMs, Consumer<Call> starter, Output output) {
    this.maxConcurrent = maxConcurrent;
    this.clockMs = clockMs;
    this.starter = starter;
    this.output = output;
  }

  public void add(Deliver events) {
    var item = new Item(events, events.from(), 0);
    PeerId author = events.batch().stream().author();
    Lane lane = lanes.get(author);
    item.events =
        running < maxConcurrent && (lane == null || lane.waiting.isEmpty()) ? events : null;
    add(author, item);
  }

  /** Adds a plain message. It gets no result if it times out, which the router does too. */
  public void add(Validate message, Consumer<ValidationResult> onResult) {
    plain.add(new PlainCall(message, onResult));
    advance();
  }

  /** Ends a call, unless it has ended. The result is null if it has timed out. */
  public void onResult(Call call, @Nullable ValidationResult result) {
    if (!call.done) {
      call.done = true;
      running--;
      call.finish(result);
      advance();
    }
  }

  /** Reports a gap after the events of an author that are being validated. */
  public void addGap(PeerId author, long count) {
    add(author, new Item(null, author, count));
  }

  /** Returns whether events of event streams are waiting or being validated. */
  public boolean hasEvents() {
    return !lanes.isEmpty();
  }

  /** Discards the backlog, and returns the number of its events. */
  public long abandon() {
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
    plain.clear();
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
    if (plainHasTurn) {
      startPlain();
    }
    for (int idle = 0; running < maxConcurrent && idle < lanes.size(); ) {
      var first = Objects.requireNonNull(lanes.pollFirstEntry());
      Lane lane = first.getValue();
      int waiting = lane.waiting.size();
      boolean progressed = startNext(lane) || lane.waiting.size() < waiting;
      release(lane);
      if (!lane.started.isEmpty() || !lane.waiting.isEmpty()) {
        lanes.put(first.getKey(), lane);
        idle = progressed ? 0 : idle + 1;
      }
    }
    startPlain();
  }

  private void startPlain() {
    while (!plain.isEmpty() && plain.element().deadlineMs() <= clockMs.getAsLong()) {
      plain.remove().finish(null);
    }
    while (running < maxConcurrent && !plain.isEmpty()) {
      start(plain.remove());
    }
  }

  private void start(Call call) {
    running++;
    plainHasTurn = call instanceof EventCall;
    starter.accept(call);
  }

  /** Starts the next validation of a lane. Returns false if it has none, or must wait. */
  private boolean startNext(Lane lane) {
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
    start(new EventCall(lane, item, events, index));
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
