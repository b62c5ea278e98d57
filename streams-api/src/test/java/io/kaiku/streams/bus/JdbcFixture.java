package io.kaiku.streams.bus;

import io.kaiku.durable.postgres.PostgresServer;
import io.kaiku.harness.Wait;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.testing.TestDatabase;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** A real PostgreSQL server, and for each test a schema and a lone keeper. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class JdbcFixture {
  static final JdbcHandler<Integer> BOOK =
      (message, connection) -> TestDatabase.book(connection, message.value());

  PostgresServer server;
  TestBuses buses;

  @TempDir Path directory;
  TestDatabase database;
  EventBus keeper;

  @BeforeAll
  void startServer(@TempDir Path data) throws Exception {
    server = new PostgresServer(data);
    buses = new TestBuses();
  }

  @AfterAll
  void stopServer() throws Exception {
    buses.close();
    server.stop();
  }

  @BeforeEach
  void startKeeper() {
    database = new TestDatabase(server);
    keeper = keeperIn("keeper");
  }

  @AfterEach
  void stopBuses() throws SQLException {
    buses.stopAll();
    database.close();
  }

  EventBus keeperIn(String name) {
    return buses.start("eu", keptIn(name));
  }

  String keptIn(String name) {
    return Orders.keptIn(directory.resolve(name));
  }

  void recordDeletions() {
    database.execute(
        "CREATE TABLE deletions (id bigint, at timestamptz);"
            + " CREATE RULE counted AS ON DELETE TO kaiku_outbox"
            + " DO ALSO INSERT INTO deletions VALUES (OLD.id, now())");
  }

  /** Returns how many rows the outbox has deleted in each round since {@link #recordDeletions}. */
  List<String> rowsOfRounds() {
    return database.column("SELECT count(*) FROM deletions GROUP BY at ORDER BY min(id)");
  }

  /** Starts a consumer that gives up an event after one failure. */
  DurableConsumer consume(EventBus bus, JdbcHandler<Integer> handler) {
    return Orders.of(bus)
        .consumer("ledger")
        .retry(1, Duration.ZERO)
        .start(JdbcPositions.in(database.pool()), handler);
  }

  /** Waits until the position of the only subscription has passed all events. */
  static void awaitCaughtUp(EventBus bus) {
    Wait.until(
        "the subscription has caught up",
        () ->
            Wait.value(Orders.of(bus).status()).subscriptions().stream()
                .anyMatch(subscription -> subscription.lag() == 0));
  }

  static List<DeadLetter> deadLetters(EventBus bus) {
    return Orders.valuesOf(Orders.of(bus).deadLetters().replay(Start.beginning()));
  }
}
