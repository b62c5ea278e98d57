package io.kaiku.streams.internal.jdbc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.durable.postgres.PostgresServer;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.testing.TestDatabase;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs against a real server. */
@Tag("long")
class OutboxSessionTest {
  private static final int TIMEOUT_MS = 600_000;

  @AutoClose("stop")
  private static PostgresServer server;

  @AutoClose private final TestDatabase database = new TestDatabase(server);
  private OutboxTable table;

  @BeforeAll
  static void startServer(@TempDir Path directory) throws Exception {
    server = new PostgresServer(directory);
  }

  @BeforeEach
  void openTable() throws SQLException {
    table = OutboxTable.open(database.pool(), "orders");
  }

  private static OutboxSession session(OutboxTable of, int timeoutMs) throws SQLException {
    var session = new OutboxSession(of.source);
    session.configure(timeoutMs);
    assertThat(session.tryLock(List.of(of))).containsExactly(of.hash);
    return session;
  }

  @Test
  void aFrozenRelayLosesItsLock() throws Exception {
    OutboxSession frozen = session(table, 3_000);
    Wait.until(
        "the lock is free", () -> database.count("pg_locks WHERE locktype = 'advisory'") == 0);

    session(table, TIMEOUT_MS).close();

    assertThatThrownBy(() -> frozen.ping()).isInstanceOf(SQLException.class);
  }

  @Test
  void topicsAndSchemasHaveTheirOwnLocks() throws Exception {
    try (var other = new TestDatabase(server);
        OutboxSession first = session(table, TIMEOUT_MS);
        OutboxSession second = session(OutboxTable.open(database.pool(), "refunds"), TIMEOUT_MS);
        OutboxSession third = session(OutboxTable.open(other.pool(), "orders"), TIMEOUT_MS)) {
      for (OutboxSession session : List.of(first, second, third)) {
        assertThat(session.tryLock(List.of(table))).isEmpty();
      }

      assertThat(database.count("pg_locks WHERE locktype = 'advisory'")).isEqualTo(3);
    }
  }

  /** Replicas of different releases share a table. */
  @Test
  void theLockAndTheChannelOfATopicNeverChange() throws Exception {
    String hash = "('x' || encode(substr(sha256('orders'), 1, 8), 'hex'))::bit(64)::bigint";
    try (OutboxSession session = session(table, TIMEOUT_MS)) {
      assertThat(
              database.column(
                  "SELECT pg_try_advisory_xact_lock('kaiku_outbox'::regclass::oid::bigint # "
                      + hash
                      + ")"))
          .containsExactly("f");
      assertThat(
              Sql.query(
                  session.connection, "SELECT pg_listening_channels()", row -> row.getString(1)))
          .isEqualTo(database.column("SELECT 'kaiku_outbox_' || to_hex(" + hash + ")"));
    }
  }

  @Test
  void aClosedSessionLeavesNothingOnItsPooledConnection() throws Exception {
    session(table, TIMEOUT_MS).close();

    assertThat(database.count("pg_locks WHERE locktype = 'advisory'")).isZero();
    assertThat(database.count("pg_listening_channels()")).isZero();
    assertThat(database.column("SELECT name FROM pg_settings WHERE source = 'session'"))
        .noneMatch(name -> name.endsWith("timeout"));
    try (Connection connection = database.pool().getConnection()) {
      assertThat(connection.getNetworkTimeout()).isZero();
    }
  }

  @Test
  void aCommitIsAnnouncedThroughThePool() throws Exception {
    try (Connection listener = database.pool().getConnection();
        Connection writer = database.direct().getConnection()) {
      Notifications notifications = Objects.requireNonNull(Notifications.of(listener));
      Sql.execute(listener, "LISTEN " + table.channel);
      writer.setAutoCommit(false);
      table.add(writer, EventAttributes.NONE, Bytes.EMPTY);
      assertThat(notifications.take(-1)).isEmpty();

      writer.commit();

      assertThat(notifications.take(TIMEOUT_MS)).containsExactly(table.channel);
      assertThat(notifications.take(-1)).isEmpty();
    }
  }

  @Test
  void aReadIsLimitedInRowsAndBytes() throws Exception {
    String rows =
        "INSERT INTO kaiku_outbox (topic, key, subject, headers, payload)"
            + " SELECT 'orders', '', '', '{}', repeat('x', @)::bytea FROM generate_series(1, ";
    try (OutboxSession session = session(table, TIMEOUT_MS)) {
      database.execute(rows.replace("@", "1") + "600)");
      assertThat(table.next(session.connection)).hasSize(512);
      database.execute("DELETE FROM kaiku_outbox; " + rows.replace("@", "1048576") + "9)");
      assertThat(table.next(session.connection)).hasSize(4);
    }
  }
}
