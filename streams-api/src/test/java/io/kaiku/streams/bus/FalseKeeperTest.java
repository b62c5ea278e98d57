package io.kaiku.streams.bus;

import static io.kaiku.streams.bus.Catalogues.catalogueOf;
import static io.kaiku.streams.bus.Catalogues.declare;
import static io.kaiku.streams.bus.Catalogues.keeperIn;
import static io.kaiku.streams.testing.TestServices.apply;
import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigUtil;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.streams.codec.Codec;
import io.kaiku.uplink.actor.Destinations;
import java.io.IOException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Starts a service as the keeper of a topic to which it has no right. */
@ResourceLock(CapturedLog.LOCK)
class FalseKeeperTest extends PolicyFixture {
  private static final String POLICY =
      """
      admin   may manage, publish, subscribe, call *
      keeper  may keep, call *
      reports may serve marker
      reports may keep logs
      """;

  FalseKeeperTest() {
    super(POLICY);
  }

  @Test
  void itReportsTheMissingRightAndTheTopicStaysLive() throws Exception {
    try (var log = new CapturedLog()) {
      startReports("", admin);

      assertThat(admin.isDurable("orders")).isFalse();
      log.awaitLine("other peers ignore", "the policy lacks 'reports may keep orders'");
    }
  }

  @Test
  void aManagerCreatesTheTopicAfterItHasStopped() throws Exception {
    EventBus keeper = network.start("keeper", keeperIn(directory.resolve("store")), admin);
    startReports("", keeper).close();

    assertThat(Wait.value(declare(keeper, "orders"))).isPresent();
  }

  @Test
  void theTopicIsNotListedFromItsCatalogue() throws Exception {
    startReports("durable.catalogue.enabled = on", admin);
    Wait.value(declare(admin, "logs"));

    assertThat(Wait.value(catalogueOf(admin).list()))
        .extracting(TopicEntry::name)
        .containsExactly("logs");
    assertThat(admin.isDurable("orders")).isFalse();
  }

  @Test
  void aRelayTreatsTheTopicAsLiveAlsoAfterItsRestart() throws Exception {
    String settings =
        "uplink.serve.enabled = on, node.data-folder = "
            + ConfigUtil.quoteString(directory.resolve("relay").toString());
    EventBus relay = network.start("admin", settings, admin);
    EventBus reports = startReports("", relay);
    assertThat(routeAt(relay)).isEqualTo(Destinations.Way.PLAIN);
    relay.close();
    reports.close();

    EventBus restarted = network.start("admin", settings);
    assertThat(routeAt(restarted)).isEqualTo(Destinations.Way.PLAIN);
    apply(restarted, POLICY + "reports may keep orders");
    Wait.until(
        "the uplink server declines", () -> routeAt(restarted) instanceof Destinations.Declined);
    apply(restarted, POLICY);
    assertThat(routeAt(restarted)).isEqualTo(Destinations.Way.PLAIN);
  }

  private static Destinations.Route routeAt(EventBus relay) {
    return relay.peer().runtime().protocols().destinations().routeOf("orders", false);
  }

  /** Returns once a neighbour has the announcement, which is in one offer with the marker. */
  private EventBus startReports(String settings, EventBus neighbour) throws IOException {
    EventBus reports =
        network.start("reports", Orders.keptIn(directory.resolve("data")) + settings, neighbour);
    var unused = reports.requests("marker", Codec.utf8(), Codec.utf8()).respond(request -> "");
    Wait.value(neighbour.requests("marker", Codec.utf8(), Codec.utf8()).ready(1, Wait.TIMEOUT));
    return reports;
  }
}
