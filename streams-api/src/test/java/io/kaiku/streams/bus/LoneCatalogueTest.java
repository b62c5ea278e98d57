package io.kaiku.streams.bus;

import static io.kaiku.streams.bus.Catalogues.catalogueOf;
import static io.kaiku.streams.bus.Catalogues.change;
import static io.kaiku.streams.bus.Catalogues.declare;
import static io.kaiku.streams.bus.Catalogues.idsOf;
import static io.kaiku.streams.bus.Catalogues.keeperIn;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.ResourceLock;

/** A lone keeper with topics that are created at run time. */
@Tag("long")
@ResourceLock(CapturedLog.LOCK)
class LoneCatalogueTest {
  @RegisterExtension @AutoClose private static final TestBuses BUSES = new TestBuses();

  @TempDir private Path directory;

  @Test
  void aTopicOutlastsARestartAndAFailureOfTheStore() throws IOException {
    EventBus before = BUSES.start("eu", keeperIn(directory));
    EventBus shop = BUSES.start("eu", "", before);
    TopicEntry entry = Wait.value(declare(shop, "orders")).orElseThrow();
    Orders.publish(shop, 1, 10);
    Orders.publish(before, 11, 20);
    Wait.value(before.stop());

    EventBus keeper = BUSES.start("eu", keeperIn(directory), shop);
    assertThat(Wait.value(declare(shop, "orders"))).contains(entry);
    Orders.publish(shop, 21, 30);
    Path events = directory.resolve("events");
    Path unmounted = Files.move(events, directory.resolve("unmounted"));
    var unused = Orders.of(keeper).publish(StoreRecoveryTest.PROBE);
    StoreRecoveryTest.awaitFailure(keeper, "is missing");
    Files.move(unmounted, events);
    StoreRecoveryTest.awaitRecovery(keeper, shop);
    Orders.publish(shop, 31, 40);

    assertThat(StoreRecoveryTest.withoutProbes(Orders.replay(shop)))
        .isEqualTo(Orders.numbers(1, 40));
  }

  @Test
  void aDeletedTopicIsReportedAndCanBeCreatedAgain() {
    EventBus shop = BUSES.start("eu", TestBuses.ADMIN, BUSES.start("eu", keeperIn(directory)));
    assertThat(Orders.failureOf(Orders.of(shop).publish(1))).hasMessageContaining("does not exist");
    Wait.value(declare(shop, "orders"));
    Orders.publish(shop, 1, 5);
    assertThat(shop.isDurable("orders")).isTrue();

    assertThat(Wait.value(catalogueOf(shop).delete("orders"))).isTrue();
    assertThat(Orders.failureOf(Orders.of(shop).status())).hasMessageContaining("does not exist");
    assertThat(Orders.failureOf(Orders.of(shop).publish(6))).hasMessageContaining("does not exist");
    assertThat(shop.isDurable("orders")).isFalse();
    Wait.value(declare(shop, "orders"));
    Orders.publish(shop, 7, 9);

    assertThat(Orders.replay(shop)).containsExactly(7, 8, 9);
  }

  @Test
  void aKeeperWithoutACatalogueHasNoManager() {
    EventBus keeper = BUSES.start("eu", Orders.keptIn(directory));
    EventBus shop = BUSES.start("eu", "durable.topic.keepers = " + idsOf(keeper), keeper);

    assertThat(Wait.value(declare(shop, "orders"))).isPresent();
    assertDenied(declare(shop, "news"));
    assertDenied(catalogueOf(shop).convert("orders", true, progress -> {}));
    assertDenied(
        catalogueOf(shop)
            .found(keeper.peer().id(), GroupPlan.of(keeper.peer().id(), "eu"), progress -> {}));
  }

  @Test
  void theDefaultManagersDependOnTheNetworkAndTheAccessLists() {
    String settings =
        keeperIn(directory) + "node.access = open, durable.catalogue.managers = auto\n";
    EventBus shop = BUSES.start("eu", TestBuses.OPEN);
    String closed = settings + "swarm.gater.allow-peers = " + idsOf(shop);
    try (EventBus open = BUSES.start("eu", settings, shop)) {
      assertDenied(declare(shop, "a"));
      assertThat(Wait.value(declare(open, "a"))).isPresent();
    }
    EventBus unrestricted = BUSES.start("eu", closed, shop);
    assertThat(Wait.value(declare(shop, "b"))).isPresent();
    var closedToAll = new Manifest.Access(null, List.of(), null);
    Wait.value(
        catalogueOf(shop).declare("secret", spec -> spec.withAccess(closedToAll), List.of()));
    assertDenied(catalogueOf(shop).delete("secret"));
    assertDenied(change(shop, "secret", spec -> spec.withAccess(Manifest.Access.OPEN)));
    assertDenied(catalogueOf(shop).delete("b"));
    Wait.value(unrestricted.stop());

    BUSES.start("eu", closed + "durable.topics.a.readers = []", shop);
    assertDenied(catalogueOf(shop).delete("a"));
  }

  @Test
  void aNewTopicHasTheDefaultsOfItsKeeper() {
    EventBus keeper = BUSES.start("eu", keeperIn(directory) + "durable.topic.max-age = 365d");
    EventBus shop = BUSES.start("eu", "", keeper);

    assertThat(Wait.value(declare(shop, "orders")).orElseThrow().spec().retention().maxAgeMs())
        .isEqualTo(Duration.ofDays(365).toMillis());
  }

  @Test
  void aTopicIsNotCreatedAgainWhileItsKeeperIsAway() {
    EventBus catalogue = BUSES.start("eu", keeperIn(directory.resolve("a")));
    EventBus keeper = BUSES.start("eu", Orders.keptIn(directory.resolve("b")), catalogue);
    Orders.publish(catalogue, 1, 1);
    Wait.value(keeper.stop());
    EventBus shop = BUSES.start("eu", "durable.topic.keepers = " + idsOf(catalogue), catalogue);

    assertThat(declare(shop, "orders"))
        .failsWithin(Duration.ofMinutes(1))
        .withThrowableThat()
        .withMessageContaining("belongs to the keeper " + keeper.id());
  }

  @Test
  void aPeerOnTheSameHostIsAManagerByDefault() {
    try (EventBus keeper =
            EventBus.builder()
                .listen("/ip4/127.0.0.1/tcp/0")
                .config(keeperIn(directory) + "durable.catalogue.managers = auto")
                .startBlocking();
        EventBus shop =
            EventBus.builder()
                .listen()
                .seeds(keeper.peer().addresses().getFirst().toString())
                .startBlocking()) {
      TopicEntry postbox = Wait.value(declare(shop, "chat.postbox")).orElseThrow();

      assertThat(postbox.spec().retention().maxEventsPerPublisher()).isEqualTo(10_000);
    }
  }

  @Test
  void theListsOfAKeeperRestrictItsNewTopicsForAsLongAsTheyAreSet() {
    EventBus shop = BUSES.start("eu", "");
    EventBus keeper =
        BUSES.start(
            "eu",
            keeperIn(directory) + "durable { topic.readers = [], topics.orders.publishers = [] }",
            shop);
    Wait.value(declare(shop, "orders"));
    DurableTopic<Integer> orders = Orders.of(shop);

    assertThat(
            Stream.of(
                orders.publish(1),
                orders.replay(Start.beginning()).forEach(event -> {}),
                orders.deadLetters().replay(Start.beginning()).forEach(event -> {})))
        .allSatisfy(
            stage -> assertThat(Orders.failureOf(stage)).hasMessageContaining("access list"));
    Wait.value(keeper.stop());

    BUSES.start("eu", keeperIn(directory), shop);
    Orders.publish(shop, 2, 2);
    assertThat(Orders.replay(shop)).containsExactly(2);
  }

  @Test
  void liveEventsEndWhenAManagerRestrictsTheReaders() {
    EventBus keeper = BUSES.start("eu", keeperIn(directory) + "durable.topic.forward-live = on");
    EventBus screen = BUSES.start("eu", "", keeper);
    List<Integer> seen = new CopyOnWriteArrayList<>();
    Orders.of(screen).live().subscribe(event -> seen.add(event.value()));
    Wait.value(declare(keeper, "orders"));
    Wait.until("the keeper forwards", () -> keeper.peer().topic("orders").peers().joined());
    Orders.publish(keeper, 1, 1);
    Wait.until("the event has arrived", () -> seen.contains(1));

    var access = new Manifest.Access(null, List.of(keeper.peer().id()), null);
    Wait.value(
        change(keeper, "orders", spec -> new TopicSpec(spec.retention(), access, 0, 0, 0, 0)));

    Wait.until("the keeper has left", () -> !keeper.peer().topic("orders").peers().joined());
    EventBus shop = BUSES.start("eu", "", keeper, screen);
    Wait.value(shop.peer().topic("orders").ready(1, Wait.TIMEOUT));
    try (var log = new CapturedLog()) {
      Orders.publish(shop, 2, 2);
      log.awaitLine("orders", "receive none of this peer's events");
    }
    Wait.value(Orders.of(shop).live().publish(3));
    Wait.until("a later event has arrived", () -> seen.contains(3));
    assertThat(seen).containsExactly(1, 3);
  }

  @Test
  void aRelayStoresTheEventsOfDevicesOnATopicInACatalogue() {
    EventBus keeper = BUSES.start("eu", keeperIn(directory));
    Wait.value(declare(keeper, "orders"));
    EventBus relay = BUSES.start("eu", "uplink.serve.enabled = on", keeper);
    // A relay waits only a second for an offer, and then confirms the event.
    Wait.until(
        "the uplink server has the keeper's offer",
        relay.peer().runtime().durableModule().catalogue()::knowsCatalogue);
    relay.topic("orders", Codec.utf8()).subscribe(event -> {});
    EventBus device =
        BUSES.start("eu", "uplink.relays = [\"" + relay.peer().addresses().getFirst() + "\"]");

    Wait.value(device.topic("orders", Codec.utf8()).publish("1"));

    List<String> authors = new CopyOnWriteArrayList<>();
    Wait.value(
        Orders.of(keeper).replay(Start.beginning()).forEach(event -> authors.add(event.from())));
    assertThat(authors).containsExactly(device.peer().id().toString());
  }

  private static void assertDenied(CompletionStage<?> stage) {
    assertThat(Orders.failureOf(stage))
        .isInstanceOfSatisfying(
            DurableFailure.class,
            failure -> assertThat(failure.isDenied()).as(failure.getMessage()).isTrue());
  }
}
