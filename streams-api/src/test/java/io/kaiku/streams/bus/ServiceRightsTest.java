package io.kaiku.streams.bus;

import static io.kaiku.streams.testing.TestServices.apply;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.RequestTopic;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.testing.TestServices;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** Checks what services see of their rights. The access matrix checks peers that ignore them. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ServiceRightsTest {
  private static final String SHOP =
      """
      keeper  may keep orders
      orders  may publish orders
      orders  may call prices
      billing may consume orders
      billing may serve prices
      gateway may act-for orders
      """;

  @AutoClose private final TestBuses buses = new TestBuses();
  private TestServices network;
  private Path data;
  private EventBus admin;

  @BeforeEach
  void start(@TempDir Path directory) throws Exception {
    data = directory.resolve("data");
    network = new TestServices(buses, directory);
    admin = network.start("admin", "");
    apply(admin, SHOP);
  }

  @AfterEach
  void stop() {
    buses.stopAll();
  }

  private static EventTopic<String> live(EventBus bus) {
    return bus.topic("orders", Codec.utf8());
  }

  private static RequestTopic<String, String> prices(EventBus bus) {
    return bus.requests("prices", Codec.utf8(), Codec.utf8());
  }

  private static void assertLacks(CompletionStage<?> operation, String line) {
    assertThat(Orders.failureOf(operation)).hasMessageContaining("the policy lacks '" + line);
  }

  @Test
  void aForwardedEventHasTheNameOfItsAuthor() throws Exception {
    String apart = "peers.enabled = off\n";
    EventBus near = network.start("billing", apart, admin);
    EventBus far = network.start("billing", apart, near);
    EventBus orders = network.start("orders", apart, near);
    EventBus gateway = network.start("gateway", apart, near);
    List<String> seen = new CopyOnWriteArrayList<>();
    var unused = live(near).consumer().start(message -> {});
    unused = live(far).consumer().start(event -> seen.add(event.value() + ":" + event.service()));
    Wait.until("the mesh exists", () -> live(near).raw().peers().mesh().contains(far.peer().id()));
    Wait.value(live(orders).ready());
    Wait.value(live(gateway).ready());

    Wait.value(live(orders).publish("own", Meta.none().header("kaiku-acting-for", "admin")));
    Wait.value(live(gateway).publish("acted", Meta.none().header("kaiku-acting-for", "orders")));
    Wait.value(live(gateway).publish("plain"));

    Wait.until("the events have arrived", () -> seen.size() == 3);
    assertThat(seen).containsExactlyInAnyOrder("own:orders", "acted:orders", "plain:gateway");
    assertLacks(live(near).publish("forged"), "billing may publish orders");
  }

  @Test
  void replicasShareAGroupWithoutAnyChange() throws Exception {
    EventBus orders = network.start("orders", "", admin);
    Set<String> working = ConcurrentHashMap.newKeySet();
    for (int i = 0; i < 3; i++) {
      EventBus replica = network.start("billing", "", orders);
      var unused =
          live(replica).consumer().group("billing").start(one -> working.add(replica.id()));
    }
    Wait.value(live(orders).ready());

    Wait.until(
        "each replica has had an event",
        () -> {
          Wait.value(live(orders).publish("x", Meta.key("k" + System.nanoTime())));
          return working.size() == 3;
        });
  }

  @Test
  void aCallNeedsBothRightsAndFollowsAChange() throws Exception {
    EventBus billing = network.start("billing", "", admin);
    EventBus orders = network.start("orders", "", billing);
    var unused = prices(billing).respond(request -> request.service());
    Wait.value(prices(orders).ready());
    Wait.value(prices(admin).ready());

    assertThat(Wait.value(prices(orders).request(""))).isEqualTo("orders");
    assertLacks(prices(admin).request(""), "admin may call prices");

    apply(admin, "billing may serve prices\nadmin may call *", billing, orders);
    assertLacks(prices(orders).request(""), "orders may call prices");
    assertThat(Wait.value(prices(admin).request(""))).isEqualTo("admin");

    apply(admin, "billing may serve prices\nmode audit", billing, orders);
    assertThat(Wait.value(prices(orders).request(""))).isEqualTo("orders");
  }

  @Test
  void aLiveConsumerGetsEventsOnlyWhileItHasTheRight() throws Exception {
    EventBus orders = network.start("orders", "", admin);
    EventBus billing = network.start("billing", "", orders);
    List<String> seen = new CopyOnWriteArrayList<>();
    var unused = live(orders).raw();
    var unusedConsumer = live(billing).consumer().start(message -> seen.add(message.value()));
    Wait.value(live(orders).ready());
    Wait.value(live(orders).publish("before"));

    apply(admin, "orders may publish orders\nadmin may subscribe *", orders, billing);
    unusedConsumer = live(admin).consumer().start(message -> {});
    Wait.until(
        "only admin subscribes",
        () -> live(orders).raw().peers().peers().equals(List.of(admin.peer().id())));
    assertThat(Wait.value(live(orders).publish("secret")).received()).hasSize(1);
    assertThat(seen).containsExactly("before");

    apply(admin, SHOP, orders, billing);
    Wait.until(
        "billing subscribes again",
        () -> live(orders).raw().peers().peers().contains(billing.peer().id()));
    Wait.value(live(orders).publish("after"));
    Wait.until("the event has arrived", () -> seen.contains("after"));
  }

  @Test
  void keepersGiveEachServiceItsOwnRightsAndSubscription() throws Exception {
    EventBus keeper = network.start("keeper", Orders.keptIn(data), admin);
    EventBus orders = network.start("orders", "", keeper);
    EventBus billing = network.start("billing", "", keeper);
    List<String> seen = new CopyOnWriteArrayList<>();
    Orders.publish(orders, 1, 2);
    var consumer =
        Orders.of(billing)
            .consumer("billing")
            .from(Start.beginning())
            .giveUpOn(failure -> true)
            .start(message -> seen.add(2 / (2 - message.value()) + ":" + message.service()));

    Wait.until(
        "the second event is a dead letter",
        () -> !Orders.messagesOf(Orders.of(billing).deadLetters()).isEmpty());
    Wait.until("the first is handled", () -> seen.equals(List.of("2:orders")));
    assertLacks(Orders.of(billing).publish(3), "billing may publish orders");
    assertThat(Orders.failureOf(Orders.of(billing).createSubscription("audit", Start.beginning())))
        .hasMessageContainingAll("audit", "the right 'consume'", "grant it to billing");
    assertThat(Orders.failureOf(Orders.of(orders).replay(Start.beginning()).forEach(message -> {})))
        .hasMessageContaining("the right 'subscribe'");

    apply(admin, SHOP.replace("billing may consume orders", ""), keeper);
    assertThat(Orders.failureOf(consumer.ended())).hasMessageContaining("the policy does not");
  }

  @Test
  @Tag("long")
  void anEventWaitsWhileItsKeeperMayNotKeep() throws Exception {
    EventBus keeper = network.start("keeper", Orders.keptIn(data), admin);
    EventBus orders = network.start("orders", "", keeper);
    Orders.publish(orders, 1, 1);
    apply(admin, "orders may publish, subscribe orders", keeper, orders);

    var replay = Orders.of(orders).replay(Start.beginning()).forEach(message -> {});
    assertThat(Orders.failureOf(replay)).hasMessageContaining("keep");
    var waiting = Orders.of(orders).publish(2);
    apply(admin, SHOP);

    assertThat(Wait.value(waiting).sequence()).isEqualTo(2);
  }
}
