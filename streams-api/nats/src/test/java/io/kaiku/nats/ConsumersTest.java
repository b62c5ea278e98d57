package io.kaiku.nats;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.DurableTopic;
import io.nats.client.Connection;
import io.nats.client.ConsumerContext;
import io.nats.client.IterableConsumer;
import io.nats.client.Message;
import io.nats.client.Subscription;
import io.nats.client.api.AckPolicy;
import io.nats.client.api.ConsumerConfiguration;
import io.nats.client.api.ConsumerInfo;
import io.nats.client.impl.Headers;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests the kinds of consumers, their order, and the counters on which programs stop. */
class ConsumersTest extends StreamFixture {
  private static final Duration HOUR = Duration.ofHours(1);

  @BeforeEach
  void createStream() throws Exception {
    call("STREAM.CREATE.t", "{'subjects': ['t', 't.>']}");
  }

  private static ConsumerConfiguration.Builder durable() {
    return ConsumerConfiguration.builder().durable("c").ackWait(HOUR);
  }

  private ConsumerContext create(ConsumerConfiguration.Builder config) throws Exception {
    return client.getStreamContext("t").createOrUpdateConsumer(config.build());
  }

  private static Message pullWithoutWaiting(Connection from) throws Exception {
    Subscription inbox = subscribe(from, from.createInbox());
    from.publish("$JS.API.CONSUMER.MSG.NEXT.t.c", inbox.getSubject(), bytes("{\"no_wait\": true}"));
    return inbox.nextMessage(TIMEOUT);
  }

  @Test
  void oneUnacknowledgedMessageKeepsTheOrderAlsoAcrossGateways() throws Exception {
    publish("t.a", 70);
    List<ConsumerContext> workers =
        List.of(
            create(durable().maxAckPending(1)), connect(gateway("b")).getConsumerContext("t", "c"));
    Queue<String> handled = new ConcurrentLinkedQueue<>();

    for (ConsumerContext worker : workers) {
      closing(
          worker.consume(
              message -> {
                handled.add(text(message));
                if (text(message).equals("2") && message.metaData().deliveredCount() == 1) {
                  message.nakWithDelay(Duration.ofMillis(500));
                } else {
                  message.ack();
                }
              }));
    }

    network.awaitCaughtUp(topic("a", "t").durable(), "c");
    List<String> expected = new ArrayList<>(numbers(70));
    expected.add(1, "2");
    assertThat(handled).containsExactlyElementsOf(expected);
  }

  @Test
  void theCountersSayFinishedOnlyAtTheEnd() throws Exception {
    publish("t.a", 9);
    for (int i = 0; i < 2; i++) {
      client.jetStream().publish("t.a", new Headers().add("Nats-Msg-Id", "b"), bytes("10"));
    }
    publish("t.b", 1);
    ConsumerContext consumer = create(durable().filterSubject("t.a"));
    List<Message> messages = new ArrayList<>();
    while (messages.size() < 10) {
      messages.add(consumer.next(TIMEOUT));
    }

    assertThat(messages.subList(0, 9)).allMatch(message -> message.metaData().pendingCount() > 0);
    assertThat(messages.getLast().metaData().pendingCount()).isZero();
    for (Message message : messages.subList(1, 10)) {
      message.ackSync(TIMEOUT);
    }
    ConsumerInfo info = consumer.getConsumerInfo();
    assertThat(
            List.of(
                info.getAckFloor().getStreamSequence(),
                info.getNumAckPending(),
                info.getNumPending()))
        .containsExactly(0L, 1L, 0L);
    assertThat(pullWithoutWaiting(client).getStatus().getCode()).isEqualTo(404);
  }

  @Test
  void acknowledgingAllLeavesAnEarlierMessageThatWasDeliveredLater() throws Exception {
    for (String key : List.of("a", "a", "b", "c")) {
      client.jetStream().publish("t.a", new Headers().add("Kaiku-Key", key), null);
    }
    ConsumerContext consumer = create(durable().ackPolicy(AckPolicy.All));
    List<Message> first =
        List.of(consumer.next(TIMEOUT), consumer.next(TIMEOUT), consumer.next(TIMEOUT));
    first.getFirst().ack();
    assertThat(consumer.next(TIMEOUT).metaData().streamSequence()).isEqualTo(2);

    first.getLast().ackSync(TIMEOUT);

    ConsumerInfo info = consumer.getConsumerInfo();
    assertThat(List.of(info.getAckFloor().getStreamSequence(), info.getNumAckPending()))
        .containsExactly(1L, 1L);
  }

  @Test
  void aPullWithoutWaitingFindsTheBacklogThatAnotherGatewayHolds() throws Exception {
    publish("t.a", 100);
    create(durable()).next(TIMEOUT).ackSync(TIMEOUT);
    Connection other = connect(gateway("b"));
    Set<String> drained = new HashSet<>();

    Message next = pullWithoutWaiting(other);
    while (!next.isStatusMessage() || next.getStatus().getCode() != 404) {
      if (!next.isStatusMessage()) {
        drained.add(text(next));
        next.ack();
      }
      next = pullWithoutWaiting(other);
    }

    assertThat(drained).hasSize(99);
  }

  @Test
  void delayedRejectionsCountOnlyTowardsMaxAckPending() throws Exception {
    publish("t.a", 1_101);
    IterableConsumer messages = closing(create(durable().maxAckPending(4_000)).iterate());

    for (int i = 0; i < 1_100; i++) {
      messages.nextMessage(TIMEOUT).nakWithDelay(HOUR);
    }
    client.jetStream().publish("t.a", bytes("new"));

    assertThat(List.of(text(messages.nextMessage(TIMEOUT)), text(messages.nextMessage(TIMEOUT))))
        .containsExactly("1101", "new");
  }

  @Test
  void aPurgeFreesThePlaceOfADelayedRejection() throws Exception {
    publish("t.a", 1);
    BlockingQueue<Message> messages = new LinkedBlockingQueue<>();
    closing(create(durable().maxAckPending(1)).consume(messages::add));
    messages.poll(TIMEOUT.toSeconds(), TimeUnit.SECONDS).nakWithDelay(HOUR);
    client.flush(TIMEOUT);

    call("STREAM.PURGE.t", "{}");
    client.jetStream().publish("t.a", bytes("new"));

    assertThat(text(messages.poll(TIMEOUT.toSeconds(), TimeUnit.SECONDS))).isEqualTo("new");
  }

  @Test
  void aPushConsumerFollowsItsSubscriberToAnotherGateway() throws Exception {
    Connection other = connect(gateway("b"));
    for (String policy : List.of("explicit", "none")) {
      call(
          "CONSUMER.CREATE.t." + policy,
          "{'config': {'durable_name': 'POLICY', 'ack_policy': 'POLICY', 'deliver_subject': 'to.POLICY', 'deliver_group': 'g'}}"
              .replace("POLICY", policy));
    }
    Subscription first = client.subscribe("to.*", "g");
    publish("t.a", 1);
    for (int i = 0; i < 2; i++) {
      first.nextMessage(TIMEOUT).ackSync(TIMEOUT);
    }
    String rival =
        "{'config': {'durable_name': 'none', 'deliver_subject': 'other', 'deliver_group': 'g'}}";
    assertThat(send("CONSUMER.CREATE.t.none", json(rival)).toString()).contains("10013");
    gateway.close();

    Subscription second = other.subscribe("to.*", "g");
    other.jetStream().publish("t.a", bytes("2"));

    assertThat(List.of(second.nextMessage(TIMEOUT), second.nextMessage(TIMEOUT)))
        .extracting(message -> message.metaData().getConsumer() + " " + text(message))
        .containsExactlyInAnyOrder("explicit 2", "none 2");
  }

  @Test
  void flowControlStopsAPushConsumerUntilItsClientConfirms() throws Exception {
    for (int i = 0; i < 4; i++) {
      client.jetStream().publish("t.a", new byte[600_000]);
    }
    subscribe(client, "_INBOX.pushed"); // A watcher takes nothing away.
    Subscription inbox = subscribe(client, "_INBOX.pushed");
    call(
        "CONSUMER.CREATE.t.c",
        "{'config': {'ack_policy': 'explicit', 'deliver_subject': '_INBOX.pushed', 'flow_control':"
            + " true, 'idle_heartbeat': 100000000}}");
    client.jetStream().publish("t.a", bytes("last"));

    int received = 0;
    Message next = inbox.nextMessage(TIMEOUT);
    for (;
        !next.hasHeaders() || !next.getHeaders().containsKey("Nats-Consumer-Stalled");
        next = inbox.nextMessage(TIMEOUT)) {
      received += next.isStatusMessage() ? 0 : 1;
    }
    assertThat(received).isEqualTo(4);
    client.publish(next.getHeaders().getFirst("Nats-Consumer-Stalled"), null);
    while (next.isStatusMessage()) {
      next = inbox.nextMessage(TIMEOUT);
    }
    assertThat(text(next)).isEqualTo("last");
  }

  @Test
  void anEphemeralConsumerKeepsItsPositionAndEndsWithoutItsGateway() throws Exception {
    publish("t.a", 2);
    var config = ConsumerConfiguration.builder().name("e").inactiveThreshold(Duration.ofSeconds(9));
    IterableConsumer messages = closing(create(config).iterate());
    messages.nextMessage(TIMEOUT).ackSync(TIMEOUT);

    assertThat(create(config).getConsumerInfo().getAckFloor().getStreamSequence()).isEqualTo(1);
    gateway.close();
    Connection other = connect(gateway("b"));
    subscribe(other, "_INBOX.restored");

    DurableTopic<String> topic = topic("b", "t").durable();
    Wait.until("it has expired", () -> Wait.value(topic.status()).subscriptions().isEmpty());
  }
}
