package io.kaiku.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.TopicCatalogue;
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
  void onlyAStatedAgeLetsKafkaDeleteEvents() {
    TopicCatalogue catalogue = start("shop").catalogue();
    TopicDefinition week = TopicDefinition.of(name).withMaxAge(Duration.ofDays(7));
    try (var notes = new CapturedLog(Level.INFO, TopicAdmin.class.getName())) {
      Wait.value(catalogue.declare(TopicDefinition.of(name)));
      assertRetention("-1");
      assertThat(notes.hasLine(name, "without a limit of age")).isTrue();
    }
    Wait.value(catalogue.declare(week));

    assertThat(Wait.value(catalogue.change(name, it -> week)).autoMaxAge()).isFalse();
    assertRetention("604800000");
    assertThat(Wait.value(catalogue.find(name)).orElseThrow().autoMaxAge()).isFalse();
    Wait.value(catalogue.declare(week));
    assertThat(hasWarned("has not handled")).isFalse();
    Wait.value(catalogue.declare(TopicDefinition.of(name)));
    assertWarned(name, "even if a subscription has not handled");

    String month = "\nkaiku.durable.topics." + name + ".max-age = 30d";
    assertThat(
            List.of(
                catalogue.declare(week.withMaxAge(Duration.ofDays(30))),
                catalogue.declare(week.withAutoMaxAge()),
                start("billing", settings() + month).catalogue().declare(TopicDefinition.of(name))))
        .allSatisfy(
            declaration ->
                assertThat(Wait.failure(declaration))
                    .isInstanceOf(DurableException.Refused.class)
                    .hasMessageContaining("less than"));

    Wait.value(catalogue.change(name, TopicDefinition::withAutoMaxAge));
    assertRetention("-1");
  }

  private void assertRetention(String milliseconds) {
    for (String topic : List.of(name, dead())) {
      assertThat(kafka.configOf(topic)).containsEntry("retention.ms", milliseconds);
    }
  }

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
