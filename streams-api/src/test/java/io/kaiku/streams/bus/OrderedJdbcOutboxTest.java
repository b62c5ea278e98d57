package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.harness.Wait;
import io.kaiku.streams.testing.TestDatabase;
import java.sql.Connection;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs outboxes on an ordered topic, whose keeper removes the copies that relays make. */
class OrderedJdbcOutboxTest extends JdbcOutboxTest {
  @Override
  boolean isOrdered() {
    return true;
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
