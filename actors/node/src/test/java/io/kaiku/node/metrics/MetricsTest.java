package io.kaiku.node.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import io.kaiku.node.NodeTransports;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import kamon.Kamon;
import kamon.metric.Instrument;
import kamon.tag.Lookups;
import kamon.tag.TagSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import scala.jdk.javaapi.CollectionConverters;

/** The instruments that are registered in Kamon. */
@Isolated
class MetricsTest {

  @Test
  void numberOfEventNamesIsBounded() {
    Counters counters = Metrics.events("test-peer", "test-module");
    IntStream.range(0, 3_000).forEach(i -> counters.count("name." + i));
    assertThat(events("test-peer")).hasSizeLessThanOrEqualTo(2_001).contains("name.0", "other");
  }

  @Test
  void numberOfRemotelyChosenTagValuesIsBounded() {
    Counters bytes = Metrics.bytesBy("chosen", "test.bytes", Map.of());
    IntStream.range(0, 100).forEach(i -> bytes.count("value-" + i, 5));
    bytes.count("europe", 5);
    assertThat(tags("test.bytes")).hasSize(34).contains(TagSet.of("chosen", "europe"));
  }

  @Test
  void countAfterRemovalRegistersNothing() {
    Counters counters = Metrics.events("gone-peer", "test-module");
    counters.count("before");
    counters.remove();
    counters.count("after");

    assertThat(events("gone-peer")).isEmpty();
  }

  @Test
  void gaugeHasItsValueImmediately() {
    Runnable remove = Metrics.gauge("test.gauge", Map.of("peer", "test-peer"), () -> 7);
    assertThat(tags("test.gauge")).hasSize(1);
    assertThat(value("test.gauge", tags("test.gauge").getFirst())).isEqualTo(7.0);
    remove.run();
    assertThat(tags("test.gauge")).isEmpty();
  }

  @Test
  void transportsExportTheConfiguredMemoryLimit() {
    List<TagSet> before = tags(MetricNames.MEMORY_MAX);
    NodeTransports transports =
        NodeTransports.start(
            ConfigFactory.parseString("kaiku.netty.substreams.max-buffered-bytes = 3 MiB"));
    List<TagSet> added = tags(MetricNames.MEMORY_MAX);
    added.removeAll(before);
    assertThat(added).hasSize(1);
    assertThat(value(MetricNames.MEMORY_MAX, added.getFirst())).isEqualTo(3.0 * (1 << 20));
    transports.close().toCompletableFuture().join();
  }

  private static List<String> events(String peer) {
    return tags(MetricNames.EVENTS).stream()
        .filter(tags -> tags.get(Lookups.plain("peer")).equals(peer))
        .map(tags -> tags.get(Lookups.plain("event")))
        .toList();
  }

  private static List<TagSet> tags(String name) {
    List<TagSet> tags = new ArrayList<>();
    for (var metric : CollectionConverters.asJava(Kamon.status().metricRegistry().metrics())) {
      if (metric.name().equals(name)) {
        CollectionConverters.asJava(metric.instruments())
            .forEach(instrument -> tags.add(instrument.tags()));
      }
    }
    return tags;
  }

  private static double value(String name, TagSet tags) {
    Object found = ((Instrument.Snapshotting<?>) Kamon.gauge(name).withTags(tags)).snapshot(false);
    return ((Number) found).doubleValue();
  }
}
