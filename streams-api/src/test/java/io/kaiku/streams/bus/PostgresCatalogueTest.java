package io.kaiku.streams.bus;

import static io.kaiku.streams.bus.Catalogues.catalogueOf;
import static io.kaiku.streams.bus.Catalogues.declare;
import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigUtil;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.id.PeerId;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;

/** A lone keeper with a catalogue in PostgreSQL, and without a disk. */
@Tag("long")
@ResourceLock(CapturedLog.LOCK)
class PostgresCatalogueTest extends JdbcFixture {
  @Override
  EventBus keeperIn(String name) {
    return buses.start(
        "eu",
        "durable { catalogue.enabled = on, jdbc.user = kaiku, jdbc.url = "
            + ConfigUtil.quoteString(database.direct().getUrl())
            + " }");
  }

  @Test
  void aTopicOutlastsRestartsOfTheServerAndOfTheKeeper() throws Exception {
    Wait.value(declare(keeper, "orders"));
    Orders.publish(keeper, 1, 10);
    server.kill();
    try {
      var unused = Orders.of(keeper).publish(StoreRecoveryTest.PROBE);
      StoreRecoveryTest.awaitFailure(keeper, "cannot connect");
    } finally {
      server.restart();
    }
    StoreRecoveryTest.awaitRecovery(keeper, keeper);
    Orders.publish(keeper, 11, 20);
    Wait.value(keeper.stop());

    EventBus shop = buses.start("eu", "", keeperIn("successor"));
    Orders.publish(shop, 21, 30);

    assertThat(StoreRecoveryTest.withoutProbes(Orders.replay(shop)))
        .isEqualTo(Orders.numbers(1, 30));
  }

  @Test
  void aCleanedTableOutlastsItsKeeper() {
    Wait.value(keeper.catalogue().declare(TopicDefinition.table("prices")));
    Version cold = Wait.value(Prices.of(keeper).put("cold", 1));
    Prices.overwriteUntilCleaned(keeper);
    Wait.value(keeper.stop());

    Table<Integer> prices = Prices.of(buses.start("eu", "", keeperIn("successor")));

    assertThat(Wait.value(prices.view()).asMap()).containsOnlyKeys("cold", "hot");
    assertThat(Wait.value(prices.replace("cold", cold, 2))).isPresent();
  }

  @Test
  void anOutdatedDatabaseIsReported() {
    Wait.value(declare(keeper, "orders"));
    Orders.publish(keeper, 1, 10);
    database.execute("ALTER TABLE kaiku_store RENAME TO hidden");
    database.execute("SELECT pg_terminate_backend(pid) FROM pg_locks WHERE locktype = 'advisory'");
    StoreRecoveryTest.awaitFailure(keeper, "is missing");

    try (var log = new CapturedLog()) {
      database.execute(
          "TRUNCATE kaiku_batches, kaiku_streams; ALTER TABLE hidden RENAME TO kaiku_store");

      log.awaitLine("lacks acknowledged events", "orders");
    }
    Wait.until("the store is open", () -> keeper.storeFailure().isEmpty());
  }

  @Test
  void aGroupNeedsADataDirectory() {
    PeerId self = keeper.peer().id();

    assertThat(
            Orders.failureOf(
                catalogueOf(keeper).found(self, GroupPlan.of(self, "eu"), progress -> {})))
        .hasMessageContaining("give it a data directory");
  }
}
