package io.kaiku.node.carrier.core;

import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * A queue whose flows take turns by bytes (start-time fair queueing). Each item starts at a virtual
 * time, which is the present or the end of its flow's previous item, whichever is later. A quiet
 * flow therefore never waits for the backlog of another. Not thread-safe.
 *
 * @param <T> the items, which must differ from each other
 */
public final class FairQueue<T> {
  private record Place<T>(T item, @Nullable Object flow, long start, long end, long arrival) {}

  private static final Comparator<Place<?>> TURNS =
      Comparator.<Place<?>>comparingLong(Place::start).thenComparingLong(Place::arrival);

  private final SequencedMap<T, Place<T>> byArrival = new LinkedHashMap<>();
  private final NavigableSet<Place<T>> byTurn = new TreeSet<>(TURNS);
  private final Map<Object, Backlog> backlogs = new HashMap<>();
  private long virtualTime;
  private long arrivals;

  private static final class Backlog {
    int items;
    long end;
  }

  /**
   * Adds an item.
   *
   * @param flow null if the item must not overtake any other. If only such items have been added
   *     since the queue was last empty, they leave in FIFO order
   */
  public void add(T item, @Nullable Object flow, int bytes) {
    long start = virtualTime;
    if (flow != null) {
      Backlog backlog = backlogs.computeIfAbsent(flow, same -> new Backlog());
      start = Math.max(start, backlog.end);
      backlog.items++;
      backlog.end = start + bytes;
    } else if (!byTurn.isEmpty()) {
      start = byTurn.last().start;
    }
    var place = new Place<>(item, flow, start, start + bytes, arrivals++);
    byArrival.put(item, place);
    byTurn.add(place);
  }

  /** Removes and returns the item whose turn it is, or null. */
  public @Nullable T poll() {
    if (byTurn.isEmpty()) {
      return null;
    }
    Place<T> next = byTurn.first();
    // Virtual time advances even if only new flows are served, or they could starve a backlog.
    virtualTime =
        Math.max(next.start, virtualTime + (next.end - next.start) / Math.max(1, backlogs.size()));
    remove(next.item);
    return next.item;
  }

  /** Removes a queued item. */
  public void remove(T item) {
    Place<T> place = Objects.requireNonNull(byArrival.remove(item));
    byTurn.remove(place);
    if (place.flow != null) {
      backlogs.computeIfPresent(
          place.flow, (same, backlog) -> --backlog.items == 0 ? null : backlog);
    }
  }

  /** Returns the item that has waited longest, or null. */
  public @Nullable T oldest() {
    return byArrival.isEmpty() ? null : byArrival.firstEntry().getKey();
  }
}
