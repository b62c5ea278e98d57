package io.kaiku.nats.server;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.Message;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.stream.Collectors;

/**
 * The present values that a watcher of a bucket has yet to get, in the order of their revisions.
 */
final class BucketRows {
  /** The offset after which the changes follow. */
  final long lastOffset;

  private final Deque<Message<Bytes>> rows;
  private final Runnable release;

  /**
   * Creates it. {@code release} is idempotent, and frees the memory that is reserved for the rows.
   */
  BucketRows(List<Message<Bytes>> found, long lastOffset, Runnable release) {
    this.rows =
        found.stream()
            .sorted(Comparator.comparingLong(Message::offset))
            .collect(Collectors.toCollection(ArrayDeque::new));
    this.lastOffset = Math.max(lastOffset, rows.isEmpty() ? 0 : rows.getLast().offset());
    this.release = release;
  }

  int size() {
    return rows.size();
  }

  Message<Bytes> first() {
    return rows.getFirst();
  }

  void removeFirst() {
    rows.removeFirst();
    if (rows.isEmpty()) {
      close();
    }
  }

  void close() {
    rows.clear();
    release.run();
  }
}
