package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.streams.internal.spi.KeeperGroups;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The outbox and the positions on a replicated topic. */
@Tag("system")
class TopicSitesJdbcTest extends JdbcFixture {
  @Override
  String keptIn(String name) {
    return Catalogues.keeperIn(directory.resolve(name));
  }

  @Test
  void twoSitesThatShareADatabaseApplyEachEventOnce() throws SQLException {
    EventBus us = buses.start("us", keptIn("us"), keeper);
    Wait.until("both keepers are known", () -> new KeeperGroups(us.peer()).status("").size() == 2);
    Wait.value(us.catalogue().declare(TopicDefinition.of("orders").withSites("eu", "us")));
    List<EventBus> sites = List.of(keeper, us);
    for (EventBus site : sites) {
      Wait.value(
          Orders.of(site)
              .consumer("ledger")
              .origins(Origins.allSites())
              .start(JdbcPositions.in(database.pool()), BOOK)
              .ready());
    }

    JdbcOutbox<Integer> outbox = JdbcOutbox.open(database.pool(), Orders.of(us));
    try (Connection connection = database.direct().getConnection()) {
      connection.setAutoCommit(false);
      outbox.add(connection, 21, Meta.none());
      connection.commit();
    }
    outbox.startRelay();
    Orders.publish(keeper, 1, 10);
    Orders.publish(us, 11, 20);

    for (EventBus site : sites) {
      Wait.until("the site has all", () -> Wait.value(Orders.of(site).status()).lastOffset() == 21);
      awaitCaughtUp(site);
    }
    assertThat(database.ledger()).containsExactlyInAnyOrderElementsOf(Orders.numbers(1, 21));
  }
}
