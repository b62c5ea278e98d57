package io.kaiku.gossipsub.core;

import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayDeque;
import java.util.Arrays;

/**
 * The ids of messages that were seen in the last while (gossipsub v1.0, "Message Cache"), in less
 * than 40 bytes each: one set of their hashes, and slices of time that are forgotten as a whole.
 *
 * <p>An id is remembered for at least the time to live and for at most a tenth longer, unless the
 * bound is reached: then the oldest slice goes early.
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

    /** When the last of its ids has outlived the time to live. */
    final long expiresMs;

    private final long beganMs;
    private long[] hashes = new long[4];
    private int size;

    private Slice(long beganMs, long expiresMs) {
      this.beganMs = beganMs;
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

  /** Remembers an id; false if it was known. */
  boolean add(Bytes id, long nowMs) {
    long hash = FingerprintSet.fingerprint(id, salt);
    if (all.contains(hash)) {
      return false;
    }
    if (all.size() >= maxIds) {
      forgetOldest();
    }
    Slice newest = slices.peekFirst();
    // A flood fills several slices, so that the bound never takes all that is remembered.
    if (newest == null || nowMs - newest.beganMs >= sliceMs || newest.size >= maxIds / SLICES) {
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

  /** Forgets what is too old. */
  void expire(long nowMs) {
    while (!slices.isEmpty() && nowMs - slices.getLast().expiresMs > 0) {
      forgetOldest();
    }
  }

  int size() {
    return all.size();
  }

  private void forgetOldest() {
    Slice oldest = slices.removeLast();
    for (int i = 0; i < oldest.size; i++) {
      all.remove(oldest.hashes[i]);
    }
    oldest.hashes = Slice.DROPPED;
  }
}
