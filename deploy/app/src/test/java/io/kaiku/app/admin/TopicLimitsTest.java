package io.kaiku.app.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("system")
class TopicLimitsTest {
  private static final String SETTINGS =
      "durable { keep = [orders], topic { max-events-per-publisher = 5,"
          + " max-dead-letters-per-consumer = 1 } }";

  @Test
  void aLimitFailsTheStatusButNoProbe(@TempDir Path directory) throws IOException {
    try (var node = new KeeperNode(directory, SETTINGS, () -> "")) {
      var orders = node.bus.topic("orders", Codec.utf8()).durable();
      List.of("1", "2", "3", "4").forEach(event -> Wait.value(orders.publish(event)));
      var keeper = node.call("GET", "/api/durable/orders", "").at("/keepers/0");
      assertThat(keeper.path("problem").isNull()).isTrue();
      assertThat(keeper.at("/warnings/0").asText()).contains("4 of 5 events of one publisher");

      var letter = new CompletableFuture<Boolean>();
      Wait.value(
          orders.deadLetters().consumer("audit").start(message -> letter.complete(true)).ready());
      Wait.value(orders.createSubscription("billing", Start.beginning()));
      orders
          .consumer("billing")
          .retry(1, Duration.ZERO)
          .start(message -> assertThat(message.value()).isNotEqualTo("1"));
      letter.join();
      var command =
          KaikuProcess.run(
              "topic",
              "status",
              "orders",
              "--seed",
              node.bus.peer().addresses().getFirst().toString());
      assertThat(command.exitCode()).isEqualTo(ExitCode.FAILED);
      assertThat(String.join("\n", command.lines())).contains("(80 %)", "quota of dead letters");

      Wait.value(orders.publish("5"));
      var status = node.call("GET", "/api/durable/orders", "");
      assertThat(status.at("/keepers/0/problem").asText()).contains("quota of events");
      assertThat(status.at("/deadLetterProblems/0").asText()).contains("quota of dead letters");
      assertThat(node.sendAnonymously("GET", "/livez").statusCode()).isEqualTo(200);
      assertThat(node.sendAnonymously("GET", "/readyz").statusCode()).isEqualTo(200);
    }
  }
}
