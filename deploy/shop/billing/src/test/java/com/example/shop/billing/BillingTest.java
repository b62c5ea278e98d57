package com.example.shop.billing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.example.shop.api.Basket;
import com.example.shop.api.Invoice;
import com.example.shop.api.Order;
import com.example.shop.api.Outcome;
import com.example.shop.api.Report;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Row;
import io.kaiku.streams.codec.Codec;
import io.kaiku.testkit.Inbox;
import io.kaiku.testkit.KaikuExtension;
import io.kaiku.testkit.TestNetwork;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;

/** Runs two replicas of the whole application in one test network. */
@ExtendWith(KaikuExtension.class)
class BillingTest {
  @Test
  @SuppressWarnings("try") // The replicas only have to run.
  void eachOrderIsBilledOnceWhileAReplicaStops(TestNetwork network) {
    EventBus shop = network.bus("orders");
    EventTopic<Order> orders = shop.topic(Order.TOPIC, Codec.json(Order.class));
    Inbox<Invoice> invoices = Inbox.of(shop.topic(Invoice.TOPIC, Codec.json(Invoice.class)));
    List<String> ids = IntStream.range(0, 100).mapToObj(String::valueOf).toList();

    try (var eu = startReplica(network, "eu", false)) {
      try (var us = startReplica(network, "us", false)) {
        ids.subList(0, 50).forEach(id -> place(orders, id));
      }
      ids.subList(50, 100).forEach(id -> place(orders, id));

      assertThat(invoices.takeValues(100))
          .allMatch(invoice -> invoice.cents() == 450)
          .extracting(Invoice::orderId)
          .containsExactlyInAnyOrderElementsOf(ids);
    }
    // Both replicas have finished their work, and closing delivers any further invoice.
    shop.close();
    assertThat(invoices.size()).isZero();
  }

  @Test
  @SuppressWarnings("try") // The replicas only have to run.
  void anotherReplicaTakesOverTheBasketsTheTimersAndTheReport(TestNetwork network) {
    network.keepOrdered();
    EventBus shop = network.bus("orders");
    Basket basket = shop.rpc().clientByKey(Basket.class).apply("customer");
    try (var eu = startReplica(network, "eu", true)) {
      basket.add("tea", 1);
      shop.timers(Outcome.TIMERS, Codec.json(Order.class))
          .schedule("1", Duration.ofMinutes(15), new Order("1", "tea", 1, 450))
          .toCompletableFuture()
          .join();
    }

    try (var us = startReplica(network, "us", true)) {
      network.advanceTimers(Duration.ofMinutes(15));

      assertThat(basket.add("tea", 2).units()).containsEntry("tea", 3);
      var reports = shop.table(Report.TABLE, Codec.json(Report.class));
      await()
          .untilAsserted(
              () ->
                  assertThat(
                          reports.get(Report.LATEST).toCompletableFuture().join().map(Row::value))
                      .contains(new Report(0, 1, "us")));
    }
  }

  private static ConfigurableApplicationContext startReplica(
      TestNetwork network, String dataCentre, boolean hasCheckout) {
    EventBus bus =
        network.start("billing-" + dataCentre, builder -> builder.dataCentre(dataCentre));
    return new SpringApplicationBuilder(BillingApplication.class)
        .web(WebApplicationType.NONE)
        .initializers(context -> context.getBeanFactory().registerSingleton("bus", bus))
        .run(
            "--kaiku.bus.data-centre=" + dataCentre,
            "--shop.decided-in=",
            "--shop.checkout=" + hasCheckout);
  }

  private static void place(EventTopic<Order> orders, String id) {
    orders.publish(new Order(id, "tea", 1, 450), Meta.key(id)).toCompletableFuture().join();
  }
}
