package com.example.shop.orders;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.when;

import com.example.shop.api.Inventory;
import com.example.shop.api.Order;
import com.example.shop.api.Outcome;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.CallException;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import io.kaiku.testkit.Inbox;
import io.kaiku.testkit.TestNetwork;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.TestConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.http.HttpStatus;
import org.springframework.http.MediaType;
import org.springframework.test.web.servlet.assertj.MockMvcTester;
import org.springframework.test.web.servlet.assertj.MvcTestResult;
import org.springframework.web.context.WebApplicationContext;

/** Tests the HTTP API, with a second bus in the place of the other services. */
@SpringBootTest
class OrderControllerTest {
  @TestConfiguration
  static class InMemory {
    @Bean
    TestNetwork network() {
      return new TestNetwork();
    }

    @Bean
    EventBus bus(TestNetwork network) {
      network.keepOrdered(Order.TOPIC);
      return network.bus("orders");
    }
  }

  /** In the shop, the billing service declares these. */
  @TestConfiguration
  static class Tables {
    @Bean
    TopicDefinition unpaid() {
      return TopicDefinition.table(Outcome.TIMERS);
    }

    @Bean
    TopicDefinition outcomes() {
      return TopicDefinition.table(Outcome.TABLE);
    }
  }

  private final Inventory inventory = mock(Inventory.class);
  private final TestNetwork network;
  private final MockMvcTester http;

  @Autowired
  OrderControllerTest(TestNetwork network, WebApplicationContext context) {
    this.network = network;
    this.http = MockMvcTester.from(context);
  }

  @BeforeEach
  void startInventory() {
    var unused = network.bus("others").rpc().serve(Inventory.class, inventory);
  }

  @AfterEach
  void stopOtherServices() {
    network.bus("others").close();
  }

  @Test
  void anOrderIsStoredWithItsIdAsTheKey() {
    when(inventory.reserve("tea", 2)).thenReturn(900L);

    MvcTestResult response = orderTea();

    var orders = new Inbox<Order>();
    var topic = network.bus("others").topic(Order.TOPIC, Codec.json(Order.class));
    var unused = topic.durable().consumer("test").start(orders);
    Message<Order> published = orders.take();
    while (published.value().cents() != 900) { // another test has placed it
      published = orders.take();
    }
    assertThat(published.value()).isEqualTo(new Order(published.key(), "tea", 2, 900));
    assertThat(response).hasStatus(HttpStatus.CREATED).bodyText().contains(published.key());
    assertThat(http.get().uri("/actuator/metrics/kaiku.rpc.client")).bodyText().contains("reserve");
  }

  @Test
  void aPaymentCancelsTheTimerOfItsOrder() {
    var unpaid = network.bus("others").timers(Outcome.TIMERS, Codec.json(Order.class));
    String id =
        Codec.json(Order.class)
            .decode(Bytes.wrap(orderTea().getResponse().getContentAsByteArray()))
            .id();
    assertThat(unpaid.get(id).toCompletableFuture().join()).isPresent();

    assertThat(http.post().uri("/orders/{id}/payment", id)).bodyText().isEqualTo("\"PAID\"");

    assertThat(unpaid.get(id).toCompletableFuture().join()).isEmpty();
    assertThat(http.post().uri("/orders/unknown/payment")).hasStatus(HttpStatus.NOT_FOUND);
  }

  @Test
  void anOrderBeyondTheStockIsAConflict() {
    when(inventory.reserve("tea", 2))
        .thenThrow(new CallException(CallException.Code.FAILED_PRECONDITION, "only 1 in stock"));

    assertThat(orderTea()).hasStatus(HttpStatus.CONFLICT).bodyText().contains("only 1 in stock");
  }

  @Test
  void withoutTheInventoryServiceOrdersFailButThisServiceStaysReady() {
    network.stop("others");

    assertThat(orderTea()).hasStatus(HttpStatus.SERVICE_UNAVAILABLE);
    assertThat(http.get().uri("/actuator/health/readiness")).hasStatusOk();
  }

  private MvcTestResult orderTea() {
    return http.post()
        .uri("/orders")
        .contentType(MediaType.APPLICATION_JSON)
        .content("{\"sku\": \"tea\", \"quantity\": 2}")
        .exchange();
  }
}
