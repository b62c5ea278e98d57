package io.kaiku.streams.observe;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.node.metrics.MetricExporter;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.metrics.Series;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Floods each kind of name that becomes a tag, and then uses the name of a service. */
class GeneratedNamesTest {
  private static final String GENERATED = "com.acme.visits.";
  private static final String SERVICE = "com.acme.taxes";

  /** The most generated names that each metric may show. */
  private static final Map<String, Integer> LIMITS =
      Map.of(
          "kaiku.operations", 128,
          "kaiku.topic.events", 100,
          "gossipsub.peers.total", 100,
          "kaiku.ordering.events", 32,
          "gossipsub.message.published", 32,
          "kaiku.durable.published", 32,
          "kaiku.subscription.lag", 32);

  /** The values of all tags of the peer's series, by metric. */
  private final Map<String, Set<String>> values = new ConcurrentHashMap<>();

  private final Map<String, Set<Set<String>>> tagKeys = new ConcurrentHashMap<>();

  @Test
  void generatedNamesAreBoundedAndDisplaceNoService(@TempDir Path directory) {
    try (var buses = new TestBuses()) {
      EventBus bus =
          buses.start(
              EventBus.builder()
                  .listen("/memory/0")
                  .dataFolder(directory)
                  .keep("orders")
                  .config("kaiku.durable.catalogue.enabled = on")
                  .observer(operation -> BusObserver.Observation.NONE));
      var orders = bus.topic("orders", Codec.utf8()).durable();
      Runnable detach = Metrics.exportTo(new Recorder(Metrics.peerTag(bus.peer().id())));
      try {
        flood(40, name -> orders.createSubscription(name, Start.beginning()));
        flood(140, name -> bus.topic(name, Codec.utf8()).live().publish("tea"));
        flood(40, name -> bus.catalogue().declare(TopicDefinition.of(name)));
        flood(40, name -> bus.topic(name, Codec.utf8()).durable().publish("tea"));

        Wait.untilAsserted(
            () ->
                LIMITS.forEach(
                    (metric, limit) -> {
                      assertThat(values.get(metric)).as(metric).contains(SERVICE);
                      assertThat(values.get(metric))
                          .as(metric)
                          .filteredOn(value -> value.startsWith(GENERATED))
                          .hasSizeBetween(limit - 2, limit);
                    }));
        assertThat(tagKeys)
            .as(
                "the sets of tags, of which Micrometer's Prometheus registry exports only the"
                    + " first")
            .allSatisfy((metric, sets) -> assertThat(sets).as(metric).hasSize(1));
      } finally {
        detach.run();
      }
    }
  }

  private static void flood(int count, Function<String, CompletionStage<?>> use) {
    IntStream.range(0, count).mapToObj(i -> use.apply(GENERATED + i)).toList().forEach(Wait::value);
    Wait.value(use.apply(SERVICE));
  }

  private final class Recorder implements MetricExporter {
    private final String peer;

    Recorder(String peer) {
      this.peer = peer;
    }

    @Override
    public boolean accepts(Series series) {
      return peer.equals(series.tags().get("peer"));
    }

    @Override
    public Instrument add(Series series) {
      values
          .computeIfAbsent(series.name(), name -> ConcurrentHashMap.newKeySet())
          .addAll(series.tags().values());
      tagKeys
          .computeIfAbsent(series.name(), name -> ConcurrentHashMap.newKeySet())
          .add(series.tags().keySet());
      return () -> {};
    }
  }
}
