package io.kaiku.gossipsub.core.ordering;

import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayDeque;
import java.util.Deque;

/**
 * Reusable arrays that hold the large batches of the cache. Not thread-safe.
 *
 * <p>A cached batch lives just long enough to be promoted to the old generation. At hundreds of
 * megabytes a second, copying batches there and collecting them again takes a fifth of the
 * processor time of a small heap. Pages are promoted only once.
 */
final class PagePool {
  /** The size from which a batch is kept in pages. Its last page wastes at most an eighth of it. */
  static final int MIN_PAGED_BYTES = 64 << 10;

  private static final int PAGE_BYTES = 8 << 10;

  /** A full cache evicts as much as it adds, so few pages are free at a time. */
  private static final int MAX_FREE_PAGES = 128;

  private final Deque<byte[]> free = new ArrayDeque<>(0);

  /** Returns the memory of the pages for this many bytes. */
  static long capacityFor(int size) {
    return (long) Math.ceilDiv(size, PAGE_BYTES) * PAGE_BYTES;
  }

  /** Copies bytes into pages. */
  byte[][] write(Bytes bytes) {
    byte[][] pages = new byte[Math.ceilDiv(bytes.size(), PAGE_BYTES)][];
    for (int i = 0; i < pages.length; i++) {
      int from = i * PAGE_BYTES;
      pages[i] = free.isEmpty() ? new byte[PAGE_BYTES] : free.pop();
      bytes.slice(from, Math.min(bytes.size(), from + PAGE_BYTES)).copyTo(pages[i], 0);
    }
    return pages;
  }

  /** Copies the first {@code size} bytes of some pages into a new array. */
  static Bytes read(byte[][] pages, int size) {
    byte[] whole = new byte[size];
    for (int i = 0; i < pages.length; i++) {
      int from = i * PAGE_BYTES;
      System.arraycopy(pages[i], 0, whole, from, Math.min(PAGE_BYTES, size - from));
    }
    return Bytes.wrap(whole);
  }

  /** Takes back pages that will not be read again. */
  void recycle(byte[][] pages) {
    for (int i = 0; i < pages.length && free.size() < MAX_FREE_PAGES; i++) {
      free.push(pages[i]);
    }
  }
}
