package io.kaiku.streams.internal.jdbc;

import static io.kaiku.streams.testing.TestDatabase.execute;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.kaiku.durable.postgres.PostgresServer;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.testing.TestDatabase;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Savepoint;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import javax.sql.DataSource;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks the order of an outbox's rows, and its preconditions, against a real server. */
@Tag("system")
class OutboxTableTest {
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
    table = OutboxTable.open(database.direct(), "orders");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "SET TRANSACTION ISOLATION LEVEL READ COMMITTED",
        "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE",
        "SET CONSTRAINTS ALL IMMEDIATE"
      })
  void interleavedTransactionsAreOrderedByTheirCommitsWithoutWaiting(String mode) throws Exception {
    database.execute("ANALYZE kaiku_outbox");
    try (Connection early = begin(database.direct());
        Connection late = begin(database.direct())) {
      execute(early, mode);
      execute(late, mode);
      add(late, 3);
      add(early, 1);
      Savepoint savepoint = late.setSavepoint();
      add(late, -1);
      late.rollback(savepoint);
      add(late, 4);
      add(early, 2);
      early.commit();
      late.commit();
    }

    assertThat(events()).containsExactly(1, 2, 3, 4);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"SET LOCAL search_path = ''", "CREATE TEMP TABLE kaiku_outbox (topic text)"})
  void aTransactionThatHidesTheTableBeforeItsCommitIsStillOrdered(String change) throws Exception {
    try (Connection early = begin(database.direct());
        Connection late = begin(database.direct())) {
      add(late, 1);
      late.commit();
      add(late, 3);
      execute(late, change);
      add(early, 2);
      early.commit();
      late.commit();
    }

    assertThat(events()).containsExactly(1, 2, 3);
  }

  @Test
  void aDeferredConstraintThatWaitsDoesNotHoldUpOtherCommits() throws Exception {
    database.execute(
        "CREATE TABLE parent (id int PRIMARY KEY); INSERT INTO parent VALUES (1); CREATE TABLE"
            + " child (id int REFERENCES parent INITIALLY DEFERRED)");
    try (Connection owner = begin(database.direct());
        Connection waiter = begin(database.direct())) {
      execute(owner, "SELECT FROM parent FOR UPDATE");
      add(waiter, 2);
      execute(waiter, "INSERT INTO child VALUES (1)");
      var failure = new FutureTask<>(() -> catchThrowable(waiter::commit));
      Thread.ofVirtual().start(failure);
      Wait.until("the commit waits", () -> database.sessions("wait_event_type = 'Lock'") == 1);

      add(owner, 1);
      owner.commit();

      assertThat(failure.get()).isNull();
    }
    assertThat(events()).containsExactly(1, 2);
  }

  @Test
  void concurrentWritersThatLockTheirRowLastKeepItsOrder() throws Exception {
    List<Callable<Integer>> writers = new ArrayList<>();
    for (int first : List.of(0, 100, 200, 300)) {
      writers.add(
          () -> {
            try (Connection connection = begin(database.direct())) {
              for (int event = first; event < first + 25; event++) {
                add(connection, event);
                execute(connection, "LOCK ledger");
                TestDatabase.book(connection, event);
                connection.commit();
              }
            }
            return first;
          });
    }
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (Future<Integer> writer : threads.invokeAll(writers)) {
        writer.get();
      }
    }

    assertThat(events()).hasSize(100).isEqualTo(database.ledger());
  }

  @Test
  void aUserThatCannotCreateTheTriggerIsRefusedUntilAMigrationHasRun() throws Exception {
    String schema = database.direct().getCurrentSchema();
    database.execute(
        "DROP FUNCTION kaiku_outbox_order CASCADE; CREATE ROLE application LOGIN; GRANT SELECT,"
            + " INSERT, UPDATE, DELETE ON kaiku_outbox TO application; GRANT USAGE ON SCHEMA "
            + schema
            + " TO application");
    var restricted = server.dataSource(schema);
    restricted.setUser("application");
    try (Connection early = begin(restricted);
        Connection late = begin(restricted);
        Connection owner = database.direct().getConnection()) {
      assertThatThrownBy(() -> OutboxTable.open(restricted, "orders"))
          .hasMessageContainingAll("permission denied", "kaiku_outbox_order.sql");
      assertThatThrownBy(() -> add(early, 1)).hasMessageContaining("kaiku_outbox_order.sql");
      early.commit();

      Layout.run(owner, "kaiku_outbox_order");
      Layout.run(owner, "kaiku_outbox_order");
      table = OutboxTable.open(restricted, "orders");
      add(late, 3);
      add(early, 2);
      early.commit();
      late.commit();
    }

    assertThat(events()).containsExactly(2, 3);
  }

  @Test
  void aPartitionedTableIsRefused() {
    database.execute(
        """
        CREATE TABLE parent (LIKE kaiku_outbox INCLUDING DEFAULTS INCLUDING IDENTITY)
          PARTITION BY LIST (topic);
        CREATE TABLE part PARTITION OF parent DEFAULT;
        DROP TABLE kaiku_outbox;
        ALTER TABLE parent RENAME TO kaiku_outbox;
        ALTER TABLE kaiku_outbox ADD CONSTRAINT kaiku_outbox_v1 PRIMARY KEY (topic, id)
        """);

    assertThatThrownBy(this::openTable).hasMessageContaining("a table without partitions");
  }

  @Test
  void aRoleThatMayNotRenumberRowsAddsNoEvent() throws Exception {
    String schema = database.direct().getCurrentSchema();
    database.execute("CREATE ROLE writer LOGIN; GRANT USAGE ON SCHEMA " + schema + " TO writer");
    var restricted = server.dataSource(schema);
    restricted.setUser("writer");
    try (Connection connection = begin(restricted)) {
      for (String privileges :
          List.of("INSERT", "INSERT, UPDATE", "INSERT, SELECT, UPDATE (refusal)")) {
        database.execute(
            "REVOKE ALL ON kaiku_outbox FROM writer; GRANT "
                + privileges
                + " ON kaiku_outbox TO writer");
        assertThatThrownBy(() -> OutboxTable.open(restricted, "orders"))
            .hasMessageContaining("GRANT SELECT, UPDATE");
        assertThatThrownBy(() -> add(connection, 1)).hasMessageContaining("GRANT SELECT, UPDATE");
        connection.commit();
      }
    }

    assertThat(events()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    "SET UNLOGGED, kaiku_outbox SET LOGGED",
    "ALTER id SET CACHE 9, SET CACHE 1",
    "DISABLE TRIGGER kaiku_outbox_order, ENABLE TRIGGER"
  })
  void aTableThatCanLoseOrReorderEventsIsRefused(String change, String migration) {
    database.execute("ALTER TABLE kaiku_outbox " + change);

    assertThatThrownBy(this::openTable).hasMessageContaining(migration);
  }

  @ParameterizedTest
  @ValueSource(strings = {"kaiku_positions", "kaiku_positions_pruned"})
  void unloggedPositionsAreRefused(String name) throws SQLException {
    try (Connection connection = begin(database.direct())) {
      Layout.run(connection, "kaiku_positions");
      execute(connection, "ALTER TABLE " + name + " SET UNLOGGED");
      connection.commit();

      assertThatThrownBy(() -> PositionTable.LAYOUT.prepare(connection))
          .hasMessageContaining(name + " SET LOGGED");
    }
  }

  @Test
  void aServerWithoutFsyncIsRefused() throws SQLException {
    // Other tests share the server, so only this transaction sees the setting as off.
    try (Connection connection = begin(database.direct())) {
      execute(
          connection,
          """
          CREATE FUNCTION current_setting(text) RETURNS text LANGUAGE sql AS
          'SELECT CASE $1 WHEN ''fsync'' THEN ''off'' ELSE pg_catalog.current_setting($1) END';
          SELECT set_config('search_path', current_schema() || ', pg_catalog', true)\
          """);

      assertThatThrownBy(() -> PositionTable.LAYOUT.prepare(connection))
          .hasMessageContaining("set fsync=on");
      connection.rollback();
    }
  }

  @Test
  void anOutboxPublisherIsRefusedIfAProxySharesItsSession() throws SQLException {
    table.requireOwnSession();
    try (Connection session = database.direct().getConnection()) {
      // Like PgBouncer, this lends one session to all connections, and hides its process.
      InvocationHandler lend =
          (proxy, method, arguments) ->
              switch (method.getName()) {
                case "close" -> null;
                case "unwrap" -> throw new SQLException("it is not a wrapper");
                default -> method.invoke(session, arguments);
              };
      DataSource pooled =
          proxyOf(DataSource.class, (proxy, method, arguments) -> proxyOf(Connection.class, lend));

      assertThatThrownBy(OutboxTable.open(pooled, "orders")::requireOwnSession)
          .hasMessageContaining("pool by session");
    }
  }

  private static <T> T proxyOf(Class<T> type, InvocationHandler handler) {
    return type.cast(
        Proxy.newProxyInstance(
            OutboxTableTest.class.getClassLoader(), new Class<?>[] {type}, handler));
  }

  @Test
  void aChangedSearchPathIsRefusedAlsoByAPreparedStatement() throws Exception {
    try (var other = new TestDatabase(server);
        Connection connection = begin(database.direct())) {
      OutboxTable.open(other.direct(), "orders");
      for (int event = 0; event < 12; event++) {
        add(connection, event);
      }
      execute(connection, "SET search_path = " + other.direct().getCurrentSchema());

      assertThatThrownBy(() -> add(connection, -1))
          .hasMessageContaining("its outbox publisher reads");

      connection.commit();
      assertThat(other.count("kaiku_outbox")).isZero();
      assertThat(events()).hasSize(12).isSorted();
    }
  }

  @Test
  @Tag("long")
  void anotherClusterIsRefusedUntilTheDataSourceLeadsThere(@TempDir Path data) throws Exception {
    String schema = database.direct().getCurrentSchema();
    var other = new PostgresServer(data);
    var moved = other.dataSource(schema);
    try (Connection connection = begin(moved)) {
      execute(connection, "CREATE SCHEMA " + schema);
      Layout.run(connection, "kaiku_outbox");
      Layout.run(connection, "kaiku_outbox_order");
      assertThatThrownBy(() -> add(connection, 1))
          .hasMessageContaining("its outbox publisher reads");
      connection.commit();

      database.direct().setPortNumbers(moved.getPortNumbers());

      Wait.until("the outbox follows", () -> catchThrowable(() -> add(connection, 2)) == null);
      connection.commit();
      assertThat(events()).containsExactly(2);
    } finally {
      other.stop();
    }
  }

  private static Connection begin(DataSource source) throws SQLException {
    Connection connection = source.getConnection();
    connection.setAutoCommit(false);
    return connection;
  }

  private void add(Connection connection, int event) throws SQLException {
    table.add(connection, EventAttributes.NONE, Bytes.utf8(String.valueOf(event)));
  }

  private List<Integer> events() {
    return database
        .column("SELECT encode(payload, 'escape') FROM kaiku_outbox ORDER BY id")
        .stream()
        .map(Integer::valueOf)
        .toList();
  }
}
