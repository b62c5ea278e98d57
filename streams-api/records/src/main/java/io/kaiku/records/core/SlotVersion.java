package io.kaiku.records.core;

import io.kaiku.kernel.bytes.Bytes;
import org.jspecify.annotations.Nullable;

/**
 * Identifies an entry, and orders the entries of one slot: by timestamp, and then by hash.
 *
 * @param hash the SHA-256 of the entry's signed payload
 */
public record SlotVersion(int slot, long timestampMs, Bytes hash) {
  /** How long after its timestamp an entry expires. */
  public static final long LIFETIME_MS = 48 * 3_600_000L;

  /** How far a timestamp may be ahead of the local clock, and how far two clocks may differ. */
  static final long MAX_SKEW_MS = 5 * 60_000;

  /** Returns whether this version wins over another of its slot. Null stands for an empty slot. */
  boolean supersedes(@Nullable SlotVersion other) {
    return other == null
        || timestampMs > other.timestampMs
        || (timestampMs == other.timestampMs && hash.compareTo(other.hash) > 0);
  }

  boolean isExpired(long nowMs) {
    return nowMs - timestampMs >= LIFETIME_MS;
  }

  /** Returns whether the entry is neither expired nor too far ahead. */
  boolean isLive(long nowMs) {
    return !isExpired(nowMs) && timestampMs - nowMs <= MAX_SKEW_MS;
  }
}
