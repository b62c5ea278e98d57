package io.kaiku.kafka;

import io.kaiku.durable.actor.KafkaProvider;
import io.kaiku.durable.actor.KafkaSettings;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.KaikuException;
import java.util.Map;

/** Lets durable topics live on Kafka. It is internal, and public only for the service loader. */
public final class KafkaTopicProvider implements KafkaProvider {
  @Override
  public Clients open(Map<String, KafkaSettings> topics, PeerId self, String dataCentre) {
    try {
      return new PeerClients(topics, self, dataCentre);
    } catch (LinkageError e) {
      throw new KaikuException.Misconfigured(
          "kaiku.durable.topics",
          "Kafka's client is missing or too old: " + e,
          "use org.apache.kafka:kafka-clients 4.1 or later");
    }
  }
}
