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

  private EventBus addSite() {
    EventBus us = buses.start("us", keptIn("us"), keeper);
    Wait.until("both keepers are known", () -> new KeeperGroups(us.peer()).status("").size() == 2);
    Wait.value(us.catalogue().declare(TopicDefinition.of("orders").withSites("eu", "us")));
    return us;
  }

  @Test
  void anotherSiteCouldRepeatOnlyOneEventOfAKey() throws SQLException {
    JdbcOutbox<Integer> outbox = JdbcOutbox.open(database.pool(), Orders.of(addSite()));
    try (Connection connection = database.direct().getConnection()) {
      connection.setAutoCommit(false);
      for (int number = 1; number <= 4; number++) {
        outbox.add(connection, number, Meta.key("one"));
      }
      connection.commit();
    }
    recordDeletions();

    outbox.startRelay();

    Wait.until("no row is left", () -> database.count("kaiku_outbox") == 0);
    assertThat(rowsOfRounds()).containsExactly("1", "1", "1", "1");
  }

  @Test
  void twoSitesThatShareADatabaseApplyEachEventOnce() throws SQLException {
    EventBus us = addSite();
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
