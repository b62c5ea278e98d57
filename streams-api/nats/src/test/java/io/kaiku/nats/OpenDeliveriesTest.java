package io.kaiku.nats;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.Start;
import io.nats.client.Connection;
import io.nats.client.ConsumerContext;
import io.nats.client.Message;
import io.nats.client.Subscription;
import io.nats.client.api.AckPolicy;
import io.nats.client.api.ConsumerConfiguration;
import io.nats.client.api.DeliverPolicy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What happens to delivered messages before they are acknowledged. */
class OpenDeliveriesTest extends StreamFixture {
  @BeforeEach
  void createStream() throws Exception {
    call("STREAM.CREATE.t", "{'subjects': ['t.>']}");
  }

  private static ConsumerConfiguration.Builder durable() {
    return ConsumerConfiguration.builder().durable("c").ackWait(Duration.ofHours(1));
  }

  private ConsumerContext declare(ConsumerConfiguration.Builder config) throws Exception {
    return client.getStreamContext("t").createOrUpdateConsumer(config.build());
  }

  private static List<Message> take(ConsumerContext consumer, int count) throws Exception {
    List<Message> messages = new ArrayList<>();
    for (int pulls = 0; messages.size() < count; pulls++) {
      assertThat(pulls).as("pulls").isLessThan(count + 3);
      Message message = consumer.next(TIMEOUT);
      if (message != null) { // A pull ends when the gateway renews its member.
        messages.add(message);
      }
    }
    return messages;
  }

  @Test
  void gatewaysDivideMaxAckPending() throws Exception {
    declare(durable().maxAckPending(8));
    List<Connection> workers = List.of(client, connect(gateway("b")));
    List<Subscription> inboxes = new ArrayList<>();
    for (Connection worker : workers) {
      inboxes.add(subscribe(worker, worker.createInbox()));
      worker.publish("$JS.API.CONSUMER.MSG.NEXT.t.c", inboxes.getLast().getSubject(), bytes(100));
    }
    Wait.until(
        "both have half of the keys",
        () ->
            Wait.value(topic("a", "t").durable().status())
                    .subscriptions()
                    .getFirst()
                    .members()
                    .stream()
                    .filter(member -> member.buckets() == 32)
                    .count()
                == 2);
    publish("t.a", 128);

    for (int at = 0; at < 2; at++) {
      for (int i = 0; i < 3; i++) {
        assertThat(inboxes.get(at).nextMessage(TIMEOUT)).isNotNull();
      }
      inboxes.get(at).nextMessage(TIMEOUT).ackSync(TIMEOUT);
      assertThat(inboxes.get(at).nextMessage(TIMEOUT)).isNotNull();
      assertThat(workers.get(at).jetStreamManagement().getConsumerInfo("t", "c").getNumAckPending())
          .isEqualTo(4);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"description", "ack_wait", "max_ack_pending"})
  void anUpdateRepeatsNoOpenDelivery(String field) throws Exception {
    publish("t.a", 6);
    List<Message> held = take(declare(durable()), 5);

    ConsumerContext updated =
        declare(
            switch (field) {
              case "description" -> durable().description("new");
              case "ack_wait" -> durable().ackWait(Duration.ofHours(2));
              default -> durable().maxAckPending(100);
            });

    assertThat(text(take(updated, 1).getFirst())).isEqualTo("6");
    for (Message message : held) {
      message.ackSync(TIMEOUT);
    }
    assertThat(updated.getConsumerInfo().getNumAckPending()).isOne();
  }

  @Test
  void aNewLimitOfAttemptsAppliesOnceTheOpenDeliveriesAreSettled() throws Exception {
    publish("t.a", 2);
    Message held = take(declare(durable().maxDeliver(1)), 1).getFirst();
    ConsumerContext updated = declare(durable().maxDeliver(2));

    held.ackSync(TIMEOUT);
    take(updated, 1).getFirst().nak();

    Message again = take(updated, 1).getFirst();
    assertThat(text(again) + " " + again.metaData().deliveredCount()).isEqualTo("2 2");
  }

  @Test
  void aHigherLimitOfOpenDeliveriesAppliesOnceTheOldOneIsReached() throws Exception {
    publish("t.a", 4);
    Message held = take(declare(durable().maxAckPending(1)), 1).getFirst();
    ConsumerContext updated = declare(durable().maxAckPending(3));

    held.ackSync(TIMEOUT);

    assertThat(take(updated, 3)).map(GatewayFixture::text).containsExactly("2", "3", "4");
  }

  /** After three seconds without a pull, the gateway's member ends with the deadline. */
  @ParameterizedTest
  @ValueSource(ints = {1, 4})
  void aLateAcknowledgementOfAllCoversTheEarlierDeliveries(int waitS) throws Exception {
    publish("t.a", 5);
    ConsumerContext consumer =
        declare(durable().ackPolicy(AckPolicy.All).ackWait(Duration.ofSeconds(waitS)));
    Message last = take(consumer, 5).getLast();
    long overdueNanos = System.nanoTime() + Duration.ofSeconds(waitS + 1L).toNanos();
    Wait.until("their deadline has passed", () -> System.nanoTime() - overdueNanos > 0);

    last.ack();

    Wait.untilAsserted(
        () ->
            assertThat(consumer.getConsumerInfo().getAckFloor().getStreamSequence()).isEqualTo(5));
  }

  @Test
  void theFloorStaysBelowTheFirstOpenDelivery() throws Exception {
    publish("t.a", 10);
    ConsumerContext consumer = declare(durable());
    List<Message> messages = take(consumer, 10);

    for (Message message : messages.subList(1, 10)) {
      message.ackSync(TIMEOUT);
    }
    assertThat(consumer.getConsumerInfo().getAckFloor().getConsumerSequence()).isZero();

    messages.getFirst().ackSync(TIMEOUT);
    assertThat(consumer.getConsumerInfo().getAckFloor().getConsumerSequence()).isEqualTo(10);
  }

  @Test
  void aConsumerMayStartBeyondTheEnd() throws Exception {
    ConsumerContext consumer =
        declare(durable().deliverPolicy(DeliverPolicy.ByStartSequence).startSequence(3));

    publish("t.a", 4);

    assertThat(take(consumer, 2)).map(GatewayFixture::text).containsExactly("3", "4");

    Wait.value(topic("a", "t").durable().resetSubscription("c", Start.beginning()));
    assertThat(text(take(consumer, 1).getFirst())).isEqualTo("1");
  }
}
