package io.kaiku.kafka;

import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.streams.bus.EventBus;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.Done;

/**
 * A running bridge, which copies a durable topic to a Kafka topic or the reverse, at least once. It
 * waits out an outage of either side, and stops with its bus. Thread-safe. Later releases may add
 * methods, so applications should not implement this interface.
 *
 * <pre>{@code
 * KafkaBridge bridge =
 *     KafkaBridge.builder(bus, "erp", "orders").bootstrapServers("kafka:9092").startToKafka();
 * }</pre>
 */
public interface KafkaBridge extends AutoCloseable {

  /** The header with the ID of the original event or record, which each repeat of a copy shares. */
  String ORIGIN = "kaiku-origin";

  /** The header of an event that stands for a Kafka record without a value. */
  String TOMBSTONE = TopicSpec.TOMBSTONE_HEADER;

  /**
   * Returns a builder.
   *
   * @param name the name of the bridge's subscription and of its Kafka consumer group. Bridges with
   *     the same name share the work, and neither direction copies back what the other has copied.
   * @param topic the durable topic
   */
  static KafkaBridgeBuilder builder(EventBus bus, String name, String topic) {
    return new KafkaBridgeBuilder(bus, name, topic);
  }

  /**
   * Returns a stage that completes when the bridge has stopped. It fails with the cause, which is
   * also logged, if the bridge cannot go on.
   */
  CompletionStage<Done> ended();

  /**
   * Finishes the copies in flight, stores the position, and blocks until the bridge has stopped.
   * During an outage it gives that up after some seconds, so the next start repeats them.
   * Idempotent.
   */
  @Override
  void close();
}
