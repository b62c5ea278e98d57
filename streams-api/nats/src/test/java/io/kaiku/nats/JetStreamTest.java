package io.kaiku.nats;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Start;
import io.kaiku.testkit.Inbox;
import io.nats.client.Connection;
import io.nats.client.ConsumerContext;
import io.nats.client.FetchConsumeOptions;
import io.nats.client.FetchConsumer;
import io.nats.client.IterableConsumer;
import io.nats.client.JetStreamManagement;
import io.nats.client.JetStreamSubscription;
import io.nats.client.Message;
import io.nats.client.PushSubscribeOptions;
import io.nats.client.api.ConsumerConfiguration;
import io.nats.client.api.DeliverPolicy;
import io.nats.client.api.KeyValueConfiguration;
import io.nats.client.api.OrderedConsumerConfiguration;
import io.nats.client.api.PublishAck;
import io.nats.client.api.StreamConfiguration;
import io.nats.client.impl.Headers;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class JetStreamTest extends StreamFixture {
  @BeforeEach
  void createStream() throws Exception {
    client.jetStreamManagement().addStream(stream().build());
  }

  private static StreamConfiguration.Builder stream() {
    return StreamConfiguration.builder().name("ORDERS").subjects("orders.>");
  }

  private static ConsumerConfiguration.Builder billing() {
    return ConsumerConfiguration.builder().durable("billing");
  }

  private ConsumerContext create(ConsumerConfiguration.Builder config) throws Exception {
    return client.getStreamContext("ORDERS").createOrUpdateConsumer(config.build());
  }

  private void publish(int count) throws Exception {
    publish("orders.placed", count);
  }

  private DurableTopic<String> atJava() {
    return topic("java", "orders").durable();
  }

  @Test
  void aPublishHasTheTopicsOffsetAndIsDeduplicatedAcrossGateways() throws Exception {
    Wait.value(atJava().publish("from Java"));
    var id = new Headers().add("Nats-Msg-Id", "order-1");

    PublishAck first = client.jetStream().publish("orders.placed", id, bytes("tea"));
    Connection other = connect(gateway("b"));
    other.publish("orders.plain", bytes("jam"));
    PublishAck repeat = other.jetStream().publish("orders.placed", id, bytes("tea"));

    assertThat(first.getSeqno()).isEqualTo(2);
    assertThat(List.of(first.isDuplicate(), repeat.isDuplicate())).containsExactly(false, true);
    List<String> stored = new ArrayList<>();
    Wait.value(
        atJava()
            .replay(Start.beginning())
            .forEach(event -> stored.add(event.offset() + " " + event.value())));
    assertThat(stored).containsExactly("1 from Java", "2 tea", "3 jam");
  }

  @Test
  void everyKindOfAcknowledgementTakesEffect() throws Exception {
    publish(4);
    ConsumerContext consumer = create(billing().ackWait(Duration.ofHours(1)).maxDeliver(2));
    List<Message> first = new ArrayList<>();
    while (first.size() < 4) {
      first.add(consumer.next(TIMEOUT));
    }
    assertThat(first)
        .extracting(message -> message.metaData().pendingCount())
        .containsExactly(3L, 2L, 1L, 0L);

    first.get(0).inProgress();
    first.get(0).ackSync(TIMEOUT);
    assertThat(Wait.value(atJava().status()).subscriptions().getFirst().lag()).isEqualTo(3);
    first.get(1).term();
    first.get(2).nakWithDelay(Duration.ofMillis(50));
    Message third = consumer.next(TIMEOUT);
    assertThat(text(third) + " " + third.metaData().deliveredCount()).isEqualTo("3 2");
    third.nak();
    first.get(3).nak();
    consumer.next(TIMEOUT).ack();

    network.awaitCaughtUp(atJava(), "billing");
    List<String> dead = new ArrayList<>();
    Wait.value(
        atJava()
            .deadLetters()
            .replay(Start.beginning())
            .forEach(letter -> dead.add(letter.value().reason())));
    assertThat(dead)
        .containsExactly("a NATS client has terminated it", "a NATS client has rejected it");
  }

  @Test
  void anotherGatewayRunsAConsumerWithItsLatestConfiguration() throws Exception {
    create(billing().filterSubject("orders.placed").ackWait(Duration.ofHours(1)));
    client.jetStream().publish("orders.paid", bytes("skipped"));
    publish(2);
    ConsumerContext updated =
        create(
            billing()
                .filterSubject("orders.placed")
                .ackWait(Duration.ofMillis(200))
                .maxAckPending(1));
    updated.next(TIMEOUT).ackSync(TIMEOUT);
    gateway.close();

    ConsumerContext moved = connect(gateway("b")).getConsumerContext("ORDERS", "billing");

    assertThat(moved.getConsumerInfo().getConsumerConfiguration().getAckWait()).hasMillis(200);
    assertThat(text(moved.next(TIMEOUT))).isEqualTo("2");
    Message again = moved.next(TIMEOUT);
    assertThat(text(again)).isEqualTo("2");
    assertThat(again.metaData().deliveredCount()).isGreaterThan(1);
  }

  @Test
  void aGatewayWithoutPullsLeavesTheKeysToOthersAndCostsNoAttempt() throws Exception {
    publish(200);
    create(billing().maxDeliver(1)).next(TIMEOUT).ack();
    var inbox = new Inbox<String>();

    atJava().consumer("billing").start(inbox);

    assertThat(Stream.generate(inbox::take).limit(199))
        .allMatch(event -> event.attempt() == 1)
        .extracting(event -> event.value())
        .containsExactlyInAnyOrderElementsOf(numbers(200).subList(1, 200));
  }

  @Test
  void aLongJobKeepsOnlyItsOwnBucket() throws Exception {
    publish(64);
    Message job = create(billing().ackWait(Duration.ofHours(1))).next(TIMEOUT);
    var inbox = new Inbox<String>();

    atJava().consumer("billing").start(inbox);

    assertThat(inbox.takeValues(63)).doesNotContain(text(job));
    job.ackSync(TIMEOUT);
    network.awaitCaughtUp(atJava(), "billing");
    assertThat(inbox.size()).isZero();
  }

  @Test
  void anAcknowledgementCountsAfterItsDeadlineAndAtAnotherGateway() throws Exception {
    ConsumerContext consumer = create(billing().ackWait(Duration.ofMillis(100)));
    publish(1);
    Message slow = consumer.next(TIMEOUT);
    network.awaitSubscription(atJava(), "billing", status -> status.blockedCount() > 0);
    slow.ack();
    network.awaitCaughtUp(atJava(), "billing");

    publish(1);
    String reply = consumer.next(TIMEOUT).getReplyTo();
    gateway.close();
    connect(gateway("b")).publish(reply, bytes("+ACK"));

    network.awaitCaughtUp(atJava(), "billing");
  }

  @Test
  void aFetchEndsEarlyWhenItsKeysWaitForAcknowledgements() throws Exception {
    for (String number : numbers(6)) {
      client
          .jetStream()
          .publish(
              "orders.placed",
              new Headers().add("Kaiku-Key", "k" + Integer.parseInt(number) % 2),
              bytes(number));
    }
    ConsumerContext consumer = create(billing());
    List<String> handled = new ArrayList<>();

    while (handled.size() < 6) {
      FetchConsumer fetch =
          consumer.fetch(
              FetchConsumeOptions.builder().maxMessages(100).expiresIn(3_600_000).build());
      List<Message> batch = new ArrayList<>();
      for (Message next = fetch.nextMessage(); next != null; next = fetch.nextMessage()) {
        batch.add(next);
      }
      assertThat(batch).hasSizeBetween(1, 2);
      batch.forEach(message -> handled.add(text(message)));
      batch.forEach(Message::ack);
    }

    assertThat(handled).containsSubsequence("1", "3", "5").containsSubsequence("2", "4", "6");
  }

  @Test
  void aFilterThatMatchesEverythingAllowsAStartAtTheLastEvent() throws Exception {
    publish(3);

    var consumer = create(billing().filterSubject(">").deliverPolicy(DeliverPolicy.Last));

    assertThat(consumer.next(TIMEOUT).metaData().streamSequence()).isEqualTo(3);
  }

  @Test
  void orderedConsumersReadFromASequenceAndFollow() throws Exception {
    publish(3_000);
    client.jetStream().publish("orders.paid", new byte[900_000]);
    var config =
        new OrderedConsumerConfiguration()
            .filterSubject("orders.placed")
            .deliverPolicy(DeliverPolicy.ByStartSequence)
            .startSequence(11);
    IterableConsumer pulled =
        closing(client.getStreamContext("ORDERS").createOrderedConsumer(config).iterate());

    for (long sequence = 11; sequence <= 3_000; sequence++) {
      Message message = pulled.nextMessage(TIMEOUT);
      assertThat(message.metaData().streamSequence()).isEqualTo(sequence);
      assertThat(message.metaData().pendingCount() == 0).isEqualTo(sequence == 3_000);
    }
    Wait.value(atJava().publish("live", Meta.none().subject("placed")));
    assertThat(text(pulled.nextMessage(TIMEOUT))).isEqualTo("live");

    for (int i = 0; i < 5; i++) {
      client.jetStream().publish("orders.paid", new byte[900_000]);
    }
    JetStreamSubscription pushed =
        client
            .jetStream()
            .subscribe("orders.paid", PushSubscribeOptions.builder().ordered(true).build());
    for (int i = 0; i < 6; i++) {
      assertThat(pushed.nextMessage(TIMEOUT).getData()).hasSize(900_000);
    }
  }

  @Test
  void whatCannotBeHonouredIsRefusedByName() throws Exception {
    JetStreamManagement manager = client.jetStreamManagement();
    create(billing());

    assertThatThrownBy(
            () ->
                client
                    .keyValueManagement()
                    .create(
                        KeyValueConfiguration.builder().name("cache").maxHistoryPerKey(2).build()))
        .hasMessageContaining("a history of more than one value");
    assertThatThrownBy(() -> client.objectStoreManagement().getStatus("files"))
        .hasMessageContaining("object stores");
    assertThatThrownBy(() -> manager.addStream(stream().maxMessagesPerSubject(5).build()))
        .hasMessageContaining("max_msgs_per_subject");
    assertThatThrownBy(() -> manager.addStream(stream().replicas(3).build()))
        .hasMessageContaining("num_replicas");
    assertThatThrownBy(() -> manager.addStream(stream().subjects("*.placed").build()))
        .hasMessageContaining("a wildcard as the first token");
    assertThatThrownBy(() -> manager.addStream(stream().maxAge(Duration.ofDays(1)).build()))
        .hasMessageContaining("10058");
    assertThatThrownBy(
            () ->
                client
                    .jetStream()
                    .publish(
                        "orders.placed",
                        new Headers().add("Nats-Expected-Last-Sequence", "0"),
                        null))
        .hasMessageContaining("Nats-Expected-Last-Sequence");

    assertThat(
            manager
                .updateStream(stream().maxAge(Duration.ofDays(1)).build())
                .getConfiguration()
                .getMaxAge())
        .hasDays(1);
    assertThat(manager.deleteConsumer("ORDERS", "billing")).isTrue();
    assertThatThrownBy(() -> manager.getConsumerInfo("ORDERS", "billing"))
        .hasMessageContaining("10014");
    assertThat(manager.deleteStream("ORDERS")).isTrue();
    assertThatThrownBy(() -> manager.getStreamInfo("ORDERS")).hasMessageContaining("10059");
  }
}
