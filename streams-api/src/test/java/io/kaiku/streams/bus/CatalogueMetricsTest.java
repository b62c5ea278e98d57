package io.kaiku.streams.bus;

import io.kaiku.harness.Wait;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import java.nio.file.Path;
import kamon.Kamon;
import kamon.metric.Gauge;
import kamon.tag.TagSet;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Reads the gauges of a keeper that has more topics than may have series of their own. */
@Tag("long")
class CatalogueMetricsTest {
  @Test
  void topicsBeyondTheLimitShareTheirSeriesAndADeletedOneIsEmpty(@TempDir Path directory) {
    try (var buses = new TestBuses()) {
      EventBus keeper = buses.start("eu", Catalogues.keeperIn(directory));
      TagSet peer = TagSet.of("peer", Metrics.peerTag(keeper.peer().id()));
      for (int i = 0; i < 260; i++) {
        Wait.value(Catalogues.declare(keeper, "t" + i));
        Wait.value(keeper.topic("t" + i, Codec.utf8()).durable().publish("event"));
      }

      await(1, MetricNames.KEEPER_EVENTS, peer.withTag("topic", "t0"));
      await(4, MetricNames.KEEPER_EVENTS, peer.withTag("topic", "_other"));
      await(1, MetricNames.KEEPER_GROUP_IS_LEADER, peer);
      await(1, MetricNames.KEEPER_GROUP_PRESENT, peer);

      Wait.value(Catalogues.catalogueOf(keeper).delete("t0"));
      await(0, MetricNames.KEEPER_EVENTS, peer.withTag("topic", "t0"));
      await(259, MetricNames.LIMITS_HELD, peer.withTag("limit", "durable.topics"));

      Wait.value(Catalogues.declare(keeper, "taxes"));
      Wait.value(keeper.topic("taxes", Codec.utf8()).durable().publish("event"));
      await(1, MetricNames.KEEPER_EVENTS, peer.withTag("topic", "taxes"));
    }
  }

  private static void await(double value, String name, TagSet tags) {
    var gauge = (Gauge.Volatile) Kamon.gauge(name).withTags(tags);
    Wait.until(name + tags + " is " + value, () -> gauge.snapshot(false) == value);
  }
}
