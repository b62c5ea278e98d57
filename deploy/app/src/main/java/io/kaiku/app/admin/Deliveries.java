package io.kaiku.app.admin;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The deliveries that an HTTP client has not settled, with their deadlines. A delivery may be
 * waiting behind earlier ones, so its timeout begins anew with each response to one of those. Not
 * thread-safe.
 */
final class Deliveries<M> {
  private final long timeoutMs;
  private final Map<String, Delivery> byId = new HashMap<>();
  private final NavigableMap<Long, Delivery> inOrder = new TreeMap<>();
  private long lastNumber;

  record Deadline(String id, long atMs) {}

  private final class Delivery {
    final long number = ++lastNumber;
    final String id;
    final M message;

    /** When its timeout has last begun, which applies to the later deliveries too. */
    long sinceMs;

    /** The deadline that the client has set. */
    Optional<Long> extendedMs = Optional.empty();

    Delivery(String id, M message, long sinceMs) {
      this.id = id;
      this.message = message;
      this.sinceMs = sinceMs;
    }
  }

  Deliveries(long timeoutMs) {
    this.timeoutMs = timeoutMs;
  }

  /** Adds a delivery, and returns its first deadline. */
  long add(String id, M message, long nowMs) {
    var delivery = new Delivery(id, message, nowMs);
    byId.put(id, delivery);
    inOrder.put(delivery.number, delivery);
    return nowMs + timeoutMs;
  }

  Optional<M> remove(String id, long nowMs) {
    Delivery delivery = byId.remove(id);
    if (delivery == null) {
      return Optional.empty();
    }
    inOrder.remove(delivery.number);
    var next = inOrder.higherEntry(delivery.number);
    if (next != null) {
      next.getValue().sinceMs = nowMs;
    }
    return Optional.of(delivery.message);
  }

  /** Gives a delivery a fixed deadline. */
  Optional<M> extend(String id, long deadlineMs, long nowMs) {
    Delivery delivery = byId.get(id);
    if (delivery == null) {
      return Optional.empty();
    }
    delivery.sinceMs = nowMs;
    delivery.extendedMs = Optional.of(deadlineMs);
    return Optional.of(delivery.message);
  }

  /** Returns the earliest deadline, and of equal ones that of the oldest delivery. */
  Optional<Deadline> firstDeadline() {
    Deadline first = null;
    long sinceMs = Long.MIN_VALUE;
    for (Delivery delivery : inOrder.values()) {
      sinceMs = Math.max(sinceMs, delivery.sinceMs);
      long atMs = delivery.extendedMs.orElse(sinceMs + timeoutMs);
      if (first == null || atMs < first.atMs) {
        first = new Deadline(delivery.id, atMs);
      }
    }
    return Optional.ofNullable(first);
  }

  /** Returns a copy of the IDs, the oldest first. */
  List<String> ids() {
    return inOrder.values().stream().map(delivery -> delivery.id).toList();
  }
}
