package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigUtil;
import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.HandlerRole;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.topic.TopicRules;
import io.kaiku.streams.topic.Verdict;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Uses of durable topics that do not have the expected effect are logged. */
@ResourceLock(CapturedLog.LOCK)
class DurableWarningsTest {
  @AutoClose private static final TestBuses BUSES = new TestBuses();
  private static final EventBus BUS =
      BUSES.start("eu", "uplink.serve.enabled = on, durable.topics.readings.max-age = 1d");

  @Test
  void aValidatorThatStoredEventsBypass() {
    TopicRules rules =
        TopicRules.signed().withValidator(any -> CompletableFuture.completedFuture(Verdict.REJECT));
    try (var log = new CapturedLog()) {
      var unused = BUS.topic("checked", Codec.utf8(), rules).durable();

      log.awaitLine("the validator of topic checked");
    }
  }

  private record InRole(String role) implements MessageHandler<Integer>, HandlerRole {
    @Override
    public void on(Message<Integer> message) {}
  }

  @Test
  void consumersThatShareASubscriptionInDifferentRoles(@TempDir Path directory) {
    try (var log = new CapturedLog();
        EventBus keeper = BUSES.start("eu", Orders.keptIn(directory));
        EventBus service = BUSES.start("eu", "", keeper)) {
      Orders.of(service).consumer("billing").start(new InRole("Paid"));
      Orders.of(service).consumer("billing").start(message -> {});

      log.awaitLine("subscription billing", "for Paid", "for all events");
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
