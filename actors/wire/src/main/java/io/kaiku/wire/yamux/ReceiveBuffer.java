package io.kaiku.wire.yamux;

import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayDeque;
import org.jspecify.annotations.Nullable;

/**
 * Buffers the received bytes of one substream until they are read.
 *
 * <p>A slice retains the whole array from which it was cut. Short slices are therefore copied into
 * shared segments, and long slices are compacted if they use less than half of their array. Memory
 * use stays within a small multiple of the buffered size, however the remote peer splits its
 * frames.
 */
public final class ReceiveBuffer {
  private static final int COPY_THRESHOLD = 8 * 1024;
  private static final int LARGEST_SEGMENT = 16 * 1024;
  private static final int SMALLEST_SEGMENT = 256;

  private final ArrayDeque<Bytes> chunks = new ArrayDeque<>(0);
  private byte @Nullable [] segment;
  private int segmentSize;
  private int size;

  /** Appends bytes to the buffer. */
  public void add(Bytes data) {
    size += data.size();
    if (data.size() >= COPY_THRESHOLD) {
      sealSegment();
      chunks.add(2 * data.size() < data.array().length ? data.compact() : data);
      return;
    }
    int at = 0;
    while (at < data.size()) {
      byte[] target = writableSegment(data.size() - at);
      int count = Math.min(target.length - segmentSize, data.size() - at);
      data.slice(at, at + count).copyTo(target, segmentSize);
      segmentSize += count;
      at += count;
    }
  }

  /**
   * Removes and returns the next chunk, which may have any size, or null if the buffer is empty.
   */
  public @Nullable Bytes poll() {
    if (chunks.isEmpty()) {
      sealSegment();
    }
    Bytes first = chunks.poll();
    size -= first == null ? 0 : first.size();
    return first;
  }

  /** Discards all bytes and returns their number. */
  public int clear() {
    int dropped = size;
    chunks.clear();
    segment = null;
    segmentSize = 0;
    size = 0;
    return dropped;
  }

  /** Returns the number of buffered bytes. */
  public int size() {
    return size;
  }

  /** Returns the current segment, after ensuring that it has space for at least one byte. */
  private byte[] writableSegment(int wanted) {
    byte[] current = segment;
    if (current != null && segmentSize < current.length) {
      return current;
    }
    if (current == null) {
      current = new byte[Math.max(wanted, SMALLEST_SEGMENT)];
    } else if (current.length < LARGEST_SEGMENT) {
      byte[] larger =
          new byte[Math.min(LARGEST_SEGMENT, Math.max(2 * current.length, segmentSize + wanted))];
      System.arraycopy(current, 0, larger, 0, segmentSize);
      current = larger;
    } else {
      sealSegment();
      current = new byte[LARGEST_SEGMENT];
    }
    segment = current;
    return current;
  }

  private void sealSegment() {
    if (segment != null) {
      chunks.add(Bytes.wrap(segment, 0, segmentSize));
      segment = null;
      segmentSize = 0;
    }
  }
}
