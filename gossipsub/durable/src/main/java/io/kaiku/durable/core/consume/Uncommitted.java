package io.kaiku.durable.core.consume;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.BinaryOperator;
import java.util.function.ToIntFunction;

/**
 * Values that a member repeats in each heartbeat until a majority of the keepers has stored them.
 */
final class Uncommitted<K, V> {
  private static final long UNSENT = Long.MAX_VALUE;

  private final Map<K, Pending<V>> values = new LinkedHashMap<>();
  private final ToIntFunction<V> sizeOf;
  private final int maxSize;

  /** A value, with the first heartbeat of the unbroken series that has carried it. */
  private record Pending<V>(V value, long sinceRequest) {}

  /**
   * Creates an empty set.
   *
   * @param maxSize the largest total size in one heartbeat; further values follow in later
   *     heartbeats
   */
  Uncommitted(ToIntFunction<V> sizeOf, int maxSize) {
    this.sizeOf = sizeOf;
    this.maxSize = maxSize;
  }

  void put(K key, V value) {
    values.put(key, new Pending<>(value, UNSENT));
  }

  /** Adds a value, and combines it with the one that it replaces. */
  void merge(K key, V value, BinaryOperator<V> combine) {
    Pending<V> earlier = values.get(key);
    put(key, earlier == null ? value : combine.apply(earlier.value, value));
  }

  /** Returns whether one heartbeat carries all values. */
  boolean fits() {
    return values.values().stream().mapToLong(pending -> sizeOf.applyAsInt(pending.value)).sum()
        <= maxSize;
  }

  boolean contains(K key) {
    return values.containsKey(key);
  }

  boolean isEmpty() {
    return values.isEmpty();
  }

  void clear() {
    values.clear();
  }

  /** Returns the values for a heartbeat. */
  Map<K, V> send(long request) {
    Map<K, V> sent = new LinkedHashMap<>();
    long size = 0;
    for (var entry : values.entrySet()) {
      Pending<V> pending = entry.getValue();
      size += sizeOf.applyAsInt(pending.value);
      entry.setValue(
          new Pending<>(
              pending.value, size <= maxSize ? Math.min(pending.sinceRequest, request) : UNSENT));
      if (size <= maxSize) {
        sent.put(entry.getKey(), pending.value);
      }
    }
    return sent;
  }

  /** Records that a majority has stored this heartbeat, or a later one. */
  void onCommitted(long request) {
    values.values().removeIf(pending -> pending.sinceRequest <= request);
  }
}
