package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.Peer;
import io.kaiku.streams.codec.Codec;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The keeper is reachable only through a relay that ends each circuit after 128 KiB. */
@Tag("long")
class RelayedKeeperTest {
  private static final String HIDDEN = "node.listen = [], reach.hole-punching.enabled = off\n";

  @TempDir private Path directory;

  @Test
  void aBacklogThatIsLargerThanACircuitIsStoredAndRead() {
    try (Peer relay = Peer.builder().listen("127.0.0.1:0").relay(true).startBlocking();
        EventBus keeper = behind(relay).config(Orders.keptIn(directory)).startBlocking();
        EventBus shop =
            EventBus.builder()
                .config(HIDDEN + "durable.topic.keepers = [\"" + circuitAddressOf(keeper) + "\"]")
                .startBlocking()) {
      DurableTopic<Bytes> orders = shop.topic("orders", Codec.bytes()).durable();
      List<Bytes> events =
          IntStream.range(0, 600)
              .mapToObj(number -> Bytes.utf8(number + " ".repeat(1_000)))
              .toList();

      events.stream().map(orders::publish).toList().forEach(Wait::value);

      assertThat(Orders.valuesOf(orders.replay(Start.beginning()))).isEqualTo(events);
    }
  }

  private static EventBusBuilder behind(Peer relay) {
    EventBusBuilder builder = EventBus.builder().config(HIDDEN);
    builder.peer().relays(relay.addresses().getFirst().toString());
    return builder;
  }

  private static String circuitAddressOf(EventBus keeper) {
    Wait.until("the keeper has a reservation", () -> !keeper.peer().addresses().isEmpty());
    return keeper.peer().addresses().getFirst().toString();
  }
}
