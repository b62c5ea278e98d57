package io.kaiku.kafka;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.topic.TopicRules;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What Kafka cannot honour is refused at the start, without a broker. */
class KafkaSettingsTest extends TopicFixture {
  private static final String PEER = "12D3KooWQHu69HVjwPAXdn6eSHkEWrjR6p7FNYSSoDTWMunGFM4R";

  @Override
  String settings() {
    return onKafka("127.0.0.1:1", "");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          durable.topics.TOPIC.deduplication-window = 1m  | does not deduplicate
          durable.topics.TOPIC.order = topic              | order applies only to keepers
          durable.topics.TOPIC.max-bytes = 1G             | discard-oldest
          durable.topics.TOPIC.data-centres = 2           | several data centres
          durable.topic.max-events-per-publisher = 5      | no quota
          durable.topic.readers = [PEER]                  | Kafka's ACLs
          streams.topics.TOPIC.publishers = [PEER]        | cannot enforce
          durable.topics.TOPIC { max-age = 2h, kafka.compact = on } | no max-age
          durable.topics.TOPIC.kafka.topic = a.dead       | belongs to another
          durable.topic.kafka.topic = a                   | cannot be a default
          durable.keep = [TOPIC]                          | also to keep
          durable.topics."a.postbox".kafka.partitions = 1 | a postbox needs keepers
          durable.topics.other.kafka.partitions = 1       | must name a broker
          durable.topics.TOPIC.kafka.partition = 1        | did you mean partitions?
          durable.topics.TOPIC.kafka.partitions = 0       | must be 1 to 4096
          durable.topics.TOPIC.kafka.topic = "a b"        | ASCII letters
          durable.topics.TOPIC.kafka.bootstrap-servers = k | HOST:PORT
          durable.topics.TOPIC.kafka.properties-file = no | cannot read no
          """)
  void refusesSettings(String setting, String cause) {
    String given = "\nkaiku." + setting.replace("TOPIC", name).replace("PEER", '"' + PEER + '"');

    assertThatThrownBy(() -> start("shop", settings() + given))
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining(cause);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          acks=1                       | acks=all
          group.id=mine                | remove group.id
          partitioner.ignore.keys=true | must share a partition
          partitioner.class=Mine       | must share a partition
          delivery.timeout.ms=100      | shorter than a request
          linger.ms=soon               | linger.ms
          security.protocol=SASL_PLAINTEXT\\nsasl.jaas.config=Module hunter2; | is malformed
          """)
  void refusesProperties(String properties, String cause, @TempDir Path directory)
      throws IOException {
    String file =
        propertiesFile(directory, "\ufeff# A comment\r\n" + properties.replace("\\n", "\r\n"));

    assertThatThrownBy(() -> start("shop", onKafka("127.0.0.1:1", file)))
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining(cause)
        .hasMessageNotContaining("hunter2");
  }

  @Test
  void refusesSites() {
    TopicDefinition replicated = TopicDefinition.of(name).withSites("eu", "us");

    assertThat(Wait.failure(start("shop").catalogue().declare(replicated)))
        .isInstanceOf(DurableException.Refused.class)
        .hasMessageContaining("cannot have sites, because it is on Kafka");
  }

  @Test
  void refusesRulesInCode() {
    EventBus bus = start("shop");
    TopicDefinition definition = TopicDefinition.of(name).withReaders(Set.of(bus.peer().id()));
    TopicRules rules = TopicRules.signed().withPublishers(Set.of(bus.peer().id()));

    assertThat(Wait.failure(bus.catalogue().declare(definition)))
        .isInstanceOf(DurableException.Refused.class)
        .hasMessageContaining("Kafka's ACLs");
    assertThatThrownBy(() -> bus.topic(name, Codec.utf8(), rules).durable())
        .hasMessageContaining("cannot enforce");
  }
}
