package io.kaiku.uplink.actor;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class KeyOrderTest {
  private final KeyOrder order = new KeyOrder();

  private boolean start(long number, String key) {
    order.onStarted(number);
    return order.awaitTurn("readings", key, number);
  }

  @Test
  void aFailureStopsOnlyTheLaterEventsOfItsKey() {
    assertThat(start(1, "boiler")).isTrue();
    assertThat(start(2, "pump")).isTrue();
    var waiting = CompletableFuture.supplyAsync(() -> start(3, "boiler"));
    order.onEnded(1, false);
    assertThat(waiting.join()).isFalse();
    order.onEnded(3, false);
    order.onEnded(2, true);

    assertThat(start(4, "pump")).isTrue();
    assertThat(start(5, "boiler")).isFalse();
  }

  @Test
  void aSkippedMessageStopsAllKeys() {
    assertThat(start(2, "boiler")).isFalse();
  }
}
