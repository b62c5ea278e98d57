package io.kaiku.streams.bus;

import static io.kaiku.streams.testing.TestDatabase.book;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestDatabase;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Runs consumers with exactly-once effects. {@code EffectLogTest} covers the transactions. */
@Tag("system")
class JdbcPositionsTest extends JdbcFixture {

  /** Stops the keeper, and copies it with its key and its store. */
  private void backUp(String name) throws IOException {
    Wait.value(keeper.stop());
    Path from = directory.resolve("keeper");
    try (Stream<Path> files = Files.walk(from)) {
      for (Path file : files.toList()) {
        Files.copy(file, directory.resolve(name).resolve(from.relativize(file)));
      }
    }
    keeper = keeperIn("keeper");
  }

  void publishWithOneKey(int... numbers) {
    for (int number : numbers) {
      Wait.value(Orders.of(keeper).publish(number, Meta.key("one")));
    }
  }

  @Test
  @Tag("long")
  @ResourceLock(CapturedLog.LOCK)
  void anIdThatIsPassedOnToAnotherEventIsReported() {
    keeper = buses.start("eu", keptIn("forgetful") + "durable.topic.deduplication-window = 0");
    Meta meta = Meta.key("one").header(JdbcPositions.ID_HEADER, "reused");
    Wait.value(Orders.of(keeper).publish(1, meta));
    Wait.value(Orders.of(keeper).publish(2, meta));

    try (var log = new CapturedLog()) {
      consume(keeper, BOOK);
      log.awaitLine("ledger", "another payload", JdbcPositions.ID_HEADER);
    }
    assertThat(database.ledger()).containsExactly(1);
  }

  @Test
  @Tag("long")
  void twoLiveOwnersOfEveryKeyApplyEachEventOnceAndInOrder() throws IOException {
    Orders.publish(keeper, 1, 300);
    backUp("clone");
    List<EventBus> owners = List.of(keeper, keeperIn("clone"));

    for (EventBus owner : owners) {
      Orders.of(owner)
          .consumer("ledger")
          .concurrency(4)
          .start(JdbcPositions.in(database.pool()), BOOK);
    }

    owners.forEach(JdbcFixture::awaitCaughtUp);
    assertThat(database.ledger()).containsExactlyInAnyOrderElementsOf(Orders.numbers(1, 300));
    for (int key = 0; key < 10; key++) {
      assertThat(
              database.column(
                  "SELECT entry FROM ledger WHERE entry % 10 = " + key + " ORDER BY turn"))
          .map(Integer::valueOf)
          .isSorted();
    }
  }

  /** To the keeper, this is also a crash between the database's commit and its own. */
  @Test
  void aRestoredKeeperRepeatsNoEffect() throws IOException {
    Orders.publish(keeper, 1, 20);
    Wait.value(Orders.of(keeper).createSubscription("ledger", Start.beginning()));
    backUp("backup");
    consume(keeper, BOOK);
    awaitCaughtUp(keeper);
    Wait.value(keeper.stop());

    keeper = keeperIn("backup");
    Orders.publish(keeper, 21, 30);
    consume(keeper, BOOK);

    awaitCaughtUp(keeper);
    assertThat(database.ledger()).isEqualTo(Orders.numbers(1, 30));
  }

  @Test
  @Tag("long")
  void aResetAppliesExactlyTheEventsThatTheDatabaseLacks() {
    publishWithOneKey(1, 2);
    Wait.value(Orders.of(keeper).createSubscription("ledger", Start.now()));
    consume(keeper, BOOK);
    publishWithOneKey(3);
    awaitCaughtUp(keeper);
    database.execute("CREATE TABLE backup AS TABLE kaiku_positions");
    publishWithOneKey(4);
    awaitCaughtUp(keeper);
    database.execute(
        "DELETE FROM kaiku_positions; INSERT INTO kaiku_positions TABLE backup;"
            + " DELETE FROM ledger WHERE entry = 4");
    publishWithOneKey(5);
    awaitCaughtUp(keeper);

    Wait.value(Orders.of(keeper).resetSubscription("ledger", Start.beginning()));

    awaitCaughtUp(keeper);
    assertThat(database.ledger()).containsExactly(3, 5, 1, 2, 4);
  }

  @Test
  @Tag("long")
  void aDeadLetterIsNotAppliedByARedeliveryButOnceWhenItIsPublishedAgain() throws IOException {
    var id = Meta.key("one").header(JdbcPositions.ID_HEADER, "first");
    Wait.value(Orders.of(keeper).publish(1, id));
    publishWithOneKey(2);
    backUp("backup");
    consume(
        keeper,
        (message, connection) -> {
          book(connection, message.value());
          assertThat(message.value()).isEven();
        });
    awaitCaughtUp(keeper);
    Wait.value(keeper.stop());

    keeper = keeperIn("backup");
    consume(keeper, BOOK);
    awaitCaughtUp(keeper);

    assertThat(database.ledger()).containsExactly(2);
    List<DeadLetter> letters = deadLetters(keeper);
    assertThat(letters)
        .map(DeadLetter::reason)
        .containsExactly("an earlier delivery has been given up");
    for (int copy = 0; copy < 2; copy++) {
      Wait.value(Orders.of(keeper).publish(1, letters.getFirst().meta()));
    }
    awaitCaughtUp(keeper);
    assertThat(database.ledger()).containsExactly(2, 1);
  }

  @Test
  @Tag("long")
  void aRetriedDeadLetterIsAppliedOnce() {
    publishWithOneKey(1, 2);
    var isFixed = new AtomicBoolean();
    consume(
        keeper,
        (message, connection) -> {
          book(connection, message.value());
          assertThat(message.value() == 2 || isFixed.get()).isTrue();
        });
    awaitCaughtUp(keeper);
    List<Message<DeadLetter>> letters = new ArrayList<>();
    Wait.value(Orders.of(keeper).deadLetters().replay(Start.beginning()).forEach(letters::add));

    isFixed.set(true);
    Wait.value(Orders.of(keeper).retryDeadLetters(letters));
    Wait.until("it is applied", () -> database.ledger().contains(1));
    Wait.value(Orders.of(keeper).resetSubscription("ledger", Start.beginning()));

    awaitCaughtUp(keeper);
    assertThat(database.ledger()).containsExactly(2, 1);
  }

  @Test
  @Tag("long")
  void aDeadLetterThatIsPublishedAgainIsDroppedByTheSubscriptionsThatHaveAppliedIt() {
    publishWithOneKey(1);
    Orders.of(keeper)
        .consumer("audit")
        .retry(1, Duration.ZERO)
        .start(message -> assertThat(message.value()).isEven());
    awaitCaughtUp(keeper);
    Wait.value(Orders.of(keeper).deleteSubscription("audit"));
    consume(keeper, BOOK);

    Wait.value(Orders.of(keeper).publish(1, deadLetters(keeper).getFirst().meta()));
    publishWithOneKey(2);

    Wait.until("the last event is applied", () -> database.ledger().contains(2));
    assertThat(database.ledger()).containsExactly(1, 2);
  }

  @Test
  @Tag("long")
  void anAppliedEventDoesNotBecomeADeadLetterOfAConsumerThatCannotDecodeIt() throws IOException {
    publishWithOneKey(1);
    backUp("backup");
    consume(keeper, BOOK);
    awaitCaughtUp(keeper);
    EventBus restored = keeperIn("backup");

    restored
        .topic("orders", Codec.json(int[].class))
        .durable()
        .consumer("ledger")
        .retry(5, Duration.ZERO)
        .start(JdbcPositions.in(database.pool()), (message, connection) -> book(connection, -1));

    awaitCaughtUp(restored);
    assertThat(deadLetters(restored)).isEmpty();
    assertThat(database.ledger()).containsExactly(1);
  }

  @Test
  @Tag("long")
  void aCommitWithAnUnknownResultIsNeitherRepeatedNorGivenUp() {
    var hides = new AtomicBoolean();
    database.afterCommit =
        connection -> {
          if (hides.getAndSet(false)) {
            connection.close();
            throw new SQLException("the response is lost", "08006");
          }
        };
    publishWithOneKey(1, 2);

    consume(
        keeper,
        (message, connection) -> {
          book(connection, message.value());
          hides.set(true);
        });

    awaitCaughtUp(keeper);
    assertThat(database.ledger()).containsExactly(1, 2);
    assertThat(deadLetters(keeper)).isEmpty();
  }

  /** The server commits asynchronously by default, so the crash would also undo the first event. */
  @Test
  @Tag("long")
  void aCrashOfTheDatabaseLosesNoEffectAndUsesNoAttempt() throws Exception {
    database.execute("CHECKPOINT");
    var inHandler = new CompletableFuture<Boolean>();
    var killed = new CompletableFuture<Boolean>();
    var connections = new AtomicInteger();
    List<Integer> attempts = new CopyOnWriteArrayList<>();
    database.beforeBorrow = connections::incrementAndGet;
    publishWithOneKey(1, 2, 3);
    Orders.of(keeper)
        .consumer("ledger")
        .retry(1, Duration.ZERO)
        .giveUpOn(failure -> true)
        .start(
            JdbcPositions.in(database.pool()),
            (message, connection) -> {
              attempts.add(message.attempt());
              if (message.value() == 2 && inHandler.complete(true)) {
                killed.join();
              }
              book(connection, message.value());
            });
    Wait.value(inHandler);

    server.kill();
    try {
      connections.set(0);
      killed.complete(true);
      Wait.until("it has failed to connect several times", () -> connections.get() > 3);
    } finally {
      server.restart();
    }

    awaitCaughtUp(keeper);
    assertThat(database.ledger()).containsExactly(1, 2, 3);
    assertThat(attempts).containsExactly(1, 1, 1, 1);
    assertThat(deadLetters(keeper)).isEmpty();
  }

  @Test
  @Tag("long")
  void aHandlerThatHangsInTheDatabaseEndsAsADeadLetter() {
    publishWithOneKey(1);

    Orders.of(keeper)
        .consumer("ledger")
        .retry(2, Duration.ZERO)
        .timeout(Duration.ofMillis(500))
        .start(
            JdbcPositions.in(database.pool()),
            (message, connection) -> {
              book(connection, message.value());
              TestDatabase.execute(connection, "SELECT pg_sleep(3600)");
            });

    awaitCaughtUp(keeper);
    assertThat(deadLetters(keeper))
        .map(DeadLetter::reason)
        .containsExactly("the handler took more than 500 ms");
    assertThat(database.ledger()).isEmpty();
  }

  @Test
  @Tag("long")
  void rowsAreKeptForTwiceTheRetention() {
    publishWithOneKey(1);
    DurableConsumer first = consume(keeper, BOOK);
    awaitCaughtUp(keeper);
    first.close();
    database.execute(
        """
        INSERT INTO kaiku_positions
        SELECT gen_random_uuid(), topic, subscription, published_ms - days * 86400000::bigint
        FROM kaiku_positions, unnest(ARRAY[8, 13, 15, 100]) AS days\
        """);

    consume(keeper, BOOK);
    publishWithOneKey(2);

    awaitCaughtUp(keeper);
    assertThat(database.count("kaiku_positions")).isEqualTo(4);
  }

  @Test
  @Tag("long")
  void rowsHaveTheTimestampsByWhichTheKeeperExpiresTheirEvents() {
    Stored stored = Wait.value(Orders.of(keeper).publish(1));
    consume(keeper, BOOK);
    awaitCaughtUp(keeper);

    Instant atKeeper =
        Wait.value(Orders.of(keeper).status()).keepers().getFirst().oldest().orElseThrow();
    assertThat(stored.publishedAt()).isEqualTo(atKeeper);
    assertThat(database.column("SELECT published_ms FROM kaiku_positions"))
        .containsExactly(Long.toString(atKeeper.toEpochMilli()));
  }
}
