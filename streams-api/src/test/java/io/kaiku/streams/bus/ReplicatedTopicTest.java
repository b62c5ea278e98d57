package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigUtil;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Keys;
import io.kaiku.streams.testing.TestBuses;
import java.nio.file.Path;
import java.util.concurrent.CompletionStage;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Runs three keepers in three data centres. */
@Tag("system")
class ReplicatedTopicTest {
  @RegisterExtension @AutoClose private static final TestBuses BUSES = new TestBuses();

  @TempDir private Path directory;

  private PeerId idOf(String dataCentre) {
    return Keys.plain(directory.resolve(dataCentre).resolve("key")).loadOrCreate().peerId();
  }

  @Test
  void theConfiguredAddressOfAKeeperIsDialedDespiteTheBackOffOfALongOutage() {
    String address = "/memory/7355/p2p/" + idOf("eu");
    String keepers = "durable.topic.keepers = [\"" + address + "\"]\n";
    EventBus shop =
        BUSES.start("eu", keepers + "swarm.dial { min-backoff = 1h, max-backoff = 1h }");
    CompletionStage<Stored> waiting = Orders.of(shop).publish(1);
    Wait.until(
        "a dial of the address has failed",
        () ->
            Orders.failureOf(shop.peer().connect(idOf("eu"))).toString().contains("/memory/7355"));

    try (EventBus returned = loneKeeper("/memory/7355", keepers)) {
      Wait.value(waiting);
      assertThat(Orders.replay(returned)).containsExactly(1);
    }
  }

  @Test
  @Tag("long")
  void aKeeperThatIsListedByItsPeerIdIsDialedDespiteTheBackOffToo() {
    String keepers = "durable.topic.keepers = [" + idOf("eu") + "]\n";
    EventBus shop =
        BUSES.start("eu", keepers + "swarm.dial { min-backoff = 1h, max-backoff = 1h }");
    try (EventBus before = loneKeeper("/memory/7356", keepers)) {
      Wait.value(shop.peer().connect(before.peer().addresses().getFirst()));
      Orders.publish(shop, 1, 1);
    }
    Wait.until(
        "a dial has failed",
        () ->
            Wait.value(shop.peer().connect(idOf("eu")).handle((done, failure) -> failure != null)));

    try (EventBus returned = loneKeeper("/memory/7356", keepers)) {
      Orders.publish(shop, 2, 2);
      assertThat(Orders.replay(returned)).containsExactly(1, 2);
    }
  }

  /** Starts a keeper that has no peerstore on disk, and so does not dial its clients. */
  private EventBus loneKeeper(String address, String keepers) {
    EventBusBuilder keeper =
        EventBus.builder()
            .listen(address)
            .keyFile(directory.resolve("eu/key"))
            .config(
                keepers
                    + "durable.keep = [orders], durable.directory = "
                    + ConfigUtil.quoteString(directory.resolve("events").toString()));
    keeper.peer().system(BUSES.system());
    return keeper.startBlocking();
  }
}
