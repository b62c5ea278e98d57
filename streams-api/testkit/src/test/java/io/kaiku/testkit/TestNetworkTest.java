package io.kaiku.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.streams.CallException;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.CallOptions;
import io.kaiku.streams.rpc.Request;
import io.kaiku.streams.rpc.RequestTopic;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

@ExtendWith(KaikuExtension.class)
class TestNetworkTest {
  private static EventTopic<Integer> orders(EventBus bus) {
    return bus.topic("orders", Codec.json(Integer.class));
  }

  private static RequestTopic<String, String> prices(EventBus bus) {
    return bus.requests("prices", Codec.utf8(), Codec.utf8());
  }

  private static void publish(EventBus bus, int from, int to) {
    IntStream.range(from, to).forEach(i -> orders(bus).publish(i).toCompletableFuture().join());
  }

  @Test
  void eventsAndRequestsNeedNoPortAndNoWait(EventBus shop, EventBus billing) {
    Inbox<Integer> billed = Inbox.of(orders(billing));
    prices(billing).respond(Request::from);

    publish(shop, 0, 3);

    assertThat(billed.takeValues(3)).containsExactly(0, 1, 2);
    assertThat(prices(shop).request("?").toCompletableFuture().join()).isEqualTo(shop.id());
    assertThat(shop.peer().addresses())
        .allMatch(address -> address.toString().startsWith("/memory/"));
  }

  @Test
  void keepersStopLastSoThatConsumersCanCommit() {
    CompletionStage<Boolean> consumerStoppedFirst;
    try (var network = new TestNetwork()) {
      EventBus keeper = network.bus(network.keep("orders"));
      EventBus billing = network.bus("billing");
      var billed = new Inbox<Integer>();
      orders(billing).durable().consumer("billing").start(billed);
      var unused = orders(billing).durable().publish(1);
      assertThat(billed.takeValues(1)).containsExactly(1);
      CompletableFuture<?> stopped = billing.peer().stopped().toCompletableFuture();
      consumerStoppedFirst = keeper.peer().stopped().thenApply(done -> stopped.isDone());
    }

    assertThat(consumerStoppedFirst.toCompletableFuture().join()).isTrue();
  }

  @Test
  void aPartitionStopsEventsAndRequestsUntilItHeals(TestNetwork network) {
    EventBus shop = network.bus("shop");
    Inbox<Integer> audited = Inbox.of(orders(network.bus("audit")));
    Inbox<Integer> billed = Inbox.of(orders(network.bus("billing")));
    prices(network.bus("billing")).respond(request -> "42");

    network.partition("billing");
    publish(shop, 0, 3);
    assertThat(audited.takeValues(3)).hasSize(3);
    assertThat(billed.size()).isZero();
    assertThatThrownBy(prices(shop).request("?").toCompletableFuture()::join)
        .hasCauseInstanceOf(CallException.NoResponders.class);

    network.heal();
    assertThat(billed.takeValues(3)).containsExactly(0, 1, 2);
    assertThat(prices(shop).request("?").toCompletableFuture().join()).isEqualTo("42");
  }

  @Test
  void aBusThatTheTestHasClosedIsStartedAgain(TestNetwork network) {
    EventBus closed = network.bus("shop");
    closed.close();

    network.bus("billing");

    assertThat(network.bus("shop"))
        .isNotSameAs(closed)
        .extracting(EventBus::id)
        .isEqualTo(closed.id());
  }

  @Test
  void aRestartKeepsTheIdAndTheOptions(TestNetwork network) {
    String id = network.start("billing", builder -> builder.dataCentre("us")).id();

    EventBus restarted = network.restart("billing");
    prices(restarted)
        .respond(request -> restarted.id() + restarted.peer().dataCentre(restarted.peer().id()));

    assertThat(
            prices(network.bus("shop"))
                .request("?", CallOptions.defaults().withTarget("billing"))
                .toCompletableFuture()
                .join())
        .isEqualTo(id + "us");
    assertThatThrownBy(() -> network.kill("biling")).hasMessageContaining("[billing, shop]");
  }

  @Test
  void theWorkOfAKilledMemberGoesToTheRestOfItsGroup(TestNetwork network) {
    var stuck = new Inbox<Integer>();
    var never = new CompletableFuture<Void>();
    var billed = new Inbox<Integer>();
    orders(network.bus("first"))
        .consumer()
        .group("billing")
        .concurrency(64)
        .start(
            message -> {
              stuck.on(message);
              never.get();
            });
    orders(network.bus("second")).consumer().group("billing").start(billed);
    publish(network.bus("shop"), 0, 64);
    stuck.take();

    network.kill("first");

    assertThat(billed.takeValues(64))
        .containsExactlyInAnyOrderElementsOf(IntStream.range(0, 64).boxed().toList());
    never.complete(null);
  }
}
