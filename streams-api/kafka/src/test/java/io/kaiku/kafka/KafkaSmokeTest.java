package io.kaiku.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.testkit.Inbox;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The life of one topic on a real broker that has the limits and ACLs of a managed service. */
@Tag("system")
class KafkaSmokeTest extends OneBrokerFixture {
  @Test
  void publishesConsumesAndResumesWithMinimumSegments() throws IOException {
    EventBus shop = start("shop");
    Wait.value(shop.catalogue().declare(TopicDefinition.of(name).withMaxAge(Duration.ofHours(8))));
    assertThat(kafka.configOf(name)).containsEntry("segment.ms", "14400000");
    assertThat(kafka.configOf(control())).containsEntry("segment.bytes", "52428800");
    assertWarned("refuses segment.ms=7200000", "beyond max-age");

    DurableTopic<String> topic = topicOf(shop);
    Wait.value(topic.createSubscription("audit", Start.beginning()));
    allowConsumer("billing", "billing");
    DurableTopic<String> atBilling = topicOf(startAs("billing"));
    var inbox = new Inbox<String>();
    List<String> handled = new ArrayList<>();
    for (int last : List.of(100, 200)) {
      publishNumbers(topic, last - 99, last);
      DurableConsumer consumer = atBilling.consumer("billing").start(inbox);
      handled.addAll(inbox.takeValues(100));
      consumer.close();
    }
    assertInOrder(handled, 200);
    assertInOrder(valuesOf(replay(atBilling, Start.beginning())), 200);
    assertThat(commitOf("billing").leaderEpoch()).contains(0);
    assertThat(Wait.value(atBilling.status()).subscriptions())
        .map(Object::toString)
        .containsExactly("audit (unknown)", "billing (0 consumers, lag 0)");

    kafka.configure(dead(), "retention.ms", "-1");
    Wait.value(
        shop.catalogue().change(name, it -> it.withMaxBytes(8 << 20).withDiscardOldest(true)));
    assertThat(kafka.configOf(dead()))
        .containsEntry("retention.ms", "-1")
        .containsEntry("retention.bytes", "8388608")
        .containsEntry("segment.bytes", "52428800");
  }
}
