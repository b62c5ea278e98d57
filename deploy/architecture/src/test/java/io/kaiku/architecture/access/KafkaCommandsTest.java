package io.kaiku.architecture.access;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kaiku.app.Main;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.codec.Codec;
import io.kaiku.testkit.Inbox;
import io.kaiku.testkit.TestNetwork;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The command operates a topic on Kafka with nothing but its settings. */
@Tag("long")
class KafkaCommandsTest {
  private static final JsonMapper JSON = new JsonMapper();

  @TempDir private Path directory;

  @Test
  void createsPublishesSkipsRetriesAndReplays() throws Exception {
    try (var broker = new Broker(Files.createDirectory(directory.resolve("broker")));
        var network = new TestNetwork()) {
      String settings =
          "kaiku.durable.topics.orders.kafka.bootstrap-servers = \"" + broker.address + "\"";
      Files.writeString(directory.resolve("kafka.conf"), settings);
      try (Admin admin = Admin.create(Map.of("bootstrap.servers", broker.address))) {
        // An earlier attempt has created only the first of the three topics.
        var events =
            new NewTopic("orders", 8, (short) 1).configs(Map.of("retention.ms", "2592000000"));
        admin.createTopics(List.of(events)).all().get();
        assertThat(retentionOf(kaiku("topics create orders --max-age 30d")))
            .contains("even if a subscription has not handled it");
        kaiku("topics change orders --max-age auto");
        assertThat(retentionOf(kaiku("topics create orders --max-age auto")))
            .contains("deletes no event by age");
        kaiku("topics change orders --max-age 30d");
        assertThat(admin.listTopics().names().get())
            .contains("orders.dead", "orders.kaiku-subscriptions");
      }
      kaiku("pub orders tea --durable --event-key k");
      DurableTopic<String> orders =
          network
              .start("billing", builder -> builder.config(settings))
              .topic("orders", Codec.utf8())
              .durable();
      var calls = new Inbox<String>();
      orders.consumer("billing").startAcknowledging(calls::on);
      calls.takeAcknowledgeable().retryAfter(Duration.ofHours(1), "no stock");
      network.awaitBlocked(orders, "billing", "k");

      JsonNode blocked = first("blocked", kaiku("subscription show orders billing"));
      assertThat(blocked.path("data").asText()).isEqualTo("tea");
      kaiku("subscription skip orders billing " + blocked.path("id").asText());
      network.awaitCaughtUp(orders, "billing");
      assertThat(
              first("deadLetter", kaiku("dead-letters list orders billing"))
                  .path("reason")
                  .asText())
          .contains("no stock");
      kaiku("dead-letters retry orders billing --from beginning");
      assertThat(calls.takeAcknowledgeable().acknowledge()).isTrue();

      JsonNode status = first("topic", kaiku("topics status orders"));
      assertThat(status.path("kafkaTopic").asText()).isEqualTo("orders");
      assertThat(status.path("maxAgeMs").asLong()).isEqualTo(Duration.ofDays(30).toMillis());
      assertThat(first("message", kaiku("replay orders")).path("data").asText()).isEqualTo("tea");
    }
  }

  private static String retentionOf(List<JsonNode> output) {
    return first("topicSettings", output).path("retention").asText();
  }

  private static JsonNode first(String event, List<JsonNode> output) {
    return output.stream()
        .filter(line -> line.path("event").asText().equals(event))
        .findFirst()
        .orElseThrow(() -> new AssertionError("no " + event + " in " + output));
  }

  private List<JsonNode> kaiku(String arguments) throws IOException, InterruptedException {
    List<String> command = new ArrayList<>();
    command.add(ProcessHandle.current().info().command().orElseThrow());
    command.addAll(
        List.of("-XX:TieredStopAtLevel=1", "-cp", System.getProperty("java.class.path")));
    command.add(Main.class.getName());
    command.addAll(List.of((arguments + " --json --settings kafka.conf").split(" ")));
    Path errors = directory.resolve("errors");
    Process process =
        new ProcessBuilder(command)
            .directory(directory.toFile())
            .redirectError(errors.toFile())
            .start();
    List<JsonNode> output =
        JSON.readerFor(JsonNode.class).<JsonNode>readValues(process.getInputStream()).readAll();
    int exitCode = process.waitFor();
    assertThat(exitCode).as("%s: %s %s", arguments, output, Files.readString(errors)).isZero();
    return output;
  }
}
