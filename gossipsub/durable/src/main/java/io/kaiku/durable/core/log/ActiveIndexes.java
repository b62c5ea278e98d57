package io.kaiku.durable.core.log;

import java.io.IOException;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;

/** Bounds the heap for the indexes of all active segments, which exist only in memory. */
final class ActiveIndexes {
  private final Map<BatchLog, Long> bytesByLog = new LinkedHashMap<>();
  private final long maxBytes;
  private long bytes;

  ActiveIndexes(long maxBytes) {
    this.maxBytes = maxBytes;
  }

  /** Records the size of a topic's active index, which is 0 if it has none. */
  void update(BatchLog log, long heapBytes) {
    Long before = heapBytes == 0 ? bytesByLog.remove(log) : bytesByLog.put(log, heapBytes);
    bytes += heapBytes - (before == null ? 0 : before);
  }

  /** Seals the segment with the largest index if the indexes exceed their limit. */
  void makeRoom() throws IOException {
    if (bytes > maxBytes) {
      Collections.max(bytesByLog.entrySet(), Map.Entry.comparingByValue()).getKey().seal();
    }
  }
}
