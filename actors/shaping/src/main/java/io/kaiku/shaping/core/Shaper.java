package io.kaiku.shaping.core;

import io.kaiku.kernel.limit.TokenBucket;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Queue;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * A traffic scheduler with three levels: a link, its classes, and the lanes of each class. Each may
 * have a token bucket. Classes share the link by weight, and lanes share their class equally, both
 * by start-time fair queuing (Goyal, Vin and Cheng, 1996): the candidate with the lowest virtual
 * time is served next. Unlike deficit round robin, that can also {@linkplain #charge charge} bytes
 * after they were sent.
 *
 * <p>Callers bound the items that they offer. Not thread-safe.
 *
 * @param <A> the type of the scheduled items
 */
public final class Shaper<A> {
  /**
   * The most bytes that a lane is served at a time. A larger item is released when all its parts
   * have been served.
   */
  static final int QUANTUM = 4 << 10;

  /** A bucket holds the tokens of this time. */
  static final int BURST_MS = 100;

  private final Limit link;
  private final List<TrafficClass> classes = new ArrayList<>();

  /** The lanes that have items but have exceeded their own rate. */
  private final TreeSet<Lane> throttled =
      new TreeSet<>(
          Comparator.<Lane>comparingLong(lane -> lane.resumeMs).thenComparingLong(lane -> lane.id));

  private final Queue<A> released = new ArrayDeque<>();
  private double virtualTime;
  private long lastLaneId;

  /** A token bucket, or no limit if the rate is 0. */
  private static final class Limit {
    private final @Nullable TokenBucket bucket;

    Limit(long bytesPerSecond, long nowMs) {
      int burst = Math.clamp(bytesPerSecond / (1_000 / BURST_MS), 1, Integer.MAX_VALUE);
      this.bucket =
          bytesPerSecond == 0 ? null : new TokenBucket(burst, (double) bytesPerSecond, nowMs);
    }

    long delayMs(long nowMs) {
      return bucket == null ? 0 : bucket.debtMs(nowMs);
    }

    void charge(long bytes, long nowMs) {
      if (bucket != null) {
        bucket.borrow(bytes, nowMs);
      }
    }
  }

  private static final class Item<A> {
    final A value;
    long unservedBytes;

    Item(A value, long bytes) {
      this.value = value;
      this.unservedBytes = bytes;
    }
  }

  /** A class of traffic. */
  public final class TrafficClass {
    private final int weight;
    private final Limit limit;

    /** The lanes that have items and are not {@link Shaper#throttled}. */
    private final TreeSet<Lane> ready =
        new TreeSet<>(
            Comparator.<Lane>comparingLong(lane -> lane.finishTime)
                .thenComparingLong(lane -> lane.id));

    private double finishTime;

    /** The virtual time of this class's lanes. */
    private long laneTime;

    private TrafficClass(int weight, Limit limit) {
      this.weight = weight;
      this.limit = limit;
    }
  }

  /** A sequence of items that are released in order. */
  public final class Lane {
    private final long id = ++lastLaneId;
    private final TrafficClass parent;
    private final Limit limit;
    private final Queue<Item<A>> items = new ArrayDeque<>(2);
    private long finishTime;
    private long resumeMs;

    private Lane(TrafficClass parent, Limit limit) {
      this.parent = parent;
      this.limit = limit;
    }

    /**
     * Returns whether a rate applies at any level. If none does, the lane's items need no
     * scheduling.
     */
    public boolean isLimited() {
      return limit.bucket != null || parent.limit.bucket != null || link.bucket != null;
    }
  }

  /** Creates a scheduler without classes. Here and below, a rate of 0 means no limit. */
  public Shaper(long bytesPerSecond, long nowMs) {
    this.link = new Limit(bytesPerSecond, nowMs);
  }

  /** Adds a class with a positive weight. */
  public TrafficClass addClass(int weight, long bytesPerSecond, long nowMs) {
    var added = new TrafficClass(weight, new Limit(bytesPerSecond, nowMs));
    classes.add(added);
    return added;
  }

  /** Returns a new lane, which the scheduler refers to only while it has items. */
  public Lane newLane(TrafficClass parent, long bytesPerSecond, long nowMs) {
    return new Lane(parent, new Limit(bytesPerSecond, nowMs));
  }

  /** Queues an item. One of 0 bytes waits only for its predecessors. */
  public void offer(Lane lane, long bytes, A item) {
    if (!lane.items.isEmpty()) {
      lane.items.add(new Item<>(item, bytes));
    } else if (bytes == 0) {
      released.add(item);
    } else {
      lane.items.add(new Item<>(item, bytes));
      lane.parent.ready.add(lane);
    }
  }

  /** Charges bytes that were sent without waiting, which delays later items. */
  public void charge(Lane lane, long bytes, long nowMs) {
    TrafficClass parent = lane.parent;
    boolean wasReady = parent.ready.remove(lane);
    lane.finishTime = Math.max(lane.finishTime, parent.laneTime) + bytes;
    if (wasReady) {
      parent.ready.add(lane);
    }
    parent.finishTime = Math.max(parent.finishTime, virtualTime) + (double) bytes / parent.weight;
    lane.limit.charge(bytes, nowMs);
    parent.limit.charge(bytes, nowMs);
    link.charge(bytes, nowMs);
  }

  /** Discards the items of a lane that have not been released. */
  public void clear(Lane lane) {
    lane.items.clear();
    lane.parent.ready.remove(lane);
    throttled.remove(lane);
  }

  /** Returns the next item that may be sent now, or null if there is none. */
  public @Nullable A poll(long nowMs) {
    while (!throttled.isEmpty() && throttled.first().resumeMs - nowMs <= 0) {
      Lane resumed = throttled.removeFirst();
      resumed.parent.ready.add(resumed);
    }
    while (released.isEmpty() && link.delayMs(nowMs) == 0) {
      TrafficClass next = nextClass(nowMs);
      if (next == null) {
        break;
      }
      serve(next.ready.removeFirst(), nowMs);
    }
    return released.poll();
  }

  /**
   * Returns how long to wait after {@link #poll} has returned null, or {@link Long#MAX_VALUE} if no
   * item is queued.
   */
  public long delayMs(long nowMs) {
    long delayMs = throttled.isEmpty() ? Long.MAX_VALUE : throttled.first().resumeMs - nowMs;
    for (TrafficClass candidate : classes) {
      if (!candidate.ready.isEmpty()) {
        delayMs = Math.min(delayMs, candidate.limit.delayMs(nowMs));
      }
    }
    return Math.max(delayMs, link.delayMs(nowMs));
  }

  private @Nullable TrafficClass nextClass(long nowMs) {
    TrafficClass next = null;
    for (TrafficClass candidate : classes) {
      if (!candidate.ready.isEmpty()
          && candidate.limit.delayMs(nowMs) == 0
          && (next == null || candidate.finishTime < next.finishTime)) {
        next = candidate;
      }
    }
    return next;
  }

  private void serve(Lane lane, long nowMs) {
    long delayMs = lane.limit.delayMs(nowMs);
    if (delayMs > 0) {
      lane.resumeMs = nowMs + delayMs;
      throttled.add(lane);
      return;
    }
    TrafficClass parent = lane.parent;
    virtualTime = Math.max(virtualTime, parent.finishTime);
    parent.laneTime = Math.max(parent.laneTime, lane.finishTime);
    Item<A> head = lane.items.element();
    long bytes = Math.min(head.unservedBytes, QUANTUM);
    head.unservedBytes -= bytes;
    charge(lane, bytes, nowMs);
    while (!lane.items.isEmpty() && lane.items.element().unservedBytes == 0) {
      released.add(lane.items.remove().value);
    }
    if (!lane.items.isEmpty()) {
      parent.ready.add(lane);
    }
  }
}
