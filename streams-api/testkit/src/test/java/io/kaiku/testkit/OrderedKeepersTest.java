package io.kaiku.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Table;
import io.kaiku.streams.bus.TableView;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Publishes from several replicas to the ordered topics of a test network. */
@ExtendWith(KaikuExtension.class)
class OrderedKeepersTest {
  private static final int ORDERS = 200;
  private static final List<String> STATES = List.of("created", "paid", "cancelled");

  private static DurableTopic<String> orders(EventBus bus) {
    return bus.topic("orders", Codec.utf8()).durable();
  }

  private static void publishAll(EventBus replica, String state) {
    DurableTopic<String> orders = orders(replica);
    IntStream.range(0, ORDERS)
        .mapToObj(order -> orders.publish(state, Meta.key("order" + order)).toCompletableFuture())
        .toList()
        .forEach(CompletableFuture::join);
  }

  private static Inbox<String> consume(EventBus bus, String subscription) {
    var inbox = new Inbox<String>();
    orders(bus)
        .consumer(subscription)
        .concurrency(8)
        .start(inbox)
        .ready()
        .toCompletableFuture()
        .join();
    return inbox;
  }

  private static void assertInOrder(Inbox<String> inbox) {
    Map<String, List<String>> states =
        Stream.generate(inbox::take)
            .limit((long) ORDERS * STATES.size())
            .collect(
                Collectors.groupingBy(
                    Message::key, Collectors.mapping(Message::value, Collectors.toList())));
    assertThat(states.values()).hasSize(ORDERS).containsOnly(STATES);
  }

  @Test
  void aViewIsReadDuringAPartitionAndCatchesUpAfterIt(TestNetwork network) {
    Table<String> prices = network.table("pricing", "prices", Codec.utf8());
    prices.put("tea", "old").toCompletableFuture().join();
    TableView<String> view =
        network.table("shop", "prices", Codec.utf8()).view().toCompletableFuture().join();

    network.partition("shop");
    prices.put("tea", "new").toCompletableFuture().join();
    assertThat(view.get("tea")).isEqualTo("old");
    network.heal();

    network.awaitValue(view, "tea", "new");
  }

  @Test
  void ordersStayInOrderAcrossReplicasAndRestarts(TestNetwork network, EventBus billing) {
    String keeper = network.keepOrdered();
    billing.catalogue().declare(TopicDefinition.of("orders")).toCompletableFuture().join();
    Inbox<String> running = consume(billing, "running");

    publishAll(network.bus("first"), "created");
    publishAll(network.bus("second"), "paid");
    publishAll(network.restart("first"), "cancelled");

    assertInOrder(running);
    network.kill(keeper);
    network.restart(keeper);
    assertInOrder(consume(billing, "backlog"));
  }

  @Test
  @Tag("long")
  void ordersThatAlternateBetweenReplicasStayInOrder(TestNetwork network, EventBus billing) {
    network.keepOrdered("orders");
    Inbox<String> running = consume(billing, "running");

    int turn = 0;
    for (int order = 0; order < ORDERS; order++) {
      for (String state : STATES) {
        String replica = "replica" + turn % 2;
        EventBus bus = ++turn % 101 == 0 ? network.restart(replica) : network.bus(replica);
        orders(bus).publish(state, Meta.key("order" + order)).toCompletableFuture().join();
      }
    }

    assertInOrder(running);
    assertInOrder(consume(billing, "backlog"));
  }

  @Test
  @Tag("long")
  void aGroupKeepsTheOrderThroughTheLossOfItsLeaderAndOfADisk(
      TestNetwork network, EventBus billing) {
    List<String> keepers = network.keepOrdered(3, "orders");
    publishAll(network.bus("first"), "created");
    String leaderId = orders(billing).status().toCompletableFuture().join().leader().orElseThrow();
    String leader =
        keepers.stream()
            .filter(name -> network.bus(name).id().equals(leaderId))
            .findAny()
            .orElseThrow();

    network.kill(leader);
    publishAll(network.bus("second"), "paid");
    network.wipe(leader);
    network.awaitReplicated(orders(billing));
    network.kill(keepers.get((keepers.indexOf(leader) + 1) % keepers.size()));
    publishAll(network.restart("first"), "cancelled");

    assertInOrder(consume(billing, "backlog"));
  }

  @Test
  void oneCallMakesABusKeepAnOrderedTopic(TestNetwork network) {
    assertThatThrownBy(() -> network.keepOrdered(8)).hasMessageContaining("1 to 7 keepers");
    EventBus shop = network.start("shop", builder -> builder.keepOrdered("orders"));

    assertThat(orders(shop).publish("tea").toCompletableFuture().join().offset()).isOne();
    assertThat(shop.peer().settings()).containsEntry("kaiku.durable.catalogue.enabled", "\"off\"");
  }
}
