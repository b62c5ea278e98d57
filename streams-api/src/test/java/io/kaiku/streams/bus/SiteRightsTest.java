package io.kaiku.streams.bus;

import static io.kaiku.streams.bus.Catalogues.keeperIn;
import static io.kaiku.streams.testing.TestServices.apply;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.KeeperGroups;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.testing.TestServices;
import java.nio.file.Path;
import java.util.function.DoublePredicate;
import kamon.Kamon;
import kamon.metric.Gauge;
import kamon.metric.MeasurementUnit;
import kamon.tag.TagSet;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The keeper of one site of a replicated topic loses the right to it. */
@Tag("system")
class SiteRightsTest {
  private static final String REDUCED =
      """
      admin     may manage, publish, subscribe *
      keeper-eu may keep orders
      keeper-us may subscribe, publish orders
      """;
  private static final String POLICY = REDUCED + "keeper-us may keep orders";

  @Test
  void aKeeperImportsOnlyWithTheRightAndTheGaugesShowWhatItLacks(@TempDir Path directory)
      throws Exception {
    try (var buses = new TestBuses()) {
      var network = new TestServices(buses, directory);
      EventBus admin = network.start("admin", "");
      apply(admin, POLICY);
      EventBus eu = network.start("keeper-eu", keeperIn(directory.resolve("eu")), admin);
      String settings = network.settingsOf("keeper-us") + keeperIn(directory.resolve("us"));
      EventBus us = buses.start("us", "kaiku {" + settings + "}", admin, eu);
      apply(admin, POLICY, eu, us);
      Wait.until(
          "both keepers are known", () -> new KeeperGroups(admin.peer()).status("").size() == 2);
      Wait.value(admin.catalogue().declare(TopicDefinition.of("orders").withSites("eu", "us")));
      DurableTopic<String> orders = admin.topic("orders", Codec.utf8()).durable();
      Wait.value(orders.publish("first"));
      Wait.until("us has the first", () -> otherSiteOf(orders).lag() == 0);

      apply(admin, REDUCED, eu, us);
      Wait.value(orders.publish("second"));

      TagSet tags =
          TagSet.of("peer", Metrics.peerTag(eu.peer().id()))
              .withTag("topic", "orders")
              .withTag("site", "us");
      await(Kamon.gauge(MetricNames.SITE_PROBLEM).withTags(tags), value -> value == 1);
      await(Kamon.gauge(MetricNames.SITE_LAG).withTags(tags), value -> value == 1);
      await(
          Kamon.gauge(MetricNames.SITE_OLDEST_AGE, MeasurementUnit.time().seconds()).withTags(tags),
          value -> value > 0);
      assertThat(otherSiteOf(orders).lag()).isOne();
      assertThat(otherSiteOf(orders).problem().orElseThrow()).contains("'keep'");

      apply(admin, POLICY, eu, us);
      Wait.until("us has caught up", () -> otherSiteOf(orders).lag() == 0);
    }
  }

  private static LogStatus.Site otherSiteOf(DurableTopic<String> topic) {
    return Wait.value(topic.status()).otherSites().getFirst();
  }

  private static void await(Gauge gauge, DoublePredicate condition) {
    Wait.until(
        gauge.metric().name(), () -> condition.test(((Gauge.Volatile) gauge).snapshot(false)));
  }
}
