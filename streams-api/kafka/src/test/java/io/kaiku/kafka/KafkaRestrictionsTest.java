package io.kaiku.kafka;

import static org.apache.kafka.common.acl.AclOperation.ALTER_CONFIGS;
import static org.apache.kafka.common.acl.AclOperation.CREATE;
import static org.apache.kafka.common.acl.AclOperation.DELETE;
import static org.apache.kafka.common.acl.AclOperation.DESCRIBE_CONFIGS;
import static org.apache.kafka.common.acl.AclOperation.READ;
import static org.apache.kafka.common.acl.AclOperation.WRITE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.bus.DeadLetter;
import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import io.kaiku.testkit.Inbox;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.common.resource.ResourceType;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Topics on a broker with policies and ACLs, and topics that an operator has created. */
@Tag("long")
class KafkaRestrictionsTest extends OneBrokerFixture {
  @Test
  void worksWithFixedProperties() {
    EventBus bus = start("shop");
    TopicDefinition brief = TopicDefinition.of(name).withMaxAge(Duration.ofHours(1));
    assertThat(Wait.failure(bus.catalogue().declare(brief)))
        .isInstanceOf(DurableException.Refused.class)
        .hasMessageContaining("retention.ms must be at least")
        .hasRootCauseInstanceOf(PolicyViolationException.class);

    assertThat(Wait.failure(bus.catalogue().declare(TopicDefinition.of(name))))
        .hasMessageContaining("state a max-age");

    Wait.value(bus.catalogue().declare(brief.withMaxAge(Duration.ofDays(7))));
    assertDelivers(topicOf(bus));
    assertWarned("refuses min.insync.replicas=1", "a property cannot be set");
    Wait.value(bus.catalogue().change(name, it -> it.withMaxAge(Duration.ofDays(2))));
    assertThat(Wait.failure(bus.catalogue().change(name, it -> brief)))
        .hasMessageContaining("retention.ms must be at least");
    for (String topic : List.of(name, dead())) {
      assertThat(kafka.configOf(topic)).containsEntry("retention.ms", "172800000");
    }
  }

  @Test
  void completesACreationThatMinimumSegmentsHaveInterrupted() {
    kafka.create(name, 1, Map.of("retention.ms", "3600000"));
    kafka.create(dead(), 1, Map.of("cleanup.policy", "compact"));

    EventBus shop = start("shop");
    assertThat(Wait.failure(shop.catalogue().declare(TopicDefinition.of(name))))
        .isInstanceOf(DurableException.Refused.class)
        .hasMessageContainingAll(dead(), "set its cleanup.policy to delete");
    kafka.configure(dead(), "cleanup.policy", "delete");
    DurableTopic<String> topic = declare(shop);

    assertThat(kafka.configOf(control())).containsEntry("cleanup.policy", "compact");
    assertWarned("has segment.ms=604800000", "set it to 900000");
    assertDelivers(topic);
  }

  @Test
  void namesTheTopicsToCreateByHand() throws IOException {
    kafka.create(name, 1, Map.of());
    allowConsumer("billing", "billing");
    kafka.allow("billing", ResourceType.TOPIC, name, WRITE);

    DurableTopic<String> topic = declare(startAs("billing"));
    assertWarned(dead() + " does not exist", "cleanup.policy=delete");
    assertThat(Wait.failure(topic.consumer("billing").start(message -> {}).ended()))
        .hasMessageContainingAll(control() + " does not exist", "cleanup.policy=compact");

    kafka.create(dead(), 1, Map.of());
    kafka.create(control(), 1, Map.of("cleanup.policy", "compact"));
    assertDelivers(topic);
  }

  @Test
  void aPublisherWithCredentialsSendsNoLiveEvents() throws IOException {
    kafka.create(name, 1, Map.of());
    kafka.allow("shop", ResourceType.TOPIC, name, WRITE, DESCRIBE_CONFIGS);
    List<String> seen = new CopyOnWriteArrayList<>();
    start("spy", "").topic(name, Codec.utf8()).subscribe(event -> seen.add(event.value()));
    var topic = startAs("shop").topic(name, Codec.utf8());
    Wait.value(topic.ready());

    Wait.value(topic.publish("stored"));
    Wait.value(topic.live().publish("live"));

    Wait.until("the live event has arrived", () -> seen.contains("live"));
    assertThat(seen).containsExactly("live");
    assertThatThrownBy(() -> topic.subscribe(event -> {})).hasMessageContaining("live-events = on");
  }

  @Test
  void expiresTheEventsOfATopicInSteadyUse() {
    EventBus bus = start("shop");
    Wait.value(bus.catalogue().declare(TopicDefinition.of(name).withMaxAge(Duration.ofHours(1))));
    assertThat(kafka.configOf(dead())).containsEntry("segment.ms", "900000");
    // Both times are scaled down, so that the hour lasts four seconds.
    for (String key : List.of("segment.ms", "retention.ms")) {
      kafka.configure(
          name, key, Long.toString(Long.parseLong(kafka.configOf(name).get(key)) / 900));
    }
    DurableTopic<String> topic = topicOf(bus);
    Wait.value(topic.publish("first"));

    Wait.until(
        "the first event has expired",
        () -> {
          Wait.value(topic.publish("later"));
          return !valuesOf(replay(topic, Start.beginning())).contains("first");
        });
  }

  @Test
  void aPublisherAndAConsumerNeedOnlyTheAclsOfTheManual() throws IOException {
    DurableTopic<String> unrestricted = declare("operator");
    Wait.value(unrestricted.createSubscription("audit", Start.beginning()));
    kafka.allow("shop", ResourceType.TOPIC, name, WRITE, DESCRIBE_CONFIGS);
    allowConsumer("billing", "billing");
    DurableTopic<String> atShop = declare(startAs("shop"));
    DurableTopic<String> atBilling = declare(startAs("billing"));

    Wait.value(atShop.publish("1", Meta.key("k")));
    DurableConsumer consumer = skipFirstEvent(atBilling, new Inbox<>());
    for (int request = 0; request < 2; request++) {
      assertThat(Wait.value(atBilling.deadLetters().status()).lastOffset()).isOne();
    }
    consumer.close();
    Wait.value(atBilling.resetSubscription("billing", Start.now()));
    Wait.value(atBilling.deleteSubscription("billing"));
    assertWarned("is deleted", "needs Delete on that group");

    for (CompletionStage<?> denied :
        List.of(
            atBilling.publish("forged"),
            atBilling.skip("audit", "1"),
            atBilling.resetSubscription("audit", Start.now()),
            atBilling.deleteSubscription("audit"),
            atShop.replay(Start.beginning()).forEach(message -> {}),
            atShop.consumer("billing").start(message -> {}).ended())) {
      assertThat(Wait.failure(denied))
          .isInstanceOfSatisfying(DurableException.class, it -> assertThat(it.isDenied()).isTrue())
          .hasMessageContaining("Kafka denies access");
    }
    assertThat(Wait.value(unrestricted.status()).subscriptions())
        .map(Object::toString)
        .containsExactly("audit (0 consumers, lag 1)");
  }

  @Test
  void anOperatorNeedsOnlyTheAclsOfTheManual() throws IOException {
    allowConsumer("shop", "");
    kafka.allow("shop", ResourceType.TOPIC, dead(), READ);
    for (String topic : List.of(name, dead(), control())) {
      kafka.allow("shop", ResourceType.TOPIC, topic, CREATE, ALTER_CONFIGS, DELETE);
    }
    for (String topic : List.of(name, dead())) {
      kafka.allow("shop", ResourceType.GROUP, topic + ":", READ, DELETE);
    }
    EventBus operator = startAs("shop");
    DurableTopic<String> topic = declare(operator);
    Wait.value(operator.catalogue().change(name, it -> it.withMaxAge(Duration.ofDays(1))));
    assertThat(Wait.value(operator.catalogue().find(name))).isPresent();
    Wait.value(topic.createSubscription("billing", Start.now()));
    Wait.value(topicOf(start("publisher")).publish("1", Meta.key("k")));

    var calls = new Inbox<String>();
    DurableConsumer consumer = skipFirstEvent(topic, calls);
    var letters = new Inbox<DeadLetter>();
    DurableConsumer alerts = topic.deadLetters().consumer("alerts").start(letters);
    Wait.value(topic.retryDeadLetters(List.of(letters.take())));
    assertThat(calls.takeAcknowledgeable().acknowledge()).isTrue();
    network.awaitCaughtUp(topic.deadLetters(), "alerts");
    alerts.close();
    consumer.close();

    Wait.value(topic.resetSubscription("billing", Start.beginning()));
    Wait.value(topic.deleteSubscription("billing"));
    assertThat(Wait.value(operator.catalogue().delete(name))).isTrue();
    assertThat(hasWarned("this client")).isFalse();
  }

  @Test
  void aChangeOfCopiesFailsWithoutTheRightsOnAllThreeTopics() throws IOException {
    var unused = declare("operator");
    for (String topic : List.of(name, dead())) {
      kafka.allow("shop", ResourceType.TOPIC, topic, WRITE, DESCRIBE_CONFIGS, ALTER_CONFIGS);
    }

    assertThat(Wait.failure(startAs("shop").catalogue().change(name, it -> it.withCopies(0))))
        .hasMessageContaining(control());
  }

  private DurableConsumer skipFirstEvent(DurableTopic<String> topic, Inbox<String> calls) {
    DurableConsumer consumer = topic.consumer("billing").startAcknowledging(calls::on);
    calls.takeAcknowledgeable().retryAfter(Duration.ofHours(1), "no stock");
    network.awaitBlocked(topic, "billing", "k");
    assertThat(Wait.value(topic.skip("billing", "1"))).isTrue();
    network.awaitCaughtUp(topic, "billing");
    return consumer;
  }

  private static void assertDelivers(DurableTopic<String> topic) {
    Wait.value(topic.publish("1"));
    var inbox = new Inbox<String>();
    topic.consumer("billing").start(inbox);
    assertThat(inbox.take().value()).isEqualTo("1");
  }
}
