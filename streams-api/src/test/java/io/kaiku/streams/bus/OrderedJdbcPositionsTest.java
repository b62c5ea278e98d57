package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.streams.internal.spi.PeerAccess;
import java.time.Instant;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs consumers with exactly-once effects on ordered and converted topics. */
class OrderedJdbcPositionsTest extends JdbcPositionsTest {
  @Override
  boolean isOrdered() {
    return true;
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

  @Test
  @Tag("long")
  void rowsAndDeadLettersStayValidAcrossAConversion() {
    keeper =
        buses.start(
            "eu",
            Orders.BY_PUBLISHER
                + Orders.keptIn(directory.resolve("old"))
                + "durable.catalogue.enabled = on");
    DurableTopic<Integer> orders = Orders.of(keeper);
    var isFixed = new AtomicBoolean();
    consume(
        keeper,
        (message, connection) -> {
          BOOK.on(message, connection);
          assertThat(message.value() != 2 || isFixed.get()).isTrue();
        });
    publishWithOneKey(1, 2);
    Wait.value(orders.publish(3, Meta.key("one").eventId("third")));
    awaitCaughtUp(keeper);

    Wait.value(
        PeerAccess.durableOf(keeper.peer()).catalogue().convert("orders", false, progress -> {}));
    Wait.value(orders.publish(3, Meta.key("one").eventId("third")));
    publishWithOneKey(4);
    awaitCaughtUp(keeper);
    isFixed.set(true);
    Wait.value(orders.retryDeadLetters(Orders.messagesOf(orders.deadLetters())));
    Wait.until("the dead letter is applied", () -> database.ledger().contains(2));
    Wait.value(orders.resetSubscription("ledger", Start.beginning()));
    publishWithOneKey(5);
    awaitCaughtUp(keeper);

    assertThat(database.ledger()).containsExactly(1, 3, 4, 2, 5);
    assertThat(Orders.messagesOf(orders))
        .map(Message::offset)
        .containsExactly(0L, 0L, 0L, 1L, 2L, 3L);
  }
}
