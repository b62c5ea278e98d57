package io.kaiku.streams.internal.jdbc;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.UUID;

/**
 * The rows of one subscription in {@code kaiku_positions}: one for each event that it has applied
 * or given up.
 *
 * <p>A high-water mark would be smaller, but it also covers events that no transaction has applied:
 * those before the start of an earlier generation, those outside an earlier filter, and those that
 * a restored database has lost. Adding the generation to its key would repeat effects instead,
 * because two replicas that create a subscription at once, or a restored keeper, change the
 * generation without a reset.
 */
final class PositionTable {
  static final Layout LAYOUT = new Layout("kaiku_positions", 1, 13);

  /** The most rows that one call of {@link #prune} deletes. */
  static final int PRUNED_ROWS = 1_024;

  /** One snapshot shows either the row of an earlier delivery, or that it has been pruned. */
  private static final String INSERT =
      """
      INSERT INTO kaiku_positions (event, topic, subscription, published_ms)
      SELECT * FROM (VALUES (?, ?, ?, ?)) AS given (event, topic, subscription, published_ms)
      WHERE NOT EXISTS (SELECT FROM kaiku_positions WHERE event IN (given.event, ?))
        AND NOT EXISTS (
          SELECT FROM kaiku_positions_pruned
          WHERE (topic, subscription) = (given.topic, given.subscription)
            AND published_ms >= given.published_ms)
      ON CONFLICT DO NOTHING\
      """;

  private static final String PRUNE =
      """
      WITH deleted AS (
        DELETE FROM kaiku_positions WHERE event = ANY (ARRAY(
          SELECT event FROM kaiku_positions
          WHERE topic = ? AND subscription = ? AND published_ms < ?
          ORDER BY published_ms LIMIT ? FOR UPDATE SKIP LOCKED))
        RETURNING topic, subscription, published_ms)
      INSERT INTO kaiku_positions_pruned AS pruned (topic, subscription, published_ms)
      SELECT topic, subscription, max(published_ms) FROM deleted GROUP BY topic, subscription
      ON CONFLICT (topic, subscription)
      DO UPDATE SET published_ms = greatest(pruned.published_ms, excluded.published_ms)\
      """;

  private final String topic;
  private final String subscription;

  /** The state of an event before a claim. */
  enum State {
    /** The claim has marked it as applied. */
    NEW,
    APPLIED,
    GIVEN_UP,
    /** It is as old as pruned rows, so its state is unknown. */
    FORGOTTEN
  }

  PositionTable(String topic, String subscription) {
    this.topic = topic;
    this.subscription = subscription;
  }

  /**
   * Locks the row of an event until the transaction ends. It waits for a transaction that has
   * claimed the event, so two owners of a key also keep its order.
   */
  State claim(Connection connection, EventIdentity event) throws SQLException {
    UUID key = hash(event.id());
    UUID keyAfterReuse = event.isReusable() ? hash(event.idAfterReuse()) : key;
    if (Sql.execute(
            connection, INSERT, key, topic, subscription, event.publishedMs(), keyAfterReuse)
        == 1) {
      return State.NEW;
    } else if (reusesId(connection, event)) {
      return claim(
          connection,
          new EventIdentity(event.idAfterReuse(), event.position(), event.publishedMs()));
    }
    List<State> found =
        Sql.query(
            connection,
            """
            UPDATE kaiku_positions SET published_ms = greatest(published_ms, ?) WHERE event = ?
            RETURNING dead_letter IS NULL, dead_letter = ?\
            """,
            row ->
                row.getBoolean(1) ? State.APPLIED : row.getBoolean(2) ? State.GIVEN_UP : State.NEW,
            event.publishedMs(),
            key,
            hash(event.position()));
    State state = found.isEmpty() ? State.FORGOTTEN : found.getFirst();
    if (state == State.NEW) {
      // A dead letter has been published again.
      Sql.execute(connection, "UPDATE kaiku_positions SET dead_letter = NULL WHERE event = ?", key);
    }
    return state;
  }

  /** Marks an event that this transaction has claimed as given up. */
  void giveUp(Connection connection, EventIdentity event) throws SQLException {
    Sql.execute(
        connection,
        "UPDATE kaiku_positions SET dead_letter = ? WHERE event = ?",
        hash(event.position()),
        hash(reusesId(connection, event) ? event.idAfterReuse() : event.id()));
  }

  /** Returns whether an event has the Kafka offset of an older one, which Kafka has lost. */
  private boolean reusesId(Connection connection, EventIdentity event) throws SQLException {
    return event.isReusable()
        && Sql.test(
            connection,
            """
            SELECT EXISTS (
              SELECT FROM kaiku_positions WHERE (event = ? AND published_ms < ?) OR event = ?)\
            """,
            hash(event.id()),
            event.originalMs(),
            hash(event.idAfterReuse()));
  }

  /**
   * Returns whether the row for the Kafka offset of an event has a later time than the event. It is
   * then either that of a lost event, or a copy of this one has raised its time.
   */
  boolean isAmbiguous(Connection connection, EventIdentity event) throws SQLException {
    return event.isReusable()
        && event.publishedMs() == event.originalMs()
        && Sql.test(
            connection,
            "SELECT EXISTS (SELECT FROM kaiku_positions WHERE event = ? AND published_ms > ?)",
            hash(event.id()),
            event.originalMs())
        && !reusesId(connection, event);
  }

  /** Deletes the oldest rows of events that were published before a time. */
  void prune(Connection connection, long beforeMs) throws SQLException {
    Sql.execute(connection, PRUNE, topic, subscription, beforeMs, PRUNED_ROWS);
  }

  private UUID hash(String id) {
    Bytes digest = Sha256.of(Bytes.utf8(String.join("\0", topic, subscription, id)));
    return new UUID(digest.beLong(0), digest.beLong(Long.BYTES));
  }
}
