package io.kaiku.persona.core;

import java.util.LinkedHashMap;
import java.util.Optional;

/** A map of limited size that evicts the entry which was written longest ago. */
final class LruMap<K, V> {
  private final int capacity;
  private final LinkedHashMap<K, V> entries = new LinkedHashMap<>();

  LruMap(int capacity) {
    this.capacity = capacity;
  }

  Optional<V> get(K key) {
    return Optional.ofNullable(entries.get(key));
  }

  Optional<V> remove(K key) {
    return Optional.ofNullable(entries.remove(key));
  }

  /** Stores a value, and returns the one that it has replaced or evicted. */
  Optional<V> put(K key, V value) {
    V replaced = entries.putLast(key, value);
    return Optional.ofNullable(
        entries.size() > capacity ? entries.pollFirstEntry().getValue() : replaced);
  }
}
