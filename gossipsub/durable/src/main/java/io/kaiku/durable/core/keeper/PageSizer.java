package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.PageMeter;
import java.util.LinkedHashMap;
import java.util.SequencedMap;

/**
 * Chooses the bytes of batches in each page. The size doubles while a reader asks for the next page
 * soon, so a fast one needs few round trips, and a slow reader or link gets no long queue.
 *
 * @param <R> identifies a reader
 */
final class PageSizer<R> {
  static final int MIN_BYTES = 256 << 10;
  static final int MAX_BYTES = PageMeter.FULL_BYTES;

  /** How soon after a page the next one must be due. */
  static final long FAST_MS = 500;

  /** The most that the pages of that time may have together, beyond the minimum of each. */
  static final long SHARED_BYTES = 8 << 20;

  /** The last page of each reader that has more to read, the oldest first. */
  private final SequencedMap<R, Sent> recent = new LinkedHashMap<>();

  private long sharedBytes;

  private record Sent(int bytes, long sentMs) {}

  /** Returns the size of a reader's next page. */
  int next(R reader, long nowMs) {
    expire(nowMs);
    int previous = remove(reader);
    return (int)
        Math.min(
            Math.clamp(2L * previous, MIN_BYTES, MAX_BYTES),
            MIN_BYTES + SHARED_BYTES - sharedBytes);
  }

  /** Forgets a reader's last page, and returns the shared bytes that the others leave unused. */
  int spare(R reader, long nowMs) {
    expire(nowMs);
    remove(reader);
    return (int) Math.max(0, SHARED_BYTES - sharedBytes);
  }

  /** Records that the page of that size has left more to read. */
  void onTruncated(R reader, int bytes, long nowMs) {
    recent.put(reader, new Sent(bytes, nowMs));
    sharedBytes += bytes - MIN_BYTES;
  }

  private void expire(long nowMs) {
    while (!recent.isEmpty() && nowMs - recent.firstEntry().getValue().sentMs > FAST_MS) {
      remove(recent.firstEntry().getKey());
    }
  }

  private int remove(R reader) {
    Sent last = recent.remove(reader);
    if (last == null) {
      return 0;
    }
    sharedBytes -= last.bytes - MIN_BYTES;
    return last.bytes;
  }
}
