package io.kaiku.kafka;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.BiConsumer;
import java.util.function.LongConsumer;
import java.util.regex.Pattern;
import org.apache.kafka.clients.CommonClientConfigs;
import org.apache.kafka.clients.consumer.ConsumerRecord;

/**
 * A builder for the two directions of a {@link KafkaBridge}. Invalid settings cause a {@link
 * KaikuException.Misconfigured}, at the latest when a direction is started. Not thread-safe.
 */
public final class KafkaBridgeBuilder {
  private static final Pattern KAFKA_TOPIC = Pattern.compile("(?!\\.\\.?$)[A-Za-z0-9._-]{1,249}");

  private final EventBus bus;
  private final String name;
  private final DurableTopic<Bytes> topic;
  private final Map<String, Object> properties = new HashMap<>();
  private String kafkaTopic;
  private LongConsumer onMissed = count -> {};
  private BiConsumer<ConsumerRecord<byte[], byte[]>, String> onRejected;

  KafkaBridgeBuilder(EventBus bus, String name, String topic) {
    this.bus = bus;
    this.name = name;
    this.topic = bus.topic(topic, Codec.bytes()).durable();
    this.kafkaTopic = topic;
    this.onRejected =
        (record, reason) -> {
          throw new KaikuException.PublishRefused(topic, reason + "; use onRejected to skip it");
        };
    var unused = this.topic.consumer(name); // Checks the name, also for the other direction.
  }

  /** Sets the name of the Kafka topic. The default is that of the durable topic. */
  public KafkaBridgeBuilder kafkaTopic(String topicName) {
    kafkaTopic = Objects.requireNonNull(topicName, "topicName");
    return this;
  }

  /** Sets the property {@code bootstrap.servers}, such as {@code kafka-1:9092,kafka-2:9092}. */
  public KafkaBridgeBuilder bootstrapServers(String servers) {
    return properties(Map.of(CommonClientConfigs.BOOTSTRAP_SERVERS_CONFIG, servers));
  }

  /**
   * Adds properties for Kafka's producer, consumer and admin client, such as those of TLS and SASL.
   * They must not contradict those on which the guarantees depend, such as {@code acks}.
   */
  public KafkaBridgeBuilder properties(Map<?, ?> added) {
    added.forEach(
        (key, value) ->
            properties.put(key.toString(), Objects.requireNonNull(value, key::toString)));
    return this;
  }

  /**
   * Sets a callback for the number of events or Kafka offsets that were deleted before the bridge
   * had copied them. The loss is also logged.
   */
  public KafkaBridgeBuilder onMissed(LongConsumer callback) {
    onMissed = Objects.requireNonNull(callback, "callback");
    return this;
  }

  /**
   * Sets a callback for a Kafka record that can never be an event, because it is too large or has
   * an invalid key, subject or header. It receives the record, and a sentence with its position and
   * the cause. The bridge skips the record only if the callback returns. By default, the bridge
   * ends before that record.
   */
  public KafkaBridgeBuilder onRejected(
      BiConsumer<ConsumerRecord<byte[], byte[]>, String> callback) {
    onRejected = Objects.requireNonNull(callback, "callback");
    return this;
  }

  /**
   * Starts to copy the durable topic to Kafka, from the position of its subscription or else from
   * the beginning. An event that Kafka refuses holds back its key until Kafka accepts it or an
   * operator skips it.
   */
  public KafkaBridge startToKafka() {
    BridgeRoute route = route();
    var clients = new KafkaClients(name, properties);
    return ToKafka.start(route, clients.checked(clients::producer));
  }

  /**
   * Starts to copy the Kafka topic to the durable topic, from the offsets of its consumer group or
   * else from the beginning. The bridge has a thread of its own, which also runs the callbacks.
   */
  public KafkaBridge startFromKafka() {
    KafkaBridge bridge = FromKafka.start(route(), new KafkaClients(name, properties));
    var unused = bus.peer().stopped().whenComplete((done, failure) -> bridge.close());
    return bridge;
  }

  private BridgeRoute route() {
    if (!KAFKA_TOPIC.matcher(kafkaTopic).matches()) {
      throw new KaikuException.Misconfigured(
          "kafkaTopic",
          "the name of the Kafka topic is invalid",
          "use 1 to 249 ASCII letters, digits, dots, hyphens and underscores");
    }
    return new BridgeRoute(
        name, topic, kafkaTopic, bus.peer().counters("kafka"), onMissed, onRejected);
  }
}
