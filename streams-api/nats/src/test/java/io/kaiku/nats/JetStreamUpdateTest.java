package io.kaiku.nats;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.TopicCatalogue;
import io.kaiku.streams.bus.TopicDefinition;
import io.nats.client.impl.Headers;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests that an update of a stream or a consumer changes what it names, and nothing else. */
class JetStreamUpdateTest extends StreamFixture {
  private TopicCatalogue catalogue;

  @BeforeEach
  void createStream() throws Exception {
    catalogue = network.bus("a").catalogue();
    call("STREAM.CREATE.t", json("{'subjects': ['t', 't.>'], 'discard': 'new'}"));
  }

  @Test
  void aPlainPublishIsStoredInATopicThatTheGatewayHasNotListed() throws Exception {
    client.publish("fresh.early", new byte[1]);
    client.flush(TIMEOUT);
    Wait.value(catalogue.declare(TopicDefinition.of("fresh")));

    client.publish("fresh.eu", new byte[1]);
    client.flush(TIMEOUT);

    var stored = topic("a", "fresh").durable();
    Wait.value(stored.publish("", Meta.none().subject("last")));
    List<String> subjects = new ArrayList<>();
    Wait.value(stored.replay(Start.beginning()).forEach(event -> subjects.add(event.subject())));
    assertThat(subjects).containsExactly("eu", "last");
  }

  @Test
  void anUpdateOfAStreamLeavesTheOtherProperties() throws IOException {
    TopicDefinition open =
        current()
            .withMaxAge(Duration.ofDays(365_000))
            .withDeduplicationWindow(Duration.ZERO)
            .withMaxEventsPerPublisher(7)
            .withCopies(1)
            .withDataCentres(1)
            .withPublishers(Set.of());
    TopicDefinition limited = open.withMaxBytes(1 << 30).withDiscardOldest(true);
    for (TopicDefinition original : List.of(open, limited)) {
      var changes =
          Map.of(
              "{'max_age': 7200000000000}", original.withMaxAge(Duration.ofHours(2)),
              "{'duplicate_window': 1000000000}",
                  original.withDeduplicationWindow(Duration.ofSeconds(1)),
              "{'max_bytes': 5000000}", original.withMaxBytes(5_000_000),
              "{'max_bytes': -1}", original.withMaxBytes(0),
              "{'discard': 'new'}", original.withDiscardOldest(false));
      for (var change : changes.entrySet()) {
        Wait.value(catalogue.change("t", topic -> original));
        ObjectNode config = configOf("STREAM.INFO.t");
        call("STREAM.UPDATE.t", config.setAll(json(change.getKey())));
        assertThat(current()).as("%s", config).isEqualTo(change.getValue());
      }
    }
  }

  @Test
  void neitherARefusedUpdateNorTheDefaultsOfAClientChangeAStream() throws IOException {
    TopicDefinition original = current();
    for (String field :
        List.of(
            "'num_replicas': 3", "'max_bytes': 0.5", "'max_msgs': 0.5", "'discard': 'oldest'")) {
      assertThat(
              send("STREAM.UPDATE.t", json("{'max_age': 7200000000000, " + field + "}"))
                  .has("error"))
          .as(field)
          .isTrue();
      assertThat(current()).isEqualTo(original);
    }
    for (String operation : List.of("STREAM.CREATE.t", "STREAM.UPDATE.t")) {
      call(operation, json("{'max_age': 0, 'max_bytes': 0, 'discard': 'old'}"));
    }
    assertThat(current()).isEqualTo(original);
  }

  @Test
  void updatesAndResetsOfAConsumerLeaveEachOthersProperties() throws IOException {
    var topic = topic("a", "t").durable();
    request(client, "t.eu", "one");
    call(
        "CONSUMER.CREATE.t.c",
        json(
            "{'config': {'durable_name': 'c', 'ack_policy': 'explicit', 'max_deliver': 3,"
                + " 'filter_subject': 't.eu'}}"));
    ObjectNode config = configOf("CONSUMER.INFO.t.c");
    Wait.value(topic.resetSubscription("c", Start.now()));
    assertThat(configOf("CONSUMER.INFO.t.c")).isEqualTo(config);

    for (String field :
        List.of(
            "'ack_wait': 5000000000",
            "'max_deliver': 9",
            "'max_ack_pending': 9",
            "'backoff': [5000000000]",
            "'description': 'd'",
            "'metadata': {'a': 'b'}")) {
      config.setAll(json("{" + field + "}"));
      JsonNode updated =
          call("CONSUMER.CREATE.t.c", json("{'action': 'update'}").set("config", config));
      assertThat(configOf("CONSUMER.INFO.t.c")).isEqualTo(config);
      assertThat(updated.path("num_pending").asLong(-1)).isZero();
    }
  }

  @Test
  void anOptionThatWouldHaveNoEffectIsRefused() throws Exception {
    call("STREAM.UPDATE.t", "{'compression': 's2', 'of_a_later_release': false}");

    assertThat(errorOf("STREAM.UPDATE.t", "{'of_a_later_release': true}"))
        .contains("of_a_later_release");
    assertThat(
            errorOf("CONSUMER.CREATE.t.c", "{'config': {'durable_name': 'c', 'opt_start_seq': 5}}"))
        .contains("10094", "start sequence");
    client.publish("t", new Headers().add("Nats-TTL", "1s"), bytes("brief"));
    assertThat(nextError()).contains("Nats-TTL");
    assertThat(client.jetStream().publish("t", bytes("first")).getSeqno()).isEqualTo(1);
  }

  @Test
  void aStreamMayAllowAtomicBatchesButGetsNone() throws Exception {
    call("STREAM.UPDATE.t", "{'allow_atomic': true, 'allow_batched': true}");

    client.publish("t", new Headers().add("Nats-Batch-Id", "1"), bytes("half"));

    assertThat(nextError()).contains("Nats-Batch-Id");
  }

  @Test
  void aStreamWithoutAnAgeKeepsItsMessagesForever() throws Exception {
    assertThat(current().maxAge().toDays()).isGreaterThan(100_000);
    assertThat(configOf("STREAM.INFO.t").path("max_age").asLong(-1)).isZero();

    Wait.value(catalogue.change("t", topic -> topic.withMaxAge(Duration.ofDays(2))));
    call("STREAM.UPDATE.t", "{}");
    assertThat(current().maxAge().toDays()).isGreaterThan(100_000);

    Wait.value(catalogue.declare(TopicDefinition.of("java")));
    assertThat(call("STREAM.CREATE.java", "{}").at("/config/max_age").asLong(-1)).isZero();
  }

  @Test
  void anAgeOfSevenDaysIsAHardLimit() throws Exception {
    String week = "{'max_age': " + Duration.ofDays(7).toNanos() + "}";
    call("STREAM.CREATE.week", week);

    assertThat(call("STREAM.CREATE.week", week).at("/config/max_age").asLong())
        .isEqualTo(Duration.ofDays(7).toNanos());
    assertThat(Wait.value(catalogue.find("week")).orElseThrow().autoMaxAge()).isFalse();
  }

  @Test
  void declaringAStreamWithOtherLimitsIsRefused() throws Exception {
    String limits = "{'max_bytes': 5000000, 'max_age': 7200000000000, 'discard': 'new'}";
    call("STREAM.CREATE.limited", limits);
    call("STREAM.CREATE.limited", limits);
    for (String other :
        List.of("'max_bytes': -1", "'max_bytes': 0", "'max_age': 0", "'discard': 'old'")) {
      assertThat(
              send("STREAM.CREATE.limited", json(limits).setAll(json("{" + other + "}")))
                  .toString())
          .as(other)
          .contains("10058");
    }

    Wait.value(catalogue.declare(TopicDefinition.of("java").withMaxAge(Duration.ofHours(2))));
    call("STREAM.CREATE.java", "{'max_age': 7200000000000}");
    assertThat(errorOf("STREAM.CREATE.java", "{}")).contains("10058");
    assertThat(errorOf("STREAM.CREATE.java", "{'max_age': 7200000000000, 'deny_purge': true}"))
        .contains("10058");
  }

  @Test
  void theSevenDaysThatAnEarlierGatewayHasImposedAreLifted() throws Exception {
    var options = new TopicSpec.Options("{\"name\":\"old\",\"subjects\":[\"old\"]}", List.of(), 0);
    Wait.value(
        network
            .bus("a")
            .peer()
            .runtime()
            .durableModule()
            .catalogue()
            .declare("old", defaults -> defaults.with(options), List.of()));

    gateway("b");
    Wait.until(
        "the stream has no age",
        () -> Wait.value(catalogue.find("old")).orElseThrow().maxAge().toDays() > 100_000);
    call("STREAM.CREATE.old", "{'subjects': ['old']}");
  }

  private String errorOf(String operation, String body) throws IOException {
    return send(operation, json(body)).path("error").toString();
  }

  private TopicDefinition current() {
    return Wait.value(catalogue.find("t")).orElseThrow();
  }

  private ObjectNode configOf(String operation) throws IOException {
    return call(operation, json("{}")).withObjectProperty("config");
  }
}
