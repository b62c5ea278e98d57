package io.kaiku.gossipsub.core.ordering;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.bytes.Bytes;
import java.util.Arrays;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The delivered batches of one stream, oldest first. Their encodings follow each other in pages,
 * and their index is an array of numbers. With objects for each batch, which every young collection
 * has to copy, a few thousand single events a second cause pauses of 20 ms.
 *
 * <p>Only the router calls its methods. The references that they return may be read on any thread.
 */
final class CachedBatches {
  // The numbers of a batch in the index.
  private static final int FIRST = 0;
  private static final int LAST = 1;
  private static final int OFFSET = 2;
  private static final int SEALED_MS = 3;
  private static final int STORED_MS = 4;
  private static final int WIDTH = 5;

  /** The memory of a batch in an index that is two thirds full. */
  private static final int INDEX_BYTES = WIDTH * Long.BYTES * 3 / 2;

  private static final int PAGE_OVERHEAD_BYTES = 80;

  /** A new page has this fraction of the log's size, so that a quiet stream wastes little. */
  private static final int PAGES_PER_LOG = 8;

  /** The pages by the offset of their first byte, among all bytes that were ever appended. */
  private final NavigableMap<Long, byte[]> pages = new TreeMap<>();

  private long[] index = {};

  /** The place of the oldest batch in the index. */
  private int oldest;

  private int size;
  private long startOffset;
  private long endOffset;
  private long pageBytes;

  /** The last page, and its unused bytes. */
  private byte @Nullable [] tail;

  private int room;

  /** Returns the number of batches. The other methods number them from 0. */
  int size() {
    return size;
  }

  /** Returns the estimated memory of the batches. */
  long cost() {
    return pageBytes + (long) INDEX_BYTES * size;
  }

  synchronized CachedBatch append(Batch batch, long nowMs, PagePool pool) {
    if ((oldest + size) * WIDTH == index.length) {
      resizeIndex();
    }
    int at = (oldest + size++) * WIDTH;
    index[at + FIRST] = batch.first();
    index[at + LAST] = batch.last();
    index[at + OFFSET] = endOffset;
    index[at + SEALED_MS] = batch.header().timeMs();
    index[at + STORED_MS] = nowMs;
    write(batch.message().encoded(), pool);
    return get(size - 1);
  }

  private void write(Bytes bytes, PagePool pool) {
    for (int left = bytes.size(); left > 0; ) {
      if (tail == null || room == 0) {
        tail = pool.take(Math.max(left, (endOffset - startOffset) / PAGES_PER_LOG));
        room = tail.length;
        pages.put(endOffset, tail);
        pageBytes += room + PAGE_OVERHEAD_BYTES;
      }
      int part = Math.min(left, room);
      System.arraycopy(
          bytes.array(), bytes.offset() + bytes.size() - left, tail, tail.length - room, part);
      endOffset += part;
      room -= part;
      left -= part;
    }
  }

  synchronized void evictOldest(int count, PagePool pool) {
    startOffset = offsetOf(count);
    oldest += count;
    size -= count;
    for (var page = pages.firstEntry();
        page != null && (size == 0 || page.getKey() + page.getValue().length <= startOffset);
        page = pages.firstEntry()) {
      pages.pollFirstEntry();
      pageBytes -= page.getValue().length + PAGE_OVERHEAD_BYTES;
      pool.recycle(page.getValue());
    }
    if (size == 0) {
      tail = null;
    }
    if (3L * (size + 1) * WIDTH < index.length) {
      resizeIndex();
    }
  }

  private void resizeIndex() {
    index = Arrays.copyOfRange(index, oldest * WIDTH, (oldest + size + size / 2 + 1) * WIDTH);
    oldest = 0;
  }

  CachedBatch get(int batch) {
    return new Reference(batch);
  }

  long first(int batch) {
    return field(batch, FIRST);
  }

  long last(int batch) {
    return field(batch, LAST);
  }

  /** Returns when the retention of a batch began, by the local clock. */
  long storedMs(int batch) {
    return field(batch, STORED_MS);
  }

  void restartRetention(int batch, long nowMs) {
    index[(oldest + batch) * WIDTH + STORED_MS] = nowMs;
  }

  /** Returns the oldest batch that has this event or a later one, or {@link #size} if none has. */
  int find(long event) {
    int low = 0;
    int high = size;
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (last(middle) < event) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }

  private long offsetOf(int batch) {
    return batch == size ? endOffset : field(batch, OFFSET);
  }

  private long field(int batch, int field) {
    return index[(oldest + Objects.checkIndex(batch, size)) * WIDTH + field];
  }

  private synchronized boolean contains(long offset) {
    return offset >= startOffset;
  }

  private synchronized @Nullable Bytes copy(long offset, int length) {
    if (!contains(offset)) {
      return null;
    }
    byte[] whole = new byte[length];
    for (int done = 0; done < length; ) {
      var page = Objects.requireNonNull(pages.floorEntry(offset + done));
      int from = (int) (offset + done - page.getKey());
      int part = Math.min(length - done, page.getValue().length - from);
      System.arraycopy(page.getValue(), from, whole, done, part);
      done += part;
    }
    return Bytes.wrap(whole);
  }

  private final class Reference extends CachedBatch {
    private final long offset;

    Reference(int batch) {
      super(
          field(batch, FIRST),
          (int) (field(batch, LAST) - field(batch, FIRST) + 1),
          (int) (offsetOf(batch + 1) - offsetOf(batch)),
          field(batch, SEALED_MS));
      this.offset = offsetOf(batch);
    }

    @Override
    public boolean isEvicted() {
      return !contains(offset);
    }

    @Override
    @Nullable Bytes load() {
      return copy(offset, this.size);
    }
  }
}
