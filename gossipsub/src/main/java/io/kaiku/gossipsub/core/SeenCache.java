package io.kaiku.gossipsub.core;

import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayDeque;
import java.util.Arrays;

/**
 * A time-limited set of message ids (the seen cache of gossipsub v1.0), using less than 40 bytes
 * per id. It keeps one set of hashes, and time slices that expire as a whole.
 *
 * <p>An id is retained for at least the time to live and at most a tenth longer. If the size limit
 * is reached, the oldest slice is dropped early.
 */
final class SeenCache {
  private static final int SLICES = 10;

  private final long sliceMs;
  private final int maxIds;
  private final long salt;
  private final FingerprintSet all = new FingerprintSet();
  private final ArrayDeque<Slice> slices = new ArrayDeque<>(2);

  /** Ids that were added at about the same time, and are dropped together. */
  static final class Slice {
    private static final long[] DROPPED = {};

    /** The time at which the newest id of this slice exceeds its time to live. */
    final long expiresMs;

    private final long startMs;
    private long[] hashes = new long[4];
    private int size;

    private Slice(long startMs, long expiresMs) {
      this.startMs = startMs;
      this.expiresMs = expiresMs;
    }

    boolean isDropped() {
      return hashes.length == 0;
    }
  }

  SeenCache(long ttlMs, int maxIds, long salt) {
    this.sliceMs = Math.max(1, ttlMs / SLICES);
    this.maxIds = maxIds;
    this.salt = salt;
  }

  boolean contains(Bytes id) {
    return all.contains(FingerprintSet.fingerprint(id, salt));
  }

  /** Adds an id. Returns false if it was already present. */
  boolean add(Bytes id, long nowMs) {
    long hash = FingerprintSet.fingerprint(id, salt);
    if (all.contains(hash)) {
      return false;
    }
    if (all.size() >= maxIds) {
      dropOldestSlice();
    }
    Slice newest = slices.peekFirst();
    // A flood fills several slices, so that reaching the limit never empties the whole cache.
    if (newest == null || nowMs - newest.startMs >= sliceMs || newest.size >= maxIds / SLICES) {
      expire(nowMs);
      newest = new Slice(nowMs, nowMs + sliceMs * (SLICES + 1));
      slices.addFirst(newest);
    }
    if (newest.size == newest.hashes.length) {
      newest.hashes = Arrays.copyOf(newest.hashes, 2 * newest.size);
    }
    newest.hashes[newest.size++] = hash;
    all.add(hash);
    return true;
  }

  /** Returns the slice of the id that was just added. */
  Slice newest() {
    return slices.getFirst();
  }

  /** Drops the expired slices. */
  void expire(long nowMs) {
    while (!slices.isEmpty() && nowMs - slices.getLast().expiresMs > 0) {
      dropOldestSlice();
    }
  }

  int size() {
    return all.size();
  }

  private void dropOldestSlice() {
    Slice oldest = slices.removeLast();
    for (int i = 0; i < oldest.size; i++) {
      all.remove(oldest.hashes[i]);
    }
    oldest.hashes = Slice.DROPPED;
  }
}
