package io.kaiku.kademlia.core;

import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Remembers the keys that the local peer provides, and decides when each is announced again. */
final class ProvidedKeys {
  private static final Key ZERO = Key.at(Bytes.wrap(new byte[32]));

  /** A key that the local peer provides, and the time of its last announcement. */
  private record Provided(Bytes key, long announcedMs) {}

  private final Map<Key, Provided> provided = new TreeMap<>();

  /**
   * The provided keys that must be announced again: their servers were replaced, or their last
   * announcement had no address, which most servers ignore.
   */
  private final TreeMap<Key, Bytes> unannounced = new TreeMap<>();

  /**
   * How far the reprovide sweep has advanced, as a fraction of the key space. It starts at the
   * local key, so that peers do not all announce to the same servers at once.
   */
  private double sweepPosition;

  private long sweptMs;

  private final long periodMs;
  private final long stepMs;

  /**
   * Creates an empty set.
   *
   * @param periodMs the time in which the sweep crosses the key space
   * @param stepMs the usual time between two calls of {@link #sweep}
   */
  ProvidedKeys(Key self, long periodMs, long stepMs) {
    this.sweepPosition = ZERO.distance(self);
    this.periodMs = periodMs;
    this.stepMs = stepMs;
  }

  /** Includes a key in the sweep. */
  void onAnnounced(Bytes key, long nowMs) {
    provided.put(Key.of(key), new Provided(key, nowMs));
  }

  /** Excludes a key from the sweep. */
  void forget(Bytes key) {
    provided.remove(Key.of(key));
  }

  void setQueued(Bytes key, boolean isQueued) {
    if (isQueued) {
      unannounced.put(Key.of(key), key);
    } else {
      unannounced.remove(Key.of(key));
    }
  }

  void queueAll() {
    provided.forEach((key, item) -> unannounced.put(key, item.key));
  }

  boolean hasQueued() {
    return !unannounced.isEmpty();
  }

  /** Removes and returns the next queued keys that share a prefix of this length. */
  List<Bytes> nextBatch(int prefixBits, int maxSize) {
    return Key.pollRegion(unannounced, prefixBits, maxSize);
  }

  /**
   * Advances the reprovide sweep, and returns the keys that are due, by region. When it reaches a
   * key, the following keys of the same region are due too, so that a single lookup announces them.
   *
   * @param bits the prefix length of a region
   */
  List<List<Bytes>> sweep(int bits, long nowMs) {
    // Cap the step, so that a long suspension of the process does not cause a burst of lookups.
    long elapsedMs = Math.min(nowMs - sweptMs, 10 * stepMs);
    double end = sweepPosition + (double) elapsedMs / periodMs;
    // Skip keys that were just announced together with an earlier key of their region.
    long recentMs = Math.min(periodMs / 2, (periodMs >> bits) + stepMs);
    var regions = new ArrayList<List<Bytes>>();
    Key regionStart = null;
    for (var entry : provided.entrySet()) {
      double position = ZERO.distance(entry.getKey());
      boolean isDue = (position >= sweepPosition && position < end) || position < end - 1;
      var item = entry.getValue();
      if (regionStart != null && regionStart.commonPrefixLength(entry.getKey()) >= bits) {
        regions.getLast().add(item.key);
      } else if (isDue && nowMs - item.announcedMs >= recentMs) {
        regionStart = entry.getKey();
        regions.add(new ArrayList<>(List.of(item.key)));
      }
    }
    sweepPosition = end - Math.floor(end);
    sweptMs = nowMs;
    return regions;
  }
}
