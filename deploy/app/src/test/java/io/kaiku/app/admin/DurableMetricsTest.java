package io.kaiku.app.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.codec.Codec;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Scrapes a keeper. Each step waits for a sample of the keeper and a tick of Kamon. */
@Tag("long")
@ResourceLock("kamon")
class DurableMetricsTest {
  private static final String TOPIC = "topic=\"a%22b\"";
  private static final String FIRST = "subscription=\"s00\"";

  @Test
  void theMetricsFollowAKeeperAndItsSubscriptions(@TempDir Path directory) throws Exception {
    var settings =
        "durable { keep = [\"a\\\"b\", small, fresh], topics.small.max-bytes = 1 },"
            + " streams.shutdown-timeout = 100ms";
    try (var telemetry = Telemetry.start();
        var node = new KeeperNode(directory, settings, telemetry::scrape)) {
      var topic = node.bus.topic("a\"b", Codec.utf8()).durable();
      for (int i = 0; i < 40; i++) {
        Wait.value(topic.createSubscription("s" + i / 10 + i % 10, Start.beginning()));
      }
      List.of("1", "2", "3").forEach(event -> Wait.value(topic.publish(event)));
      node.call("POST", "/api/durable/small/events", "1");
      topic
          .consumer("s01")
          .retry(1, Duration.ZERO)
          .start(message -> assertThat(message.value()).isNotEqualTo("2"));
      topic
          .consumer("s02")
          .retry(Integer.MAX_VALUE, Duration.ofMillis(100))
          .start(message -> assertThat(message.value()).isNotEqualTo("2"));

      await(telemetry, 3, "kaiku_durable_published_total", TOPIC, "result=\"stored\"");
      await(telemetry, 0, "kaiku_durable_published_total", TOPIC, "result=\"unknown\"");
      await(telemetry, 3, "kaiku_keeper_events", TOPIC);
      await(telemetry, 1, "kaiku_keeper_up_to_date", TOPIC);
      await(telemetry, 604_800, "kaiku_keeper_retention_seconds", TOPIC);
      await(telemetry, 1, "kaiku_keeper_acknowledged_total", "topic=\"a%22b.dead\"");
      await(telemetry, 1, "kaiku_keeper_refusing", "topic=\"small\"", "reason=\"size_limit\"");
      await(telemetry, 40, "kaiku_keeper_limit_used", TOPIC, "limit=\"subscriptions\"");
      await(telemetry, 1_024, "kaiku_keeper_limit_max", TOPIC, "limit=\"subscriptions\"");
      await(telemetry, 0, "kaiku_keeper_clock_lead_seconds", TOPIC);
      await(telemetry, 1, "kaiku_subscription_consumers", "subscription=\"s01\"");
      await(telemetry, 0, "kaiku_subscription_lag", "subscription=\"s01\"");
      await(telemetry, 1, "kaiku_subscription_blocked", "subscription=\"s02\"");
      await(telemetry, 1, "kaiku_subscription_stalled", "subscription=\"s02\"");
      await(telemetry, 0, "kaiku_subscription_blocked", "subscription=\"s01\"");
      await(telemetry, 0, "kaiku_subscription_stalled", "subscription=\"s01\"");
      await(telemetry, 3, "kaiku_subscription_lag", FIRST);
      await(telemetry, 3, "kaiku_subscription_lag", "subscription=\"other\"");
      assertThat(valuesOf(telemetry, "kaiku_subscription_lag", TOPIC)).hasSize(33);
      assertThat(valuesOf(telemetry, "kaiku_keeper_sync_seconds_count"))
          .singleElement()
          .matches(syncs -> syncs >= 5);

      Wait.value(topic.deleteSubscription("s00"));
      await(telemetry, 0, "kaiku_subscription_lag", FIRST);
      await(telemetry, 0, "kaiku_subscription_oldest_age_seconds", FIRST);
      assertThat(
              valuesOf(
                  telemetry, "kaiku_subscription_oldest_age_seconds", "subscription=\"other\""))
          .singleElement()
          .matches(ageS -> ageS > 0);

      Files.move(directory.resolve("data/events"), directory.resolve("unmounted"));
      var unused = node.bus.topic("fresh", Codec.utf8()).durable().publish("1");
      await(telemetry, 1, "kaiku_keeper_refusing", TOPIC, "reason=\"store_failed\"");
    }
  }

  private static void await(Telemetry telemetry, double value, String metric, String... labels) {
    Wait.untilAsserted(
        () ->
            assertThat(valuesOf(telemetry, metric, labels))
                .as("%s%s", metric, List.of(labels))
                .containsExactly(value));
  }

  private static List<Double> valuesOf(Telemetry telemetry, String metric, String... labels) {
    return telemetry
        .scrape()
        .lines()
        .filter(
            line -> line.matches(metric + "[{ ].*") && Stream.of(labels).allMatch(line::contains))
        .map(line -> Double.valueOf(line.substring(line.lastIndexOf(' ') + 1)))
        .toList();
  }
}
