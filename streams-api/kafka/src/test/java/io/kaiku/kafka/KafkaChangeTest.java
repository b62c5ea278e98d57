package io.kaiku.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.TopicDefinition;
import java.io.IOException;
import java.lang.reflect.Method;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Changes each property of a definition, and compares all three Kafka topics before and after. */
@Tag("long")
class KafkaChangeTest extends TopicFixture {
  private static final String DEAD = ".dead";
  private static final String CONTROL = ".kaiku-subscriptions";

  private static List<KafkaBroker> brokers;
  private static KafkaBroker kafka;

  @BeforeAll
  static void startBrokers(@TempDir Path data) throws IOException {
    brokers = KafkaBroker.cluster(data, 2);
    kafka = brokers.getFirst();
  }

  @AfterAll
  static void stopBrokers() {
    brokers.forEach(KafkaBroker::close);
  }

  @Override
  String settings() {
    return onKafka(kafka.address, "partitions = 2");
  }

  @Test
  void theOtherTopicsAndTheSegmentsFollow() {
    EventBus bus = start("shop");
    declare(bus);

    assertWrites(
        bus,
        Map.of(
            "withMaxAge",
                Map.of(
                    "/retention.ms",
                    "3600000",
                    "/segment.ms",
                    "900000",
                    DEAD + "/retention.ms",
                    "3600000",
                    DEAD + "/segment.ms",
                    "900000"),
            "withMaxBytes",
                Map.of(
                    "/retention.bytes",
                    "400000000",
                    "/segment.bytes",
                    "100000000",
                    DEAD + "/retention.bytes",
                    "800000000",
                    DEAD + "/segment.bytes",
                    "200000000"),
            "withCopies",
                Map.of(
                    "/min.insync.replicas",
                    "1",
                    DEAD + "/min.insync.replicas",
                    "1",
                    CONTROL + "/min.insync.replicas",
                    "1")));
  }

  @Test
  void theValuesOfAnOperatorStay() {
    EventBus bus = start("shop");
    declare(bus);
    for (String topic : List.of(name, name + DEAD, name + CONTROL)) {
      kafka.configure(topic, "segment.bytes", "52428800");
      kafka.configure(topic, "segment.ms", "600000");
      if (!topic.equals(name)) {
        kafka.configure(topic, "retention.ms", "-1");
        kafka.configure(topic, "retention.bytes", "9000000000");
        kafka.configure(topic, "min.insync.replicas", "1");
      }
    }

    assertWrites(
        bus,
        Map.of(
            "withMaxAge",
            Map.of("/retention.ms", "3600000"),
            "withMaxBytes",
            Map.of("/retention.bytes", "400000000"),
            "withCopies",
            Map.of("/min.insync.replicas", "1")));
  }

  /** Asserts that a property without an entry writes nothing, whether or not it is refused. */
  private void assertWrites(EventBus bus, Map<String, Map<String, String>> writes) {
    List<String> properties =
        Stream.of(TopicDefinition.class.getMethods())
            .map(Method::getName)
            .filter(method -> method.startsWith("with"))
            .sorted()
            .toList();
    assertThat(properties).containsAll(writes.keySet());
    Map<String, String> expected = snapshot();
    for (String property : properties) {
      Throwable failure =
          Wait.value(
              bus.catalogue().change(name, changeOf(property)).handle((result, cause) -> cause));

      expected.putAll(writes.getOrDefault(property, Map.of()));
      assertThat(snapshot())
          .as("after %s, with the failure %s", property, failure)
          .isEqualTo(expected);
    }
  }

  private static UnaryOperator<TopicDefinition> changeOf(String property) {
    return switch (property) {
      case "withAutoMaxAge" -> TopicDefinition::withAutoMaxAge;
      case "withMaxAge" -> it -> it.withMaxAge(Duration.ofHours(1));
      case "withMaxBytes" -> it -> it.withMaxBytes(800_000_000).withDiscardOldest(true);
      case "withDiscardOldest" -> it -> it.withDiscardOldest(true);
      case "withCopies" -> it -> it.withCopies(1);
      case "withDataCentres" -> it -> it.withDataCentres(1);
      case "withDeduplicationWindow" -> it -> it.withDeduplicationWindow(Duration.ofMinutes(1));
      case "withMaxEventsPerPublisher" -> it -> it.withMaxEventsPerPublisher(100_000);
      case "withSites" -> it -> it.withSites("eu", "us");
      case "withPublishers" -> it -> it.withPublishers(Set.of());
      case "withReaders" -> it -> it.withReaders(Set.of());
      case "withManagers" -> it -> it.withManagers(Set.of());
      default -> throw new AssertionError("add a case for " + property);
    };
  }

  /** Returns the properties by {@code suffix/key}, once both brokers have applied all changes. */
  private Map<String, String> snapshot() {
    kafka.awaitMetadata(brokers.size());
    Map<String, String> all = new TreeMap<>();
    for (String suffix : List.of("", DEAD, CONTROL)) {
      kafka.configOf(name + suffix).forEach((key, value) -> all.put(suffix + "/" + key, value));
    }
    return all;
  }
}
