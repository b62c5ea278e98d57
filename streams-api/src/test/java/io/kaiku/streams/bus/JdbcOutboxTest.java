package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigUtil;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.harness.Wait;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestDatabase;
import io.kaiku.streams.testing.Traces;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import javax.sql.DataSource;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs outboxes and their relays. {@code RelaySessionTest} covers the lock and the waiting. */
@Tag("system")
class JdbcOutboxTest extends JdbcFixture {
  private static final String ACTIVE_RELAY =
      "pid IN (SELECT pid FROM pg_locks WHERE locktype = 'advisory' AND objsubid = 1 AND granted)";

  private JdbcOutbox<Integer> outbox;

  @BeforeEach
  void openOutbox() throws SQLException {
    outbox = outboxOf(keeper);
  }

  JdbcOutbox<Integer> outboxOf(EventBus bus) throws SQLException {
    return JdbcOutbox.open(database.pool(), Orders.of(bus));
  }

  Connection begin() throws SQLException {
    Connection connection = database.direct().getConnection();
    connection.setAutoCommit(false);
    return connection;
  }

  private void commit(String key, int... numbers) throws SQLException {
    try (Connection connection = begin()) {
      for (int number : numbers) {
        outbox.add(connection, number, Meta.key(key));
      }
      connection.commit();
    }
  }

  void awaitRows(int count) {
    Wait.until(count + " rows are left", () -> database.count("kaiku_outbox") == count);
  }

  @Test
  void aTraceLeadsFromTheTransactionToTheHandler() throws Exception {
    var traces = new Traces();
    EventBus observed = buses.start("eu", "", traces.observer, keeper);
    outbox = outboxOf(observed);
    outbox.startRelay();
    var handled = new CompletableFuture<String>();
    consume(observed, (message, connection) -> handled.complete(Traces.currentSpanId()));

    commit("k", 1);

    assertThat(traces.pathTo(Wait.value(handled)))
        .containsExactly("publish orders", "process orders");
  }

  @Test
  @Tag("long")
  void anEventIsPublishedWithItsMetadataOnlyIfItsTransactionCommits() throws Exception {
    outbox.startRelay();
    String hostile = "'); DROP TABLE ledger; {\"ä\", \\ NULL}";
    Meta meta = Meta.key(hostile).subject("eu.placed").header("note", hostile).header("empty", "");
    String id;
    try (Connection connection = begin()) {
      outbox.add(connection, 1, meta);
      connection.rollback();
      id = outbox.add(connection, 2, meta.header(JdbcPositions.ID_HEADER, "passed on"));
      connection.commit();
    }

    awaitRows(0);

    List<Message<Integer>> stored = new ArrayList<>();
    Wait.value(Orders.of(keeper).replay(Start.beginning()).forEach(stored::add));
    assertThat(stored)
        .singleElement()
        .returns(2, Message::value)
        .returns(hostile, Message::key)
        .returns("eu.placed", Message::subject)
        .returns(
            meta.header(JdbcPositions.ID_HEADER, id)
                .header("content-type", "application/json")
                .headers(),
            Message::headers);
  }

  /** The trap is https://event-driven.io/en/ordering_in_postgres_outbox/. */
  @Test
  @Tag("long")
  void serialNumbersThatCommitOutOfOrderAreAllPublished() throws Exception {
    outbox.startRelay();
    try (Connection slow = begin()) {
      outbox.add(slow, 1, Meta.key("slow"));
      commit("fast", 2);
      awaitRows(0);
      slow.commit();
    }

    awaitRows(0);

    assertThat(Orders.replay(keeper)).containsExactly(2, 1);
  }

  @Test
  void aRelayThatFailsBeforeTheDeletionPublishesCopiesThatTakeEffectOnce() throws Exception {
    commit("one", 1, 2);
    try (Connection blocker = begin()) {
      TestDatabase.execute(blocker, "SELECT FROM kaiku_outbox FOR UPDATE");
      outbox.startRelay();
      Wait.until("it deletes", () -> database.sessions("wait_event_type = 'Lock'") == 1);
      killActiveRelay();
    }

    awaitRows(0);

    assertThat(Orders.replay(keeper)).isEqualTo(List.of(1, 2));
    consume(keeper, BOOK);
    awaitCaughtUp(keeper);
    assertThat(database.ledger()).containsExactly(1, 2);
  }

  @Test
  void theEventsOfAKeyShareARoundUpToOneThatIsRefused() throws Exception {
    commit("one", IntStream.rangeClosed(1, 100).toArray());
    database.execute("UPDATE kaiku_outbox SET subject = '*' WHERE payload = '90'");
    recordDeletions();

    outbox.startRelay();

    Wait.until("it is refused", () -> database.count("kaiku_outbox WHERE refusal <> ''") == 1);
    assertThat(Orders.replay(keeper)).isEqualTo(IntStream.range(1, 90).boxed().toList());
    assertThat(rowsOfRounds()).containsExactly("1", "88");
  }

  @Test
  void aRepeatedEventSharesNoRunWithANewOne() throws Exception {
    commit("one", 1, 2, 3);
    database.execute("CREATE TABLE copies AS SELECT * FROM kaiku_outbox");
    OutboxRelay first = outbox.startRelay();
    awaitRows(0);
    first.close();
    database.execute(
        "INSERT INTO kaiku_outbox (topic, key, subject, headers, payload)"
            + " SELECT topic, key, subject, headers, payload FROM copies ORDER BY id");
    commit("one", 4, 5, 6);
    recordDeletions();

    outbox.startRelay();

    awaitRows(0);
    assertThat(Orders.replay(keeper)).containsExactly(1, 2, 3, 4, 5, 6);
    assertThat(rowsOfRounds()).containsExactly("1", "1", "1", "1", "2");
  }

  void killActiveRelay() {
    database.execute(
        "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity"
            + " WHERE application_name = current_schema() AND "
            + ACTIVE_RELAY);
  }

  @Test
  @Tag("long")
  void replicasKeepTheOrderOfEachKeyWhileTheyReplaceEachOther() throws Exception {
    List<OutboxRelay> relays = new ArrayList<>();
    for (int replica = 0; replica < 3; replica++) {
      relays.add(outboxOf(buses.start("eu", "", keeper)).startRelay());
    }
    consume(keeper, BOOK);

    try (var writers = Executors.newVirtualThreadPerTaskExecutor()) {
      for (int round = 0; round < 3; round++) {
        List<Future<?>> written = new ArrayList<>();
        for (int key = 0; key < 4; key++) {
          int first = 1_000 * key + 25 * round;
          written.add(writers.submit(() -> commitEach(first, first + 24)));
        }
        int before = 100 * round;
        Wait.until("a relay is at work", () -> database.count("ledger") > before);
        if (round == 1) {
          relays.getFirst().close();
        }
        killActiveRelay();
        for (Future<?> writer : written) {
          writer.get();
        }
      }
    }

    awaitRows(0);
    awaitCaughtUp(keeper);
    List<Integer> ledger = database.ledger();
    for (int key = 0; key < 4; key++) {
      int first = 1_000 * key;
      assertThat(ledger)
          .filteredOn(entry -> entry >= first && entry < first + 1_000)
          .isEqualTo(Orders.numbers(first, first + 74));
    }
  }

  private boolean commitEach(int first, int last) throws SQLException {
    try (Connection connection = begin()) {
      for (int number = first; number <= last; number++) {
        outbox.add(connection, number, Meta.key("k" + number / 1_000));
        connection.commit();
      }
    }
    return true;
  }

  /** The keeper stores its events in PostgreSQL, where a lock delays it beyond the timeout. */
  @Test
  @Tag("long")
  void anEventWithAnUnknownOutcomeIsPublishedAgainAndTakesEffectOnce() throws Exception {
    try (var store = new TestDatabase(server);
        Connection blocker = store.direct().getConnection()) {
      store.direct().setSocketTimeout(600);
      String url = ConfigUtil.quoteString(store.direct().getUrl());
      EventBus slow =
          buses.start("eu", keptIn("slow") + "durable.jdbc { user = kaiku, url = " + url + " }");
      outbox = outboxOf(slow);
      outbox.startRelay();
      commit("one", 1);
      awaitRows(0);
      TestDatabase.execute(blocker, "BEGIN; LOCK kaiku_batches IN SHARE MODE");
      commit("one", 2, 3);
      Wait.until("the keeper waits", () -> store.sessions("wait_event_type = 'Lock'") == 1);
      Wait.until("the relay has failed", () -> database.sessions(ACTIVE_RELAY) == 0);

      TestDatabase.execute(blocker, "ROLLBACK");

      awaitRows(0);
      assertThat(Orders.replay(slow)).isEqualTo(List.of(1, 2, 3));
      consume(slow, BOOK);
      awaitCaughtUp(slow);
      assertThat(database.ledger()).containsExactly(1, 2, 3);
    }
  }

  @Test
  @Tag("long")
  void anEventThatCannotBePublishedHoldsBackOnlyItsKey() throws Exception {
    commit("bad", 1, 2);
    commit("", 3, 4);
    commit("good", 5);
    database.execute(
        "UPDATE kaiku_outbox SET payload = repeat('1', 2000000)::bytea WHERE payload = '1';"
            + " UPDATE kaiku_outbox SET subject = '*' WHERE payload = '3'");
    OutboxRelay relay = outbox.startRelay();
    awaitRows(3);
    commit("bad", 6);
    commit("good", 7);
    awaitRows(4);
    assertThat(Orders.replay(keeper)).containsExactly(4, 5, 7);
    assertThat(
            database
                .column("SELECT refusal FROM kaiku_outbox WHERE length(payload) > 1")
                .getFirst())
        .contains("split it");

    database.execute("DELETE FROM kaiku_outbox WHERE length(payload) > 1");
    awaitRows(1);
    relay.close();
    database.execute("UPDATE kaiku_outbox SET subject = ''");
    outbox.startRelay();

    awaitRows(0);
    assertThat(Orders.replay(keeper)).containsExactly(4, 5, 7, 2, 6, 3);
  }

  @Test
  @Tag("long")
  void aCommittedEventSurvivesACrashOfAServerThatCommitsAsynchronously() throws Exception {
    commit("one", 1);
    server.killAndRestart();
    outbox.startRelay();
    awaitRows(0);

    server.killAndRestart();
    commit("one", 2);

    awaitRows(0);
    consume(keeper, BOOK);
    awaitCaughtUp(keeper);
    assertThat(database.ledger()).containsExactly(1, 2);
  }

  @Test
  @Tag("long")
  void relaysShareAConnectionButStopAndWaitSeparately() throws Exception {
    DataSource pool = database.pool();
    var unkept = JdbcOutbox.open(pool, keeper.topic("unkept", Codec.utf8()).durable());
    outbox = JdbcOutbox.open(pool, Orders.of(keeper));
    try (Connection connection = begin()) {
      unkept.add(connection, "waits", Meta.none());
      connection.commit();
    }
    unkept.startRelay();
    OutboxRelay first = outbox.startRelay();
    OutboxRelay second = outbox.startRelay();
    commit("one", 1);
    awaitRows(1);
    assertThat(database.sessions(ACTIVE_RELAY)).isOne();

    first.close();
    commit("one", 2);
    awaitRows(1);
    second.close();
    outboxOf(buses.start("eu", "", keeper)).startRelay();
    commit("one", 3);

    awaitRows(1);
    assertThat(Orders.replay(keeper)).containsExactly(1, 2, 3);
  }

  @Test
  @Tag("long")
  void aRelayStopsWithItsPeer() throws Exception {
    outbox.startRelay();
    Wait.until("the relay is active", () -> database.sessions(ACTIVE_RELAY) == 1);

    Wait.value(keeper.stop());

    Wait.until("it has released the lock", () -> database.sessions(ACTIVE_RELAY) == 0);
  }

  @Test
  @Tag("long")
  void badInputIsRefusedBeforeItReachesTheTransaction() throws Exception {
    var texts = JdbcOutbox.open(database.pool(), keeper.topic("texts", Codec.utf8()).durable());
    try (Connection connection = begin()) {
      assertThatThrownBy(() -> texts.add(connection, "x".repeat(2 << 20), Meta.none()))
          .isInstanceOf(KaikuException.PublishRefused.class);
      assertThatThrownBy(() -> texts.add(connection, "x", Meta.none().header("note", "\0")))
          .hasMessageContaining("U+0000");
      texts.add(connection, "x", Meta.none());
      connection.setAutoCommit(true);
      assertThatThrownBy(() -> texts.add(connection, "x", Meta.none()))
          .hasMessageContaining("outside a transaction");
    }
    assertThat(database.count("kaiku_outbox")).isOne();
  }

  @Test
  @Tag("long")
  void anotherReplicaRepeatsNothingThatARelayHasPublishedBeforeItsCrash() throws Exception {
    EventBus crashing = buses.start("eu", "streams.shutdown-timeout = 50ms", keeper);
    JdbcOutbox<Integer> first = outboxOf(crashing);
    try (Connection connection = begin()) {
      for (int number : Orders.numbers(0, 29)) {
        Meta meta = Meta.key("k" + number % 10).eventId("cause");
        first.add(connection, number, meta.header(TopicSpec.REPUBLISHED_HEADER, "true"));
      }
      connection.commit();
      TestDatabase.execute(connection, "SELECT FROM kaiku_outbox FOR UPDATE");
      first.startRelay();
      Wait.until("it deletes", () -> database.sessions("wait_event_type = 'Lock'") == 1);
      outboxOf(buses.start("eu", "", keeper)).startRelay();
      crashing.close();
      killActiveRelay();
    }
    awaitRows(0);

    assertThat(Orders.replay(keeper)).isEqualTo(Orders.numbers(0, 29));
    assertThat(Wait.value(Orders.of(keeper).status()).lastOffset()).isEqualTo(40);
  }
}
