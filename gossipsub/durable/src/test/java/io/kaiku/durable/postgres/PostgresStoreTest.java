package io.kaiku.durable.postgres;

import static io.kaiku.durable.core.store.Batches.appendEvents;
import static io.kaiku.durable.core.store.Batches.batch;
import static io.kaiku.durable.core.store.Batches.event;
import static io.kaiku.durable.core.store.Batches.readAll;
import static io.kaiku.durable.core.store.Batches.scrubAll;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.entry;

import io.kaiku.durable.admin.StoreAdmin;
import io.kaiku.durable.core.store.Batches;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.core.store.EventStoreContract;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.core.store.StoredBatch;
import io.kaiku.kernel.bytes.Bytes;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs against a real server, with a schema for each test. It fails if none is installed. */
@Tag("system")
class PostgresStoreTest extends EventStoreContract {
  private static final AtomicInteger SCHEMAS = new AtomicInteger();
  private static PostgresServer server;

  private final String schema = "test" + SCHEMAS.incrementAndGet();

  @BeforeAll
  static void startServer(@TempDir Path directory) throws Exception {
    server = new PostgresServer(directory);
  }

  @AfterAll
  static void stopServer() throws Exception {
    server.stop();
  }

  @Override
  protected EventStore open() throws SQLException {
    execute("CREATE SCHEMA IF NOT EXISTS " + schema);
    return PostgresStore.open(server.dataSource(schema)::getConnection);
  }

  @Override
  protected void crash() throws SQLException {
    execute(
        "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity"
            + " WHERE application_name = current_schema() AND pid <> pg_backend_pid()");
  }

  @Override
  protected void damage(Bytes stored) throws SQLException {
    String flip = " SET @ = set_bit(@, 0, 1 - get_bit(@, 0)) WHERE @ = '\\x" + stored.hex() + "'";
    execute("UPDATE kaiku_batches" + flip.replace("@", "body"));
    execute("UPDATE kaiku_state" + flip.replace("@", "value"));
  }

  @Test
  void syncedWritesSurviveAKillOfAServerThatCommitsAsynchronously() throws Exception {
    for (int round = 0; round < 20; round++) {
      appendEvents(topic, A, 10 * round + 1, 10 * round + 10);
      topic.put(KEY, Bytes.utf8("round " + round));
      topic.sync();
    }
    topic.append(event(A, 201));
    server.killAndRestart();
    assertThatThrownBy(topic::sync)
        .isInstanceOf(StoreException.Failed.class)
        .hasMessageContainingAll(schema, "check the database");
    assertThatThrownBy(() -> topic.held(A)).isInstanceOf(StoreException.Failed.class);
    reopen();
    assertThat(readAll(topic))
        .hasSize(200)
        .allMatch(batch -> batch.equals(event(A, batch.first())));
    assertThat(topic.state()).containsExactly(entry(KEY, Bytes.utf8("round 19")));
  }

  @Test
  void refusesAServerWithoutFsyncAlsoAfterOpening() throws Exception {
    execute("ALTER SYSTEM SET fsync = off");
    try {
      execute("SELECT pg_reload_conf()");
      // The reload reaches the connection of the store asynchronously.
      assertThatThrownBy(
              () -> {
                for (long number = 1; number < 100_000; number++) {
                  topic.append(event(A, number));
                  topic.sync();
                }
              })
          .hasMessageContaining("fsync=off");
      store.close();
      assertThatThrownBy(this::open)
          .isInstanceOf(StoreException.Failed.class)
          .hasMessageContaining("fsync=off");
    } finally {
      execute("ALTER SYSTEM RESET fsync");
      server.killAndRestart();
    }
  }

  @Test
  void refusesASecondOpener() {
    assertThatThrownBy(this::open)
        .isInstanceOf(StoreException.Failed.class)
        .hasMessageContainingAll(schema, "already open", "127.0.0.1", "30 s");
    topic.append(event(A, 1));
    topic.sync();
    assertThatThrownBy(this::open).hasMessageContaining("already open");
  }

  @Test
  void theServerEndsASessionWhoseHostIsLost() throws Exception {
    store.close();
    Connection connection = server.dataSource(schema).getConnection();
    store = PostgresStore.open(() -> connection);

    assertThat(sessionSettings(connection))
        .contains(
            "idle_session_timeout=30000",
            "idle_in_transaction_session_timeout=30000",
            "tcp_user_timeout=30000",
            "tcp_keepalives_idle=15");
  }

  @Test
  void expiresALargeTopicInSteps() throws Exception {
    for (int number = 1; number <= 5_000; number++) {
      topic.append(batch(A, number, 1, 10, 1));
      topic.append(batch(B, number, 1, 10, 1));
    }
    topic.append(batch(B, 5_001, 1, 20, 1));
    reopen();

    var first = topic.expiring(20);
    topic.dropBefore(20);

    assertThat(topic.held(A).count() + topic.held(B).count()).isBetween(1_000L, 3_000L);
    assertThat(topic.held(A)).isEqualTo(Ranges.of(first.get(A) + 1, 5_000));
    assertThat(topic.held(B)).isEqualTo(Ranges.of(first.get(B) + 1, 5_001));
    topic.dropBefore(20);
    reopen();
    assertThat(readAll(topic)).containsExactly(batch(B, 5_001, 1, 20, 1));
  }

  @Test
  void expiryUsesItsIndexesAlthoughItWasPlannedForASmallTable() throws Exception {
    topic.append(event(A, 1));
    store.close();
    execute("ANALYZE kaiku_batches");
    Connection connection = server.dataSource(schema).getConnection();
    store = PostgresStore.open(() -> connection);
    for (int round = 0; round < 12; round++) {
      store.topic(TOPIC).append(batch(B, round + 1, 1, 0, 1));
      store.topic(TOPIC).dropBefore(1);
    }

    var session = new StoreSession(connection, true);
    String name =
        session
            .query(
                "SELECT name FROM pg_prepared_statements WHERE statement LIKE 'WITH step%'",
                row -> row.getString(1))
            .getFirst();
    List<String> plan =
        session.query(
            "EXPLAIN EXECUTE \"" + name + "\"(1, 1, 100, 100, 100)", row -> row.getString(1));

    assertThat(String.join("\n", plan))
        .contains("Tid Scan", "kaiku_batches_topic_time_ms_idx")
        .doesNotContain("Seq Scan");
  }

  @Test
  void aStepOfExpiryIsLimitedInBytesButKeepsUpWithAppends() throws Exception {
    Bytes body = Bytes.wrap(new byte[2 << 20]);
    for (int number = 1; number <= 36; number++) {
      topic.append(new StoredBatch(A, number, 1, number, body));
    }
    assertThat(topic.expiring(100)).containsExactly(entry(A, 36L));

    topic.dropBefore(0);

    assertThat(topic.expiring(100)).containsExactly(entry(A, 31L));
  }

  @Test
  void detectsAnotherStoreOnItsServer() {
    try (var other = PostgresStore.open(server.dataSource("public")::getConnection)) {
      assertThat(other.sharesServer()).isTrue();
      store.close();
      assertThat(other.sharesServer()).isFalse();
    }
  }

  @Test
  void releasesItsLockWhenAPoolKeepsTheConnection() throws Exception {
    store.close();
    try (Connection pooled = server.dataSource(schema).getConnection()) {
      Connection lent =
          proxy(
              Connection.class,
              (self, method, arguments) ->
                  method.getName().equals("close") ? null : method.invoke(pooled, arguments));
      PostgresStore.open(() -> lent).close();
      openTopic();
      assertThat(pooled.isClosed()).isFalse();
      assertThat(sessionSettings(pooled))
          .noneMatch(setting -> setting.matches("(idle|tcp|enable|jit).*"));
    }
  }

  @Test
  void refusesAnotherVersionAndAMissingSchema() throws Exception {
    store.close();
    execute("UPDATE kaiku_store SET version = 3");
    assertThatThrownBy(this::open)
        .isInstanceOf(StoreException.Failed.class)
        .hasMessageContainingAll("schema version [3]", "only versions 1 to 2");
    assertThatThrownBy(() -> PostgresStore.open(server.dataSource("absent")::getConnection))
        .isInstanceOf(StoreException.Failed.class)
        .hasMessageContaining("no existing schema");
  }

  @Test
  void opensWithoutReadingBatches() throws Exception {
    appendEvents(topic, A, 1, 10);
    store.close();
    execute("ALTER TABLE kaiku_batches RENAME TO hidden");
    openTopic();
    assertThat(topic.held(A)).isEqualTo(Ranges.of(1, 10));
    assertThat(topic.newestTimeOf(A)).isEqualTo(100);
  }

  @Test
  void anIdleTopicDoesNotQueryItsBatches() throws Exception {
    topic.append(event(A, 1));
    topic.sync();
    topic.dropBefore(1);
    execute("ALTER TABLE kaiku_batches RENAME TO hidden");
    topic.dropBefore(10);
    assertThat(topic.expiring(10)).isEmpty();
  }

  @Test
  void anIdleStoreUsesItsSession() throws Exception {
    crash();
    assertThatThrownBy(() -> store.sync(List.of())).isInstanceOf(StoreException.Failed.class);
  }

  @Test
  void allTopicsShareOneBufferAndOneCommit() throws Exception {
    for (String name : List.of("a", "b")) {
      appendEvents(store.topic(name), Batches.stream(name, 1), 1, 600);
    }
    assertThat(count("* FROM kaiku_batches")).isEqualTo(1_024);
    topic.append(event(A, 1));
    store.sync(store.topics());
    assertThat(count("DISTINCT xmin::text FROM kaiku_batches")).isEqualTo(2);
  }

  @Test
  void theRowsOfALargeDeletedTopicGoInStepsAlsoAfterACrash() throws Exception {
    appendEvents(topic, A, 1, 9_000);
    topic.sync();
    store.delete(TOPIC);
    assertThat(count("* FROM kaiku_batches")).isBetween(1, 1_000);
    crashAndReopen();
    topic.append(event(A, 9_000));
    store.sync(store.topics());
    assertThat(readAll(topic)).containsExactly(event(A, 9_000));
    assertThat(count("* FROM kaiku_batches")).isOne();
    assertThat(count("* FROM kaiku_streams")).isOne();
  }

  @Test
  void buffersALimitedNumberOfWrites() throws Exception {
    appendEvents(topic, A, 1, 1_100);
    crashAndReopen();
    assertThat(topic.held(A)).isEqualTo(Ranges.of(1, 1_024));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "DELETE FROM kaiku_batches",
        "UPDATE kaiku_batches SET count = 1",
        "UPDATE kaiku_batches SET count = 100",
        "UPDATE kaiku_batches SET time_ms = 7",
        "UPDATE kaiku_batches SET first = 5"
      })
  void aDamagedRowCostsOnlyItsBatch(String damage) throws Exception {
    for (int first = 1; first < 10; first += 3) {
      topic.append(batch(A, first, 3, first, 10));
    }
    topic.sync();
    execute(damage + " WHERE first = 4");
    scrubAll(topic, 1);
    assertThat(topic.takeDamaged()).containsExactly(A);
    assertThat(topic.held(A)).isEqualTo(Ranges.of(1, 9).minus(Ranges.of(4, 6)));
    topic.append(batch(A, 4, 3, 4, 10));
    reopen();
    assertThat(readAll(topic)).hasSize(3);
  }

  @Test
  void aBackupLeavesDamagedRowsForTheKeeperToNotice(@TempDir Path backup) throws Exception {
    appendEvents(topic, A, 1, 3);
    topic.put(KEY, Bytes.utf8("position"));
    topic.sync();
    store.close();
    execute("UPDATE kaiku_batches SET crc = ~crc WHERE first = 2");
    execute("UPDATE kaiku_state SET crc = ~crc");

    String url = server.dataSource(schema).getUrl() + "&user=kaiku";
    StoreAdmin.Report report = new StoreAdmin(done -> {}).copy(url, backup.toString());
    assertThat(report.damagedFiles()).containsExactly("kaiku_state");

    execute("UPDATE kaiku_batches SET crc = ~crc WHERE first = 2");
    openTopic();
    assertThat(topic.damagedState()).isPresent();
    assertThat(readAll(topic)).hasSize(3);
  }

  @Test
  void aDamagedSummaryIsComputedAgain() throws Exception {
    appendEvents(topic, A, 1, 10);
    long bytes = topic.bytes();
    store.close();
    execute("UPDATE kaiku_streams SET held = '{[1,99)}', bytes = 0");
    openTopic();
    assertThat(topic.held(A)).isEqualTo(Ranges.of(1, 10));
    assertThat(topic.bytes()).isEqualTo(bytes);
  }

  @Test
  void anErrorDoesNotQuoteEvents() throws Exception {
    execute(
        "CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS"
            + " 'BEGIN RAISE disk_full USING MESSAGE = ''no space''; END';"
            + " CREATE TRIGGER refuse BEFORE INSERT ON kaiku_batches EXECUTE FUNCTION refuse()");
    topic.append(event(A, 1));
    assertThatThrownBy(topic::sync)
        .isInstanceOf(StoreException.Failed.class)
        .hasMessageContaining("no space")
        .hasMessageNotContaining("INSERT");
  }

  private static List<String> sessionSettings(Connection connection) throws SQLException {
    return new StoreSession(connection, true)
        .query(
            "SELECT name || '=' || setting FROM pg_settings WHERE source = 'session'",
            row -> row.getString(1));
  }

  private static <T> T proxy(Class<T> type, InvocationHandler handler) {
    return type.cast(
        Proxy.newProxyInstance(
            PostgresStoreTest.class.getClassLoader(), new Class<?>[] {type}, handler));
  }

  private int count(String selection) throws SQLException {
    try (Connection connection = server.dataSource(schema).getConnection()) {
      return new StoreSession(connection, true).query("SELECT " + selection, row -> true).size();
    }
  }

  private void execute(String sql) throws SQLException {
    try (Connection connection = server.dataSource(schema).getConnection();
        var statement = connection.createStatement()) {
      statement.execute(sql);
    }
  }
}
