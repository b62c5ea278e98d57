package io.kaiku.streams.internal.jdbc;

import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.streams.KaikuException;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.slf4j.LoggerFactory;

/**
 * The rows of one topic in {@code kaiku_outbox}. Thread-safe.
 *
 * <p>A cursor would skip rows that were refused, or committed without the {@link CommitOrder}
 * trigger. Each read therefore starts at the lowest number, and rows are deleted one by one.
 */
public final class OutboxTable {
  private static final Layout LAYOUT = new Layout("kaiku_outbox", 1, 14);
  private static final int MAX_ROWS = 512;
  private static final int MAX_BYTES = 4 << 20;

  /**
   * Returns no row, and has no effect, unless the connection leads to the given location, and the
   * row will be numbered at its commit.
   */
  private static final String INSERT =
      """
      WITH added AS (
        INSERT INTO kaiku_outbox (topic, key, subject, headers, payload)
        SELECT ?, ?, ?, ?, ? WHERE (?, ?) = (
      """
          + Location.COLUMNS
          + ") AND "
          + CommitOrder.APPLIES
          + " RETURNING 1) SELECT pg_notify(?, ''), "
          + Sql.COMMIT_SYNCHRONOUSLY
          + " FROM added";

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

  /** The channel on which each commit of an event is announced. */
  final String channel;

  final String topic;
  final DataSource source;

  private final boolean sharesSessions;
  private final AtomicBoolean relocating = new AtomicBoolean();

  /** The table that an outbox publisher on the data source reads. */
  private volatile Location location;

  /** A stored event, which has not been checked against any limit. */
  public record Row(
      long id, String key, String subject, Map<String, String> headers, Bytes payload) {}

  private OutboxTable(DataSource source, Location location, String topic, boolean sharesSessions) {
    this.sharesSessions = sharesSessions;
    this.source = source;
    this.location = location;
    this.topic = topic;
    this.hash = Sha256.of(Bytes.utf8(topic)).beLong(0);
    this.channel = channelOf(hash);
  }

  /** Creates the table and its trigger unless they exist, and checks them. */
  public static OutboxTable open(DataSource source, String topic) throws SQLException {
    Location location;
    try (var transaction = new Transaction(source)) {
      Connection connection = transaction.connection;
      LAYOUT.prepare(connection);
      location = Location.of(connection);
      CommitOrder.prepare(connection, location);
      connection.commit();
    }
    return new OutboxTable(source, location, topic, OutboxSession.isShared(source));
  }

  /** Fails if an outbox publisher could not keep its lock on the data source. */
  public void requireOwnSession() {
    if (sharesSessions) {
      throw new KaikuException.Misconfigured(
          "dataSource",
          "the outbox publisher of topic "
              + topic
              + " cannot keep its lock, because a proxy shares the database's sessions between"
              + " connections",
          OutboxSession.REMEDY);
    }
  }

  static String channelOf(long hash) {
    return "kaiku_outbox_" + Long.toHexString(hash);
  }

  @SuppressWarnings("ReferenceEquality") // Only the same pool can lend a shared connection.
  boolean sharesTableWith(OutboxTable other) {
    return source == other.source && location.isSameTable(other.location);
  }

  /** Accepts the cluster to which the data source now leads, as it does after a migration. */
  void follow(Location current) throws SQLException {
    if (!current.table().equals(location.table())) {
      throw new SQLException(
          "the outbox was opened on "
              + location
              + ", but its data source now leads to "
              + current
              + "; use a data source with one database and schema");
    }
    location = current;
  }

  /** Adds an event in the caller's transaction, unless no outbox publisher would find it there. */
  public void add(Connection connection, EventAttributes attributes, Bytes payload)
      throws SQLException {
    Location expected = location;
    if (insert(connection, expected, attributes, payload)) {
      return;
    }
    Location actual = Location.of(connection);
    if (actual.isSameTable(expected)) {
      CommitOrder.require(connection, actual);
      if (insert(connection, actual, attributes, payload)) {
        location = actual;
        return;
      }
    }
    if (actual.table().equals(expected.table()) && relocating.compareAndSet(false, true)) {
      Thread.ofVirtual()
          .name("kaiku-outbox")
          .inheritInheritableThreadLocals(false)
          .start(this::relocate);
    }
    throw new KaikuException.Misconfigured(
        "connection",
        "an event of topic "
            + topic
            + " is added to "
            + actual
            + ", but its outbox publisher reads "
            + expected,
        "open a JdbcOutbox and start an outbox publisher for each database and schema");
  }

  /**
   * Checks whether the database has moved to another cluster. It needs a thread of its own, because
   * the caller holds a connection and may have selected a route.
   */
  private void relocate() {
    try (var transaction = new Transaction(source)) {
      follow(Location.of(transaction.connection));
    } catch (SQLException | RuntimeException e) {
      LoggerFactory.getLogger(OutboxTable.class).debug("cannot locate the outbox of {}", topic, e);
    } finally {
      relocating.set(false);
    }
  }

  private boolean insert(
      Connection connection, Location at, EventAttributes attributes, Bytes payload)
      throws SQLException {
    String[] headers =
        attributes.headers().entrySet().stream()
            .flatMap(header -> Stream.of(header.getKey(), header.getValue()))
            .toArray(String[]::new);
    return !Sql.query(
            connection,
            INSERT,
            row -> true,
            topic,
            attributes.key(),
            attributes.subject(),
            connection.createArrayOf("text", headers),
            payload.toArray(),
            at.table(),
            at.started(),
            channel)
        .isEmpty();
  }

  /** Returns the oldest events that are not refused, and do not wait for one that is. */
  List<Row> next(Connection connection) throws SQLException {
    return Sql.query(connection, NEXT, OutboxTable::rowOf, topic, MAX_ROWS, MAX_BYTES);
  }

  static Set<String> topicsWithRows(Connection connection, List<String> topics)
      throws SQLException {
    return Set.copyOf(
        Sql.query(
            connection,
            "SELECT name FROM unnest(?::text[]) name, LATERAL (SELECT FROM kaiku_outbox WHERE topic"
                + " = name ORDER BY id LIMIT 1) oldest",
            row -> row.getString(1),
            connection.createArrayOf("text", topics.toArray())));
  }

  /** Deletes rows, which are given by topic. */
  static void delete(Connection connection, Map<String, List<Long>> rows) throws SQLException {
    List<String> topics = new ArrayList<>();
    List<Long> ids = new ArrayList<>();
    rows.forEach(
        (topic, numbers) -> {
          topics.addAll(Collections.nCopies(numbers.size(), topic));
          ids.addAll(numbers);
        });
    if (!ids.isEmpty()) {
      Sql.execute(
          connection,
          "DELETE FROM kaiku_outbox WHERE (topic, id) IN (SELECT * FROM unnest(?::text[],"
              + " ?::int8[]))",
          connection.createArrayOf("text", topics.toArray()),
          connection.createArrayOf("int8", ids.toArray()));
    }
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
