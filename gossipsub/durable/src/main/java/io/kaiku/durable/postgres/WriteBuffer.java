package io.kaiku.durable.postgres;

import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Bounds the uncommitted writes of all topics together, and commits those of several at once. */
final class WriteBuffer {
  private static final int MAX_BYTES = 4 << 20;

  /** What each write counts at least, which limits the buffer to 1,024 of them. */
  private static final int MIN_WRITE_BYTES = MAX_BYTES / 1_024;

  private final StoreSession session;
  private final Map<PostgresTopic, Integer> bytesByTopic = new LinkedHashMap<>();
  private int bytes;

  WriteBuffer(StoreSession session) {
    this.session = session;
  }

  /** Counts a write that a topic holds, and commits everything if the buffer is full. */
  void add(PostgresTopic topic, int writeBytes) {
    int counted = Math.max(writeBytes, MIN_WRITE_BYTES);
    bytesByTopic.merge(topic, counted, Integer::sum);
    bytes += counted;
    if (bytes >= MAX_BYTES) {
      commit(List.copyOf(bytesByTopic.keySet()));
    }
  }

  /** Commits the writes of some topics in one transaction, if they have any. */
  void commit(Collection<PostgresTopic> topics) {
    session.check();
    if (topics.stream().anyMatch(PostgresTopic::hasWrites)) {
      session.transaction(() -> topics.forEach(PostgresTopic::write));
    }
    topics.forEach(this::release);
  }

  /** Stops counting the writes of a topic. */
  void release(PostgresTopic topic) {
    Integer released = bytesByTopic.remove(topic);
    if (released != null) {
      bytes -= released;
    }
  }
}
