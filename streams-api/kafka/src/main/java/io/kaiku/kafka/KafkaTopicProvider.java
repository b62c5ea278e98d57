package io.kaiku.kafka;

import io.kaiku.durable.actor.BackendProvider;
import io.kaiku.streams.KaikuException;
import java.util.Collection;
import java.util.Map;

/** Lets durable topics live on Kafka. It is internal, and public only for the service loader. */
public final class KafkaTopicProvider implements BackendProvider {
  @Override
  public Opener configure(Collection<Topic> topics) {
    Map<String, KafkaSettings> settings = KafkaSettings.parse(topics);
    return (self, dataCentre, windows, metrics) -> {
      try {
        return new KafkaTopics(settings, self, dataCentre, windows, metrics);
      } catch (LinkageError e) {
        throw new KaikuException.Misconfigured(
            "kaiku.durable.topics",
            "Kafka's client is missing or too old: " + e,
            "use org.apache.kafka:kafka-clients 4.1 or later");
      }
    };
  }
}
