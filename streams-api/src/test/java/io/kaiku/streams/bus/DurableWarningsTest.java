package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigUtil;
import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.HandlerRole;
import io.kaiku.streams.testing.TestBuses;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Uses of durable topics that do not have the expected effect are logged. */
@ResourceLock(CapturedLog.LOCK)
class DurableWarningsTest {
  @AutoClose private static final TestBuses BUSES = new TestBuses();
  private static final EventBus BUS =
      BUSES.start("eu", "uplink.serve.enabled = on, durable.topics.readings.max-age = 1d");

  private record InRole(String role, List<Integer> taken)
      implements MessageHandler<Integer>, HandlerRole {
    @Override
    public void on(Message<Integer> message) {
      taken.add(message.value());
    }
  }

  @Test
  void aConsumerOfOneSubtypeLeavesAllEventsToAConsumerOfAll(@TempDir Path directory) {
    try (var log = new CapturedLog();
        EventBus keeper = BUSES.start("eu", Orders.keptIn(directory));
        EventBus service = BUSES.start("eu", "", keeper)) {
      List<Integer> all = new CopyOnWriteArrayList<>();
      List<Integer> paid = new CopyOnWriteArrayList<>();
      Wait.value(Orders.of(service).consumer("billing").start(new InRole("Paid", paid)).ready());
      Wait.value(Orders.of(service).consumer("billing").start(new InRole("", all)).ready());
      log.awaitLine("subscription billing", "consumer for Paid and one for all events");

      Orders.publish(service, 1, 100);

      Wait.until("all are handled", () -> all.size() + paid.size() >= 100);
      assertThat(paid).isEmpty();
    }
  }

  @Test
  @Tag("system")
  void eventsWaitWhileConsumersTakeDifferentSubtypes(@TempDir Path directory) {
    try (var log = new CapturedLog();
        EventBus keeper = BUSES.start("eu", Orders.keptIn(directory))) {
      List<Integer> paid = new CopyOnWriteArrayList<>();
      List<Integer> shipped = new CopyOnWriteArrayList<>();
      var old = Orders.of(keeper).consumer("billing").start(new InRole("Paid", paid));
      Wait.value(old.ready());
      var next = Orders.of(keeper).consumer("billing").start(new InRole("Shipped", shipped));
      log.awaitLine("consumer for Paid and one for Shipped");
      Orders.publish(keeper, 1, 100);
      Wait.value(next.ready());

      old.close();

      Wait.until("all are handled", () -> shipped.size() + paid.size() >= 100);
      assertThat(paid).isEmpty();
    }
  }

  @Test
  void aRelayThatRestartsWhileTheKeepersAreDown(@TempDir Path data, @TempDir Path store) {
    String settings =
        "uplink.serve.enabled = on, node.data-folder = " + ConfigUtil.quoteString(data.toString());
    try (EventBus keeper = BUSES.start("eu", Orders.keptIn(store));
        EventBus relay = BUSES.start("eu", settings, keeper)) {
      Wait.value(Orders.of(relay).status());
    }

    try (EventBus relay = BUSES.start("eu", settings);
        EventBus device =
            BUSES.start(
                "eu", "uplink.relays = [\"" + relay.peer().addresses().getFirst() + "\"]")) {
      relay.topic("orders", Codec.utf8()).subscribe(event -> {});

      assertThat(Orders.failureOf(device.topic("orders", Codec.utf8()).publish("1")))
          .hasMessageContaining("kept until recently");
    }
  }

  @Test
  void aDeviceThatPublishesToATopicInTheDurableSettingsOfItsRelay() {
    EventBus device =
        BUSES.start("eu", "uplink.relays = [\"" + BUS.peer().addresses().getFirst() + "\"]");
    try (var log = new CapturedLog()) {
      assertThat(Orders.failureOf(device.topic("readings", Codec.utf8()).publish("21.5")))
          .isInstanceOf(KaikuException.PublishRefused.class);

      log.awaitLine(device.id(), "on topic readings", "by the uplink server's settings");
    }
  }
}
