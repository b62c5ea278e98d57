package io.kaiku.nats;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.TopicCatalogue;
import io.kaiku.streams.bus.TopicDefinition;
import java.io.IOException;
import java.time.Duration;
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
    call("STREAM.CREATE.t", json("{'discard': 'new'}"));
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
        for (boolean editsDescription : List.of(true, false)) {
          Wait.value(catalogue.change("t", topic -> original));
          ObjectNode config = editsDescription ? configOf("STREAM.INFO.t") : json("{}");
          call("STREAM.UPDATE.t", config.setAll(json(change.getKey())));
          assertThat(current()).as("%s", config).isEqualTo(change.getValue());
        }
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
            "'max_waiting': 9",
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
  void ignoredOptionsCauseOneWarningHoweverOftenTheyAreSent() throws Exception {
    client = connect(gateway("b")); // The first has already warned.
    var log = new CapturedLog(Level.WARN, "io.kaiku.nats");
    try (log) {
      call(
          "STREAM.CREATE.warned",
          json(
              "{'max_age': 7200000000000, 'max_bytes': 5000000, 'discard': 'new', 'storage':"
                  + " 'file', 'compression': 'none', 'allow_direct': false}"));
      for (int i = 0; i < 2; i++) {
        call(
            "STREAM.UPDATE.warned",
            json("{'max_age': 7200000000000, 'compression': 's2', 'discard': 'old'}"));
        call(
            "CONSUMER.CREATE.t.warned",
            json(
                "{'config': {'durable_name': 'warned', 'ack_policy': 'explicit', 'opt_start_seq':"
                    + " 5}}"));
      }
    }
    assertThat(log.lines())
        .filteredOn(line -> line.contains("warned") || line.contains("compression"))
        .containsExactly(
            "the gateway ignores the stream options [compression]",
            "the stream warned has {\"discard\":\"new\"}, although its client has asked for"
                + " {\"discard\":\"old\"}",
            "the gateway ignores the options [opt_start_seq] of the consumer warned; set the"
                + " matching deliver_policy");
  }

  private TopicDefinition current() {
    return Wait.value(catalogue.find("t")).orElseThrow();
  }

  private ObjectNode configOf(String operation) throws IOException {
    return call(operation, json("{}")).withObjectProperty("config");
  }
}
