package io.kaiku.nats;

import static java.util.Map.entry;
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
import java.util.Map;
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
  void aRequestThatNatsServerRefusesGetsItsCode() throws Exception {
    String push = "'deliver_subject': 'out', ";
    Map<String, Integer> codes =
        Map.ofEntries(
            entry("'durable_name': 'other'", 10_017),
            entry("'num_replicas': -1", 10_133),
            entry("'ack_wait': -1", 10_183),
            entry("'max_deliver': 1, 'backoff': [1000000, 2000000]", 10_116),
            entry("'description': '" + "x".repeat(4_097) + "'", 10_107),
            entry("'idle_heartbeat': 1000000000", 10_088),
            entry("'flow_control': true", 10_089),
            entry("'max_expires': 1000", 10_115),
            entry("'deliver_subject': 'out.*'", 10_079),
            entry("'deliver_subject': 'out..a'", 10_112),
            entry("'deliver_subject': 't.a'", 10_081),
            entry(push + "'max_waiting': 1", 10_080),
            entry(push + "'max_ack_pending': 1", 10_082),
            entry(push + "'idle_heartbeat': 99000000", 10_083),
            entry(push + "'flow_control': true", 10_108),
            entry("'filter_subject': 't.a', 'filter_subjects': ['t.b']", 10_136),
            entry("'filter_subjects': ['t.a', '']", 10_139),
            entry("'filter_subjects': ['t.a', 't.*']", 10_138),
            entry("'deliver_policy': 'by_start_sequence'", 10_094));

    for (Map.Entry<String, Integer> expected : codes.entrySet()) {
      assertThat(codeOf("c", expected.getKey()))
          .as(expected.getKey())
          .isEqualTo(expected.getValue());
    }
    assertThat(codeOf("d", "'durable_name': 'd', 'name': 'ignored'")).isZero();
    assertThat(codeOf("c.t.a", "'filter_subject': 't.b'")).isEqualTo(10_131);
    assertThat(codeOf("c.t.a", "'filter_subjects': ['t.a']")).isEqualTo(10_137);
    assertThat(codeOf("c", push + "'durable_name': 'c'")).isZero();
    assertThat(codeOf("c", push + "'durable_name': 'c', 'idle_heartbeat': 100000000"))
        .isEqualTo(10_012);
    call(
        "CONSUMER.CREATE.t.c",
        json("{}").set("config", call("CONSUMER.INFO.t.c", "{}").get("config")));
  }

  private int codeOf(String subject, String fields) throws Exception {
    return send("CONSUMER.CREATE.t." + subject, json("{'config': {" + fields + "}}"))
        .at("/error/err_code")
        .asInt();
  }

  @Test
  void aPullWithTooRareHeartbeatsAndAnUnwantedAcknowledgementAreRefused() throws Exception {
    publish("t.a", 1);
    Message message = create(durable().ackPolicy(AckPolicy.None)).next(TIMEOUT);
    Subscription inbox = subscribe(client, client.createInbox());

    client.publish(message.getReplyTo(), inbox.getSubject(), bytes("+ACK"));
    client.publish(
        "$JS.API.CONSUMER.MSG.NEXT.t.c",
        inbox.getSubject(),
        bytes("{\"expires\": 3000000000, \"idle_heartbeat\": 2000000000}"));

    assertThat(inbox.nextMessage(TIMEOUT).getStatus().getCode()).isEqualTo(503);
    assertThat(inbox.nextMessage(TIMEOUT).getStatus().getMessage())
        .contains("heartbeat value too large");
  }

  @Test
  void aPullWithoutWaitingGetsAllThatItsGatewayHasAcknowledged() throws Exception {
    create(durable());
    Subscription inbox = subscribe(client, client.createInbox());

    for (int round = 0; round < 40; round++) {
      client.jetStream().publish("t.a", bytes(1));
      client.jetStream().publish("t.a", bytes(2));
      client.publish(
          "$JS.API.CONSUMER.MSG.NEXT.t.c",
          inbox.getSubject(),
          bytes("{\"batch\": 2, \"no_wait\": true}"));

      for (int i = 0; i < 2; i++) {
        assertThat(inbox.nextMessage(TIMEOUT).getStatus()).isNull();
      }
    }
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
      Message message = first.nextMessage(TIMEOUT);
      if (message.metaData().getConsumer().equals("explicit")) {
        message.ackSync(TIMEOUT);
      }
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
