package io.kaiku.gossipsub.core.ordering;

import java.util.ArrayDeque;
import java.util.Deque;

/**
 * Reusable arrays for the {@link CachedBatches}s of busy streams. Not thread-safe.
 *
 * <p>A cached batch lives just long enough to be promoted to the old generation. At hundreds of
 * megabytes a second, copying batches there and collecting them again takes a fifth of the
 * processor time of a small heap. Pages are promoted only once.
 */
final class PagePool {
  static final int PAGE_BYTES = 16 << 10;

  /** A cache evicts about as much as it adds, so few pages are free at a time. */
  private static final int MAX_FREE_PAGES = 128;

  private final Deque<byte[]> free = new ArrayDeque<>(0);

  /** Returns a page of this size, or of {@link #PAGE_BYTES} if that is less. */
  byte[] take(long bytes) {
    return bytes < PAGE_BYTES || free.isEmpty()
        ? new byte[(int) Math.min(bytes, PAGE_BYTES)]
        : free.pop();
  }

  /** Takes back a page that will not be read again. */
  void recycle(byte[] page) {
    if (page.length == PAGE_BYTES && free.size() < MAX_FREE_PAGES) {
      free.push(page);
    }
  }
}
