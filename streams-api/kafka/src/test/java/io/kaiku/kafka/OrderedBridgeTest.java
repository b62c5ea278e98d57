package io.kaiku.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.EventBusBuilder;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Bridges an ordered topic to and from a real broker. */
@Tag("long")
class OrderedBridgeTest extends BridgeFixture {
  @Override
  void keep(EventBusBuilder builder) {
    super.keep(builder.keepOrdered(name));
  }

  @Test
  void recordsThatAreCopiedTwiceAreDeliveredOnce() {
    kafka.create(name, 3, Map.of());
    sendNumbers(1, 300, 3);

    closedAfterTest(bridge(keeper).startFromKafka());
    closedAfterTest(
        KafkaBridge.builder(network.bus("other"), "other", name)
            .bootstrapServers(kafka.address)
            .startFromKafka());
    Wait.until(
        "both have copied all",
        () -> Wait.result(topic().status().toCompletableFuture()).lastOffset() >= 600);

    assertInOrder(events().stream().map(Message::value).toList(), 300, 3);
  }

  @Test
  void duplicatesDoNotReachKafka() {
    kafka.create(name, 1, Map.of());
    List.of("1", "1", "2").forEach(number -> publish(number, Meta.key("k").eventId(number)));

    closedAfterTest(bridge(keeper).startToKafka());

    var records = awaitRecords(2);
    assertThat(records).map(BridgeFixture::valueOf).containsExactly("1", "2");
    assertThat(header(records.getLast(), KafkaBridge.ORIGIN)).startsWith("kaiku/" + keeper.id());
  }
}
