package io.kaiku.streams.internal.jdbc;

import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import javax.sql.DataSource;

/**
 * The rows of one topic in {@code kaiku_outbox}. Immutable.
 *
 * <p>Transactions commit in another order than that of their serial numbers, so a cursor would skip
 * rows. Each read therefore starts at the lowest number, and rows are deleted one by one.
 */
public final class OutboxTable {
  private static final Layout LAYOUT = new Layout("kaiku_outbox", 1);
  private static final int MAX_ROWS = 512;
  private static final int MAX_BYTES = 4 << 20;

  private static final String INSERT =
      """
      WITH added AS (
        INSERT INTO kaiku_outbox (topic, key, subject, headers, payload) VALUES (?, ?, ?, ?, ?))
      SELECT pg_notify(?, ''),
      """
          + Sql.COMMIT_SYNCHRONOUSLY;

  private static final String NEXT =
      """
      SELECT id, key, subject, headers, payload FROM (
        SELECT *, sum(octet_length(payload)) OVER (ORDER BY id) - octet_length(payload) AS before
        FROM (
          SELECT * FROM kaiku_outbox event
          WHERE topic = ? AND refusal IS NULL AND NOT EXISTS (
            SELECT FROM kaiku_outbox earlier
            WHERE earlier.refusal IS NOT NULL AND earlier.topic = event.topic
              AND earlier.key = event.key AND earlier.key <> '' AND earlier.id < event.id)
          ORDER BY id LIMIT ?) oldest) summed
      WHERE before < ? ORDER BY id\
      """;

  /** Names the topic in locks and notifications. All releases must agree on it. */
  final long hash;

  private final String topic;

  /** A stored event, which has not been checked against any limit. */
  public record Row(
      long id, String key, String subject, Map<String, String> headers, Bytes payload) {}

  private OutboxTable(String topic) {
    this.topic = topic;
    this.hash = Sha256.of(Bytes.utf8(topic)).beLong(0);
  }

  /** Creates the table unless it exists, and checks its version. */
  public static OutboxTable open(DataSource source, String topic) throws SQLException {
    LAYOUT.prepare(source);
    return new OutboxTable(topic);
  }

  /** Returns the channel on which each commit of an event is announced. */
  String channel() {
    return "kaiku_outbox_" + Long.toHexString(hash);
  }

  /** Adds an event in the caller's transaction. */
  public void add(Connection connection, EventAttributes attributes, Bytes payload)
      throws SQLException {
    String[] headers =
        attributes.headers().entrySet().stream()
            .flatMap(header -> Stream.of(header.getKey(), header.getValue()))
            .toArray(String[]::new);
    Sql.execute(
        connection,
        INSERT,
        topic,
        attributes.key(),
        attributes.subject(),
        connection.createArrayOf("text", headers),
        payload.toArray(),
        channel());
  }

  /** Returns the oldest events that are not refused, and do not wait for one that is. */
  List<Row> next(Connection connection) throws SQLException {
    return Sql.query(connection, NEXT, OutboxTable::rowOf, topic, MAX_ROWS, MAX_BYTES);
  }

  void delete(Connection connection, List<Long> ids) throws SQLException {
    Sql.execute(
        connection,
        "DELETE FROM kaiku_outbox WHERE topic = ? AND id = ANY (?)",
        topic,
        connection.createArrayOf("int8", ids.toArray()));
  }

  void refuse(Connection connection, long id, String reason) throws SQLException {
    Sql.execute(
        connection,
        "UPDATE kaiku_outbox SET refusal = ? WHERE topic = ? AND id = ?",
        reason,
        topic,
        id);
  }

  void clearRefusals(Connection connection) throws SQLException {
    Sql.execute(
        connection,
        "UPDATE kaiku_outbox SET refusal = NULL WHERE topic = ? AND refusal IS NOT NULL",
        topic);
  }

  private static Row rowOf(ResultSet row) throws SQLException {
    var texts = (Object[]) row.getArray("headers").getArray();
    Map<String, String> headers = new LinkedHashMap<>();
    for (int i = 0; i + 1 < texts.length; i += 2) {
      headers.put(Objects.toString(texts[i], ""), Objects.toString(texts[i + 1], ""));
    }
    return new Row(
        row.getLong("id"),
        row.getString("key"),
        row.getString("subject"),
        headers,
        Bytes.wrap(row.getBytes("payload")));
  }
}
