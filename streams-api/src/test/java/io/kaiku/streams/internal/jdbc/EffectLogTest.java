package io.kaiku.streams.internal.jdbc;

import static io.kaiku.streams.testing.TestDatabase.book;
import static io.kaiku.streams.testing.TestDatabase.execute;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Named.named;

import io.kaiku.consumer.OutageException;
import io.kaiku.consumer.PermanentException;
import io.kaiku.durable.postgres.PostgresServer;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.metrics.Counters;
import io.kaiku.streams.testing.TestDatabase;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Savepoint;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs against a real server. Each {@link EffectLog} stands for a member of one subscription. */
@Tag("system")
class EffectLogTest {
  private static final long TIMEOUT_MS = 120_000;

  @AutoClose("stop")
  private static PostgresServer server;

  @AutoClose private final TestDatabase database = new TestDatabase(server);
  private final EffectLog member = member(TIMEOUT_MS);

  @BeforeAll
  static void startServer(@TempDir Path directory) throws Exception {
    server = new PostgresServer(directory);
  }

  private EffectLog member(long timeoutMs) {
    return new EffectLog(database.pool(), "orders", "ledger", timeoutMs, Counters.none());
  }

  /** Returns an event whose timestamp is its number. */
  private static EventIdentity event(int number) {
    return new EventIdentity("stream/" + number, "stream/" + number, number);
  }

  private static void apply(EffectLog log, int number) throws Exception {
    log.apply(event(number), 0, connection -> book(connection, number));
  }

  private static Future<Boolean> applyInBackground(EffectLog log, EffectLog.Effects effects) {
    var task =
        new FutureTask<>(
            () -> {
              log.apply(event(1), 0, effects);
              return true;
            });
    Thread.ofVirtual().start(task);
    return task;
  }

  /** Starts the first event, and stops within its handler until a future completes. */
  private static Future<Boolean> freeze(EffectLog log, Future<Boolean> thawed) {
    var frozen = new CompletableFuture<Boolean>();
    Future<Boolean> result =
        applyInBackground(
            log,
            connection -> {
              book(connection, -1);
              frozen.complete(true);
              thawed.get();
            });
    Wait.value(frozen);
    return result;
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aSecondOwnerWaitsForTheTransactionOfTheFirst(boolean commits) throws Exception {
    var thawed = new CompletableFuture<Boolean>();
    var unused = freeze(member, thawed);
    Future<Boolean> second =
        applyInBackground(member(TIMEOUT_MS), connection -> book(connection, 1));
    Wait.until("the second owner waits", () -> database.sessions("wait_event_type = 'Lock'") == 1);

    assertThat(commits ? thawed.complete(true) : thawed.cancel(false)).isTrue();

    second.get();
    assertThat(database.ledger()).containsExactly(commits ? -1 : 1);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  @ResourceLock(CapturedLog.LOCK)
  void skippingAnEventThatMayHaveReplacedALostOneIsReported(boolean isRepublished)
      throws Exception {
    var lost = new EventIdentity("kafka/1", "kafka/1", 20, 0, 20);
    var applied = isRepublished ? new EventIdentity("kafka/1", "kafka/2", 40, 0, 20) : lost;
    long newMs = isRepublished ? 30 : 10;
    try (var log = new CapturedLog()) {
      member.apply(applied, 0, connection -> book(connection, 1));
      member.apply(applied, 0, connection -> book(connection, 1));
      assertThat(log.lines()).noneMatch(line -> line.contains("kafka/"));

      member.apply(
          new EventIdentity("kafka/1", "kafka/1", newMs, 0, newMs),
          0,
          connection -> book(connection, 2));

      log.awaitLine("has skipped the event kafka/1", "truncated");
    }
    assertThat(database.ledger()).containsExactly(1);
  }

  @Test
  void aFrozenOwnerLosesItsLockAndCannotCommitWhenItWakes() throws Exception {
    var thawed = new CompletableFuture<Boolean>();
    Future<Boolean> first = freeze(member(500), thawed);

    apply(member, 1);
    thawed.complete(true);

    assertThatThrownBy(first::get).hasCauseInstanceOf(SQLException.class);
    assertThat(member.giveUp(event(1))).isFalse();
    assertThat(database.ledger()).containsExactly(1);
  }

  @Test
  void aSerializationFailureIsNotTheFaultOfTheEvent() throws Exception {
    database.close();
    database.direct().setOptions("-c default_transaction_isolation=serializable");
    var thawed = new CompletableFuture<Boolean>();
    var unused = freeze(member, thawed);
    Future<Boolean> second = applyInBackground(member, connection -> book(connection, 1));
    Wait.until("the second owner waits", () -> database.sessions("wait_event_type = 'Lock'") == 1);

    thawed.complete(true);

    assertThatThrownBy(second::get).hasCauseInstanceOf(OutageException.class);
    apply(member, 1);
    assertThat(database.ledger()).containsExactly(-1);
  }

  static Stream<Named<TestDatabase.Hook>> misuses() {
    return Stream.of(
        named("commit", Connection::commit),
        named("rollback", Connection::rollback),
        named("auto-commit", connection -> connection.setAutoCommit(true)),
        named("abort", connection -> connection.abort(Runnable::run)),
        named("ROLLBACK", connection -> execute(connection, "ROLLBACK")),
        named("a failed statement", connection -> execute(connection, "SELECT 1 / 0")));
  }

  @ParameterizedTest
  @MethodSource("misuses")
  void aHandlerThatBreaksItsTransactionFailsEvenIfItIgnoresThat(TestDatabase.Hook misuse)
      throws Exception {
    EffectLog.Effects careless =
        connection -> {
          try {
            book(connection, -1);
            misuse.run(connection);
            book(connection, -2);
          } catch (SQLException ignored) {
            // This is the mistake.
          }
        };

    assertThatThrownBy(() -> member.apply(event(1), 0, careless)).isInstanceOf(SQLException.class);

    apply(member, 1);
    assertThat(database.ledger()).containsExactly(1);
  }

  @Test
  void aHandlerMayUseSavepointsAndCloseItsConnection() throws Exception {
    var leaked = new CompletableFuture<Connection>();
    member.apply(
        event(1),
        0,
        connection -> {
          try (connection) {
            Savepoint before = connection.setSavepoint();
            book(connection, -1);
            connection.rollback(before);
            book(connection, 1);
          }
          leaked.complete(connection);
        });

    apply(member, 1);
    assertThatThrownBy(() -> book(leaked.join(), -2)).hasMessageContaining("after its handler");
    assertThat(database.ledger()).containsExactly(1);
    try (Connection reused = database.pool().getConnection()) {
      assertThat(reused.getAutoCommit()).isTrue();
    }
  }

  @Test
  void aCommitPastTheGuardStillTakesEffectOnce() throws Exception {
    member.apply(
        event(1),
        0,
        connection -> {
          book(connection, 1);
          execute(connection, "COMMIT");
          book(connection, 2);
        });

    apply(member, 1);
    assertThat(database.ledger()).containsExactly(1, 2);
  }

  @Test
  void aFailureAfterACommitPastTheGuardGivesTheEventUp() {
    EffectLog.Effects partial =
        connection -> {
          book(connection, 1);
          execute(connection, "COMMIT");
          throw new IllegalStateException("the bank is closed");
        };

    assertThatThrownBy(() -> member.apply(event(1), 0, partial))
        .isInstanceOf(PermanentException.class)
        .hasMessageContainingAll("has committed", "the bank is closed");
    assertThat(member.giveUp(event(1))).isTrue();
  }

  @Test
  void anOutageIsRecognizedEvenIfTheHandlerHidesItsCause() {
    EffectLog.Effects hiding =
        connection -> {
          try {
            execute(connection, "SELECT pg_terminate_backend(pg_backend_pid())");
          } catch (SQLException e) {
            throw new IllegalStateException("cannot book");
          }
        };
    EffectLog.Effects wrapping =
        connection -> {
          throw new IllegalStateException(new SQLException("disk full", "53100"));
        };

    assertThatThrownBy(() -> member.apply(event(1), 0, hiding)).isInstanceOf(OutageException.class);
    assertThatThrownBy(() -> member.apply(event(1), 0, wrapping))
        .isInstanceOf(OutageException.class);
  }

  @Test
  void aTimeoutIsAnOutageOnlyIfTheDatabaseDoesNotRespond() {
    EffectLog.Effects interrupted =
        connection -> {
          Thread.currentThread().interrupt();
          execute(connection, "SELECT pg_terminate_backend(pg_backend_pid())");
        };
    EffectLog.Effects cutOff =
        connection -> {
          database.direct().setDatabaseName("missing");
          interrupted.apply(connection);
        };

    assertThatThrownBy(() -> member.apply(event(1), 0, interrupted))
        .isInstanceOf(SQLException.class);
    assertThatThrownBy(() -> member.apply(event(1), 0, cutOff)).isInstanceOf(OutageException.class);
  }

  @Test
  void anEventThatWasGivenUpIsAppliedOnlyAsACopy() throws Exception {
    assertThat(member.giveUp(event(1))).isTrue();
    assertThat(member.giveUp(event(1))).isTrue();
    assertThatThrownBy(() -> apply(member, 1)).isInstanceOf(PermanentException.class);

    for (String copy : List.of("other/1", "other/2")) {
      member.apply(new EventIdentity(event(1).id(), copy, 5), 0, connection -> book(connection, 5));
    }

    apply(member, 1);
    assertThat(database.ledger()).containsExactly(5);
  }

  /** The trap is https://github.com/akka/akka-projection/pull/1293. */
  @Test
  void prunedRowsNeitherRepeatAnEffectNorRejectAGoodEvent() throws Exception {
    apply(member, 10);
    apply(member, 20);
    member.apply(new EventIdentity(event(20).id(), "a later copy", 200), 0, connection -> {});

    member(TIMEOUT_MS).apply(event(300), 100, connection -> book(connection, 300));

    assertThat(database.column("SELECT published_ms FROM kaiku_positions"))
        .containsExactlyInAnyOrder("200", "300");
    assertThatThrownBy(() -> apply(member, 10)).hasMessageContaining("no longer knows");
    apply(member, 20);
    apply(member, 11);
    assertThat(database.ledger()).containsExactly(10, 20, 300, 11);
  }

  @Test
  void subscriptionsAreIndependent() throws Exception {
    apply(member, 1);
    apply(new EffectLog(database.pool(), "orders", "audit", TIMEOUT_MS, Counters.none()), 1);
    apply(new EffectLog(database.pool(), "it's", "ledger", TIMEOUT_MS, Counters.none()), 1);

    assertThat(database.ledger()).containsExactly(1, 1, 1);
  }

  @Test
  void membersCreateTheTablesAtTheSameTime() throws Exception {
    List<Future<Boolean>> members =
        IntStream.range(0, 6)
            .mapToObj(i -> applyInBackground(member(TIMEOUT_MS), connection -> book(connection, 1)))
            .toList();

    for (Future<Boolean> each : members) {
      each.get();
    }
    assertThat(database.ledger()).containsExactly(1);
  }

  @Test
  void aUserThatCannotCreateTablesWaitsForTheMigration() throws Exception {
    String schema = database.direct().getCurrentSchema();
    database.execute(
        "CREATE ROLE application LOGIN; GRANT USAGE ON SCHEMA " + schema + " TO application");
    var restricted = server.dataSource(schema);
    restricted.setUser("application");
    var log = new EffectLog(restricted, "orders", "ledger", TIMEOUT_MS, Counters.none());
    String script = "/io/kaiku/streams/jdbc/kaiku_positions.sql";
    assertThatThrownBy(() -> log.apply(event(1), 0, connection -> {}))
        .isInstanceOf(OutageException.class)
        .hasMessageContaining("run the script " + script);

    database.execute(Files.readString(Path.of("src/main/resources" + script)));
    database.execute(
        "GRANT SELECT, INSERT, UPDATE, DELETE ON kaiku_positions, kaiku_positions_pruned TO"
            + " application");

    log.apply(event(1), 0, connection -> {});
    assertThat(database.count("kaiku_positions")).isOne();
  }

  @Test
  void anotherLayoutIsRefused() throws Exception {
    apply(member, 1);
    database.execute(
        "ALTER TABLE kaiku_positions RENAME CONSTRAINT kaiku_positions_v1 TO kaiku_positions_v2");

    assertThatThrownBy(() -> apply(member(TIMEOUT_MS), 2))
        .isInstanceOf(OutageException.class)
        .hasMessageContaining("has the layout [kaiku_positions_v2]");
  }

  /** The database computes the key as the script documents it. */
  @Test
  void theKeysOfLayout1NeverChange() throws Exception {
    String author = "12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA";
    var stream = new StreamId("orders", PeerId.parse(author), Bytes.utf8("0123456789abcdef"));
    String position = EventIdentity.positionOf(stream, 7);

    member.giveUp(new EventIdentity("ä", position, 1));

    assertThat(position).isEqualTo(author + "/30313233343536373839616263646566/7");
    String hash = "encode(substr(sha256('orders\\000ledger\\000%s'), 1, 16), 'hex')::uuid";
    assertThat(
            database.count(
                "kaiku_positions WHERE event = "
                    + hash.replace("%s", "\\303\\244")
                    + " AND dead_letter = "
                    + hash.replace("%s", position)))
        .isOne();
  }
}
