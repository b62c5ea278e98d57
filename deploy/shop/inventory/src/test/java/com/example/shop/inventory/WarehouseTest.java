package com.example.shop.inventory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.example.shop.api.Inventory;
import io.kaiku.streams.CallException;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.testkit.TestNetwork;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.TestConfiguration;
import org.springframework.context.annotation.Bean;

/** Calls the service from a second bus, as the orders service does. */
@SpringBootTest(webEnvironment = SpringBootTest.WebEnvironment.NONE)
class WarehouseTest {
  @TestConfiguration
  static class InMemory {
    @Bean
    TestNetwork network() {
      return new TestNetwork();
    }

    @Bean
    EventBus bus(TestNetwork network) {
      network.keepOrdered();
      return network.bus("inventory");
    }
  }

  private final Inventory inventory;
  private final TestNetwork network;

  WarehouseTest(@Autowired TestNetwork network) {
    this.network = network;
    inventory = network.bus("orders").rpc().client(Inventory.class);
  }

  @Test
  void aReservationReducesTheStock() {
    int before = inventory.available("tea");

    assertThat(inventory.reserve("tea", 2)).isEqualTo(900);
    assertThat(inventory.available("tea")).isEqualTo(before - 2);
  }

  @Test
  void aPriceInTheTableReplacesTheListPrice(@Autowired PriceList prices) {
    var table = network.table("pricing", PriceList.TABLE, Codec.json(Long.class));

    table.put("teapot", 1_900L).toCompletableFuture().join();

    await()
        .atMost(Duration.ofMinutes(1))
        .untilAsserted(() -> assertThat(prices.of("teapot")).isEqualTo(1_900));
  }

  @ParameterizedTest
  @CsvSource({
    "teapot, 6, FAILED_PRECONDITION",
    "teapot, -1, INVALID_ARGUMENT",
    "cup, 1, NOT_FOUND"
  })
  void aRejectedReservationChangesNothing(String sku, int quantity, CallException.Code code) {
    assertThatThrownBy(() -> inventory.reserve(sku, quantity))
        .isInstanceOfSatisfying(CallException.class, e -> assertThat(e.code()).isEqualTo(code));
    assertThat(inventory.available("teapot")).isEqualTo(5);
  }
}
