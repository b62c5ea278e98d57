package io.kaiku.streams.bus;

import static io.kaiku.streams.bus.StoreRecoveryTest.awaitFailure;
import static io.kaiku.streams.bus.StoreRecoveryTest.withoutProbes;
import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigUtil;
import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;

/** A lone keeper recovers from faults of its database. */
@Tag("system")
@ResourceLock(CapturedLog.LOCK)
class PostgresRecoveryTest extends JdbcFixture {
  @Override
  EventBus keeperIn(String name) {
    return buses.start(
        "eu",
        "durable { keep = [orders], jdbc.user = kaiku, jdbc.url = "
            + ConfigUtil.quoteString(database.direct().getUrl())
            + " }");
  }

  @Test
  void publishersAndConsumersContinueAfterARestartOfTheServer() throws Exception {
    EventBus shop = buses.start("eu", "", keeper);
    List<Integer> handled = new CopyOnWriteArrayList<>();
    var unused = Orders.of(shop).consumer("billing").start(event -> handled.add(event.value()));
    Orders.publish(shop, 1, 10);
    awaitCaughtUp(shop);

    server.kill();
    var unusedProbe = Orders.of(shop).publish(StoreRecoveryTest.PROBE);
    try {
      awaitFailure(keeper, "cannot connect");
    } finally {
      server.restart();
    }

    StoreRecoveryTest.awaitRecovery(keeper, shop);
    Orders.publish(shop, 11, 20);
    Wait.until("all events are handled", () -> withoutProbes(handled).size() >= 20);
    assertThat(withoutProbes(handled)).containsExactlyInAnyOrderElementsOf(Orders.numbers(1, 20));
    assertThat(withoutProbes(Orders.replay(shop))).isEqualTo(Orders.numbers(1, 20));
  }

  @Test
  void anEmptyDatabaseIsRefusedAndAnOutdatedOneIsReported() {
    Orders.publish(keeper, 1, 10);

    database.execute("ALTER TABLE kaiku_store RENAME TO hidden");
    database.execute("SELECT pg_terminate_backend(pid) FROM pg_locks WHERE locktype = 'advisory'");
    awaitFailure(keeper, "is missing");

    try (var log = new CapturedLog()) {
      database.execute(
          "TRUNCATE kaiku_batches, kaiku_streams; ALTER TABLE hidden RENAME TO kaiku_store");

      log.awaitLine("lacks acknowledged events", "orders");
    }
    Wait.until("the store is open", () -> keeper.storeFailure().isEmpty());
  }
}
