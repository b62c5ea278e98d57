package io.kaiku.streams.bus;

import static java.util.stream.Collectors.groupingBy;
import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigUtil;
import io.kaiku.harness.Wait;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.pekko.stream.javadsl.Source;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Kills a process that consumes, transforms, publishes and acknowledges in one stream. */
@Tag("system")
@Timeout(240)
class PipelineProcessTest {
  private static final String OUTPUT = "invoices";

  private static String keyOf(String event) {
    return event.substring(0, event.indexOf('/'));
  }

  private static Map<String, List<String>> byKey(List<String> events) {
    return events.stream().collect(groupingBy(PipelineProcessTest::keyOf));
  }

  @Test
  void itsSuccessorCompletesTheOutputWithoutALossOrARepeat(@TempDir Path data) throws IOException {
    List<String> events =
        IntStream.range(0, 2_000)
            .mapToObj(i -> (i == 1_000 ? ConsumerProgram.BAD : "k" + i % 100) + "/" + i)
            .toList();
    try (EventBus keeper =
        EventBus.builder()
            .listen("127.0.0.1:0")
            .dataFolder(data)
            .keepOrdered("orders", OUTPUT)
            .startBlocking()) {
      DurableTopic<String> orders = keeper.topic("orders", Codec.utf8()).durable();
      Wait.value(
          Source.from(events)
              .runWith(orders.sink(event -> Meta.key(keyOf(event))), keeper.peer().system()));
      String settings =
          "kaiku.durable.topic { order = topic, keepers = ["
              + ConfigUtil.quoteString(keeper.peer().addresses().getFirst().toString())
              + "] }";

      try (var killed = new ConsumerProcess(128, settings)) {
        killed.consume(orders, OUTPUT, ConsumerProgram.Handler.PIPELINE);
        Wait.until("half is published", () -> killed.called(OUTPUT).contains("bad/1000"));
      }
      try (var successor = new ConsumerProcess(128, settings)) {
        successor.repair();
        successor.consume(orders, OUTPUT, ConsumerProgram.Handler.PIPELINE);
        Wait.until(
            "all is acknowledged",
            () -> Wait.value(orders.status()).subscriptions().getFirst().lag() == 0);
        successor.stop();
        assertThat(successor.printed("skipped", OUTPUT)).contains("bad/1000");
      }

      var output = keeper.topic(OUTPUT, Codec.utf8()).durable().replay(Start.beginning());
      assertThat(byKey(Orders.valuesOf(output)))
          .isEqualTo(byKey(events.stream().map(event -> event + "!").toList()));
    }
  }
}
