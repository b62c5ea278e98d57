package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigUtil;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Keys;
import io.kaiku.streams.testing.TestBuses;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;
import org.apache.pekko.stream.javadsl.Sink;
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

  private static final List<String> DATA_CENTRES = List.of("eu", "us", "ap");

  /** Starts a keeper with its key, and with a store that may be new. */
  private EventBus keeper(String dataCentre, String store, EventBus... neighbours) {
    String keepers =
        DATA_CENTRES.stream()
            .map(place -> place + " = [\"" + idOf(place) + "\"]")
            .collect(Collectors.joining(", "));
    return BUSES.start(
        dataCentre,
        Orders.keptIn(directory.resolve(dataCentre))
            + Orders.BY_PUBLISHER
            + "durable.topic.keepers { "
            + keepers
            + " }, durable.directory = "
            + ConfigUtil.quoteString(directory.resolve(store).toString()),
        neighbours);
  }

  private PeerId idOf(String dataCentre) {
    return Keys.plain(directory.resolve(dataCentre).resolve("key")).loadOrCreate().peerId();
  }

  @Test
  void acknowledgedEventsSurviveTheLossOfEachStoreInTurn() {
    EventBus shop = BUSES.start("eu", "");
    Map<String, EventBus> keepers = new HashMap<>();
    DATA_CENTRES.forEach(place -> keepers.put(place, keeper(place, place + "-1", shop)));
    int published = 0;

    for (String place : DATA_CENTRES) {
      Orders.publish(shop, published + 1, published += 500);
      Wait.value(keepers.get(place).stop());
      Orders.publish(shop, published + 1, published += 500);
      keepers.put(place, keeper(place, place + "-2", shop));
      long all = published;
      Wait.until(
          "the new store has caught up",
          () ->
              Wait.value(Orders.of(shop).status()).keepers().stream()
                  .allMatch(keeper -> keeper.events() == all));
    }

    List<Integer> handled = new CopyOnWriteArrayList<>();
    DurableConsumer billing =
        Orders.of(shop).consumer("billing").start(message -> handled.add(message.value()));
    Wait.until("all events are handled", () -> handled.size() >= 3_000);
    billing.close();
    assertThat(handled).isEqualTo(Orders.numbers(1, 3_000));
    Wait.value(keepers.get("eu").stop());
    Wait.value(keepers.get("us").stop());
    // One keeper of three serves all events, but cannot confirm that there are no more.
    var replayed =
        Orders.of(shop).replay(Start.beginning()).source().map(Message::value).take(handled.size());
    assertThat(Wait.value(replayed.runWith(Sink.<Integer>seq(), BUSES.system())))
        .isEqualTo(handled);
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
