package io.kaiku.nats;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.DeadLetter;
import io.kaiku.streams.bus.Start;
import io.kaiku.testkit.Inbox;
import io.nats.client.Connection;
import io.nats.client.JetStreamApiException;
import io.nats.client.JetStreamSubscription;
import io.nats.client.Message;
import io.nats.client.PublishOptions;
import io.nats.client.PullSubscribeOptions;
import io.nats.client.PushSubscribeOptions;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Work queues, the policy "interest", {@code max_msgs}, and the change of a filter. */
class RetentionPoliciesTest extends StreamFixture {
  private JsonNode createStream(String fields) throws IOException {
    return call("STREAM.CREATE.jobs", "{'subjects': ['jobs', 'jobs.>', 'mail.*'], " + fields + "}");
  }

  private JsonNode declare(String name, String filter, String more) throws IOException {
    return send(
        "CONSUMER.CREATE.jobs." + name,
        json(
            String.format(
                Locale.ROOT,
                "{'config': {'durable_name': '%s', 'ack_policy': 'explicit', 'filter_subject': '%s'"
                    + " %s}}",
                name,
                filter,
                more)));
  }

  private static int errorOf(JsonNode response) {
    return response.at("/error/err_code").asInt();
  }

  private JsonNode state() throws IOException {
    return call("STREAM.INFO.jobs", "{}").get("state");
  }

  private static List<Message> fetch(Connection from, String name, int count) throws Exception {
    JetStreamSubscription pulls =
        from.jetStream().subscribe(null, PullSubscribeOptions.fastBind("jobs", name));
    List<Message> messages = new ArrayList<>();
    while (messages.size() < count) {
      List<Message> more = pulls.fetch(count - messages.size(), TIMEOUT);
      assertThat(more).as("after %s", sequencesOf(messages)).isNotEmpty();
      messages.addAll(more);
    }
    return messages;
  }

  private List<Long> take(String name, int count) throws Exception {
    return acknowledge(fetch(client, name, count));
  }

  private static List<Long> acknowledge(List<Message> messages) throws Exception {
    for (Message message : messages) {
      message.ackSync(TIMEOUT);
    }
    return sequencesOf(messages);
  }

  private static List<Long> sequencesOf(List<Message> messages) {
    return messages.stream().map(message -> message.metaData().streamSequence()).sorted().toList();
  }

  private void store(String... subjects) throws Exception {
    for (String subject : subjects) {
      client.jetStream().publish(subject, bytes(subject));
    }
  }

  @Test
  void aWorkQueueRemovesEachMessageWithItsAcknowledgement() throws Exception {
    assertThat(createStream("'retention': 'workqueue'").at("/config/retention").asText())
        .isEqualTo("workqueue");
    store("jobs.a", "jobs", "mail.x", "jobs", "mail.x");
    assertThat(declare("plain", "jobs", "").get("num_pending").asInt()).isEqualTo(2);

    assertThat(take("plain", 2)).containsExactly(2L, 4L);
    assertThat(state().get("messages").asInt()).isEqualTo(3);
    assertThat(errorOf(send("STREAM.MSG.GET.jobs", json("{'seq': 2}")))).isEqualTo(10_037);
    call("CONSUMER.DELETE.jobs.plain", "{}");
    assertThat(declare("all", "", "").get("num_pending").asInt()).isEqualTo(3);
    assertThat(take("all", 3)).containsExactly(1L, 3L, 5L);
    assertThat(state().get("messages").asInt()).isZero();
    assertThat(state().get("first_seq").asInt()).isEqualTo(6);
  }

  @Test
  void theMessagesOutsideAFilterAreNotPending() throws Exception {
    createStream("'retention': 'limits'");
    store("jobs.a", "jobs.b", "jobs.a", "mail.x");

    assertThat(declare("one", "jobs.a", "").get("num_pending").asInt()).isEqualTo(2);
    assertThat(declare("none", "jobs.c", "").get("num_pending").asInt()).isZero();
    assertThat(
            call("CONSUMER.CREATE.jobs.view", "{'config': {'filter_subject': 'mail.*'}}")
                .get("num_pending")
                .asInt())
        .isEqualTo(1);
  }

  @Test
  void aTerminatedMessageCanBeRetried() throws Exception {
    createStream("'retention': 'workqueue'");
    declare("one", "", "");
    store("jobs.a");
    fetch(client, "one", 1).getFirst().term();
    var log = topic("a", "jobs").durable();
    Wait.until(
        "it is a dead letter",
        () -> Wait.value(log.status()).keepers().getFirst().openDeadLetters().orElse(0) == 1);

    var letters = new Inbox<DeadLetter>();
    Wait.value(log.deadLetters().replay(Start.beginning()).forEach(letters));
    Wait.value(log.retryDeadLetters(List.of(letters.take())));
    assertThat(take("one", 1)).containsExactly(1L);
  }

  @Test
  void aFullStreamStillTakesWhatItWouldNotKeep() throws Exception {
    createStream("'retention': 'interest', 'max_msgs': 1, 'discard': 'new'");
    declare("one", "jobs.a", "");
    PublishOptions first = PublishOptions.builder().messageId("first").build();
    client.jetStream().publish("jobs.a", bytes(1), first);

    assertThat(client.jetStream().publish("jobs.a", bytes(1), first).isDuplicate()).isTrue();
    store("jobs.b");
    assertThatThrownBy(() -> store("jobs.a")).hasMessageContaining("10077");
  }

  @Test
  void aWorkQueueRefusesWhatNatsRefuses() throws Exception {
    createStream("'retention': 'workqueue'");
    assertThat(errorOf(declare("one", "jobs.a", ""))).isZero();

    assertThat(errorOf(declare("one", "jobs.a", ", 'description': 'again'"))).isZero();
    assertThat(errorOf(declare("two", "", ""))).isEqualTo(10_099);
    assertThat(errorOf(declare("two", "jobs.*", ""))).isEqualTo(10_100);
    assertThat(errorOf(declare("two", "jobs.b", ", 'deliver_policy': 'new'"))).isEqualTo(10_101);
    assertThat(errorOf(send("CONSUMER.CREATE.jobs", json("{'config': {'ack_policy': 'none'}}"))))
        .isEqualTo(10_098);
    assertThat(declare("two", "*.x", "").toString()).contains("does not support * as the first");
    assertThat(errorOf(send("STREAM.UPDATE.jobs", json("{'subjects': ['jobs']}"))))
        .isEqualTo(10_052);
    assertThat(errorOf(send("STREAM.CREATE.other", json("{'retention': 'never'}"))))
        .isEqualTo(10_003);
  }

  @Test
  void anUpdateIsRefusedWithTheCodesOfNats() throws Exception {
    assertThat(createStream("'storage': 'memory'").at("/config/compression").asText())
        .isEqualTo("none");

    assertThat(errorOf(send("STREAM.UPDATE.jobs", json("{'storage': 'file'}")))).isEqualTo(10_052);
    assertThat(
            errorOf(send("STREAM.UPDATE.jobs", json("{'storage': 'memory', 'num_replicas': 3}"))))
        .isEqualTo(10_074);
  }

  @Test
  void interestEndsWithTheLastAcknowledgementOrConsumer() throws Exception {
    createStream("'retention': 'interest'");
    store("jobs.a");
    assertThat(state().get("messages").asInt()).isZero();

    declare("one", "jobs.a", "");
    declare("two", "jobs.*", "");
    store("jobs.a", "mail.x", "jobs.b");
    assertThat(take("two", 2)).containsExactly(2L, 4L);
    assertThat(state().get("messages").asInt()).isEqualTo(1);
    call("CONSUMER.DELETE.jobs.one", "{}");
    assertThat(state().get("messages").asInt()).isZero();
  }

  @Test
  void anOrderedConsumerIsInterestedAndKeepsTheOrder() throws Exception {
    createStream("'retention': 'interest'");
    JetStreamSubscription ordered =
        client
            .jetStream()
            .subscribe("jobs.a", PushSubscribeOptions.builder().ordered(true).build());
    publish("jobs.a", 200);

    for (String number : numbers(200)) {
      assertThat(text(ordered.nextMessage(TIMEOUT))).isEqualTo(number);
    }
    assertThat(state().get("messages").asInt()).isZero();
  }

  @Test
  void maxMsgsDiscardsTheOldestAlsoAfterAnUpdate() throws Exception {
    assertThat(createStream("'max_msgs': 5").at("/config/max_msgs").asInt()).isEqualTo(5);
    publish("jobs.a", 12);
    assertThat(state().get("first_seq").asInt()).isEqualTo(8);

    call("STREAM.UPDATE.jobs", "{'subjects': ['jobs.>'], 'max_msgs': 2}");
    assertThat(declare("one", "", "").get("num_pending").asInt()).isEqualTo(2);
    assertThat(take("one", 2)).containsExactly(11L, 12L);
  }

  @Test
  void aFullQueueRefusesUntilAMessageIsAcknowledged() throws Exception {
    createStream("'retention': 'workqueue', 'max_msgs': 2, 'discard': 'new'");
    declare("one", "", "");
    store("jobs.a", "jobs.a");

    assertThatThrownBy(() -> store("jobs.a"))
        .isInstanceOf(JetStreamApiException.class)
        .hasMessageContaining("maximum messages exceeded [10077]");
    take("one", 1);
    store("jobs.b");
    assertThat(fetch(client, "one", 2))
        .extracting(GatewayFixture::text)
        .containsExactly("jobs.a", "jobs.b");
    call("STREAM.PURGE.jobs", "{}");
    store("jobs.a", "jobs.a");
  }

  @ParameterizedTest
  @ValueSource(strings = {"limits", "interest", "workqueue"})
  void aNewFilterLeavesTheOpenDeliveriesOfAnotherGateway(String retention) throws Exception {
    createStream("'retention': '" + retention + "'");
    declare("one", "jobs.a", "");
    store("jobs.a", "jobs.a");
    Connection worker = connect(gateway("b"));
    List<Message> open = fetch(worker, "one", 2);

    assertThat(errorOf(declare("one", "", ", 'filter_subjects': ['jobs.a', 'mail.x']"))).isZero();
    acknowledge(open);
    store("jobs.b", "mail.x", "jobs.a");
    assertThat(acknowledge(fetch(worker, "one", 2))).containsExactly(4L, 5L);

    assertThat(errorOf(declare("one", "jobs.c", ""))).isZero();
    store("jobs.a", "jobs.c");
    assertThat(acknowledge(fetch(worker, "one", 1))).containsExactly(7L);
  }
}
