package io.kaiku.durable.postgres;

import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Queue;

/**
 * The periodic work of a store, on its caller's thread. It keeps an idle session alive, and removes
 * the batches of deleted topics in steps, because one statement could exceed the socket timeout.
 * The stream summaries of such a topic go last, so that opening finds the work that is left.
 */
final class Upkeep {
  private static final Duration INTERVAL = Duration.ofMillis(500);

  private final StoreSession session;
  private final Queue<Integer> deletedTopics = new ArrayDeque<>();
  private long lastRunNanos = System.nanoTime() - INTERVAL.toNanos();

  Upkeep(StoreSession session) {
    this.session = session;
  }

  void load() throws SQLException {
    deletedTopics.addAll(
        session.query(
            "SELECT topic FROM kaiku_streams EXCEPT SELECT id FROM kaiku_topics",
            row -> row.getInt(1)));
  }

  /** Removes some batches of a deleted topic in the current transaction, and the others later. */
  void removeBatches(int topic) throws SQLException {
    if (BatchTable.deleteStep(session, topic)) {
      session.update("DELETE FROM kaiku_streams WHERE topic = ?", topic);
    } else {
      deletedTopics.add(topic);
    }
  }

  void runIfDue() {
    if (System.nanoTime() - lastRunNanos < INTERVAL.toNanos()) {
      return;
    }
    Integer topic = deletedTopics.poll();
    if (topic == null) {
      session.run(() -> session.update("SELECT 1"));
    } else {
      session.transaction(() -> removeBatches(topic));
    }
    lastRunNanos = System.nanoTime();
  }
}
