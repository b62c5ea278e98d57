package io.kaiku.streams.internal.jdbc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.durable.postgres.PostgresServer;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.testing.TestDatabase;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs against a real server. */
@Tag("long")
class RelaySessionTest {
  private static final int TIMEOUT_MS = 600_000;
  private static PostgresServer server;

  private final TestDatabase database = new TestDatabase(server);
  private OutboxTable table;

  @BeforeAll
  static void startServer(@TempDir Path directory) throws Exception {
    server = new PostgresServer(directory);
  }

  @AfterAll
  static void stopServer() throws Exception {
    server.stop();
  }

  @BeforeEach
  void openTable() throws SQLException {
    table = OutboxTable.open(database.pool(), "orders");
  }

  @AfterEach
  void closePool() throws SQLException {
    database.close();
  }

  private RelaySession session(OutboxTable of) throws SQLException {
    return new RelaySession(database.pool(), of, new CountDownLatch(1));
  }

  @Test
  void aFrozenRelayLosesItsLock() throws Exception {
    RelaySession frozen = session(table);
    frozen.activate(3_000);

    try (RelaySession next = session(table)) {
      next.activate(TIMEOUT_MS);
      assertThatThrownBy(frozen::awaitEvents).isInstanceOf(SQLException.class);
    }
  }

  @Test
  void topicsAndSchemasHaveTheirOwnLocks() throws Exception {
    try (var other = new TestDatabase(server);
        RelaySession first = session(table);
        RelaySession second = session(OutboxTable.open(database.pool(), "refunds"));
        var third =
            new RelaySession(
                other.pool(), OutboxTable.open(other.pool(), "orders"), new CountDownLatch(1))) {
      first.activate(TIMEOUT_MS);
      second.activate(TIMEOUT_MS);
      third.activate(TIMEOUT_MS);

      assertThat(database.count("pg_locks WHERE locktype = 'advisory'")).isEqualTo(3);
    }
  }

  @Test
  void aClosedSessionLeavesNothingOnItsPooledConnection() throws Exception {
    try (RelaySession session = session(table)) {
      session.activate(TIMEOUT_MS);
    }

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
      Sql.execute(listener, "LISTEN " + table.channel());
      writer.setAutoCommit(false);
      table.add(writer, EventAttributes.NONE, Bytes.EMPTY);
      assertThat(notifications.take(-1)).isFalse();

      writer.commit();

      assertThat(notifications.take(TIMEOUT_MS)).isTrue();
      assertThat(notifications.take(-1)).isFalse();
    }
  }

  @Test
  void aReadIsLimitedInRowsAndBytes() throws Exception {
    String rows =
        "INSERT INTO kaiku_outbox (topic, key, subject, headers, payload)"
            + " SELECT 'orders', '', '', '{}', repeat('x', @)::bytea FROM generate_series(1, ";
    try (RelaySession session = session(table)) {
      session.activate(TIMEOUT_MS);
      database.execute(rows.replace("@", "1") + "600)");
      assertThat(session.awaitEvents()).hasSize(512);
      database.execute("DELETE FROM kaiku_outbox; " + rows.replace("@", "1048576") + "9)");
      assertThat(session.awaitEvents()).hasSize(4);
    }
  }
}
