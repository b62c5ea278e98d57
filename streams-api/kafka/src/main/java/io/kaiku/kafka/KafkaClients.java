package io.kaiku.kafka;

import io.kaiku.streams.KaikuException;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Supplier;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** Creates Kafka clients from the user's properties and those that a bridge needs. */
final class KafkaClients {
  private static final Map<String, String> DEFAULTS =
      Map.of(
          // Each key waits for its record, so a delay would lower its rate.
          "linger.ms", "0",
          // These two bound the events that are in flight to the keepers.
          "max.poll.records", "2048",
          "fetch.max.bytes", Integer.toString(8 << 20),
          "isolation.level", "read_committed",
          "allow.auto.create.topics", "false");

  private static final String JAAS = "sasl.jaas.config";

  private final Map<String, Object> properties = new HashMap<>(DEFAULTS);

  KafkaClients(String group, Map<String, Object> given) {
    properties.putAll(given);
    require("acks", "all");
    require("enable.idempotence", "true");
    require("group.id", group);
    require("enable.auto.commit", "false");
    require("auto.offset.reset", "none");
    if (given.containsKey("transactional.id")) {
      throw misconfigured("the bridge uses no transactions", "remove transactional.id");
    }
    if (!given.containsKey("bootstrap.servers")) {
      throw misconfigured("the bridge has no Kafka broker", "set bootstrap.servers");
    }
  }

  private void require(String key, String value) {
    Object given = properties.put(key, value);
    if (given != null && !given.toString().strip().equalsIgnoreCase(value)) {
      throw misconfigured(
          "the bridge needs the Kafka property " + key + "=" + value, "remove the other value");
    }
  }

  Producer<byte[], byte[]> producer() {
    return new KafkaProducer<>(properties, new ByteArraySerializer(), new ByteArraySerializer());
  }

  Consumer<byte[], byte[]> consumer() {
    return new KafkaConsumer<>(
        properties, new ByteArrayDeserializer(), new ByteArrayDeserializer());
  }

  Admin admin() {
    return Admin.create(properties);
  }

  /**
   * Creates the first client of its kind, and reports a failure as one of the properties. The
   * exception has no cause, because Kafka's JAAS parser quotes the words of a malformed password.
   */
  <T> T checked(Supplier<T> client) {
    try {
      return client.get();
    } catch (KafkaException e) {
      Throwable cause = e;
      while (cause.getCause() != null) {
        cause = cause.getCause();
      }
      boolean mayQuoteSecret =
          properties.containsKey(JAAS)
              && Arrays.stream(cause.getStackTrace())
                  .anyMatch(frame -> frame.getClassName().contains(".Jaas"));
      throw misconfigured(
          "the Kafka client cannot start: " + (mayQuoteSecret ? JAAS + " is malformed" : cause),
          "correct the Kafka properties");
    }
  }

  private static KaikuException misconfigured(String problem, String remedy) {
    return new KaikuException.Misconfigured("properties", problem, remedy);
  }
}
