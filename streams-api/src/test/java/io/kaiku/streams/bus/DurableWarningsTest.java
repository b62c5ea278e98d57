package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.streams.KaikuException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.CapturedLog;
import io.kaiku.streams.testing.MemoryBuses;
import io.kaiku.streams.topic.TopicRules;
import io.kaiku.streams.topic.Verdict;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Uses of durable topics that do not have the expected effect are logged. */
@ResourceLock(CapturedLog.LOCK)
class DurableWarningsTest {
  private static final MemoryBuses BUSES = new MemoryBuses();
  private static final EventBus BUS =
      BUSES.start("eu", "uplink.serve.enabled = on, durable.topics.readings.max-age = 1d");

  @AfterAll
  static void close() {
    BUSES.close();
  }

  @Test
  void aValidatorThatStoredEventsBypass() {
    TopicRules rules =
        TopicRules.signed().withValidator(any -> CompletableFuture.completedFuture(Verdict.REJECT));
    try (var log = new CapturedLog()) {
      var unused = BUS.topic("checked", Codec.utf8(), rules).durable();

      log.awaitLine("the validator of topic checked");
    }
  }

  @Test
  void aRecipientThatLosesItsKeyWhenItStops() {
    try (var log = new CapturedLog()) {
      BUS.postbox("drafts", Codec.utf8()).receive(message -> {}).close();

      log.awaitLine("drafts.postbox", "a new PeerId at each start");
    }
  }

  @Test
  void aDeviceThatPublishesToATopicInTheDurableSettingsOfItsRelay() {
    EventBus device =
        BUSES.start("eu", "uplink.relays = [\"" + BUS.peer().addresses().getFirst() + "\"]");
    try (var log = new CapturedLog()) {
      assertThat(Orders.failureOf(device.topic("readings", Codec.utf8()).publish("21.5")))
          .isInstanceOf(KaikuException.PublishRefused.class);

      log.awaitLine(device.id(), "on topic readings", "by the relay's settings");
    }
  }
}
