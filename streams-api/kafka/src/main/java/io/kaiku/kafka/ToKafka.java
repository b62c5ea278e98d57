package io.kaiku.kafka;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.AcknowledgeableMessage;
import io.kaiku.streams.bus.AcknowledgingHandler;
import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.internal.spi.ApiStages;
import io.kaiku.streams.internal.spi.HandlerRole;
import java.time.Duration;
import java.util.concurrent.CompletionStage;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.pekko.Done;
import org.jspecify.annotations.Nullable;

/**
 * Copies a durable topic to Kafka. It is a named subscription that acknowledges an event when Kafka
 * has acknowledged its record. Each key thus has one record in flight, which keeps its order
 * through all retries, and the producer batches the records of different keys.
 */
final class ToKafka implements KafkaBridge {
  private static final int MAX_IN_FLIGHT = 1_024;
  private static final Duration BACKOFF = Duration.ofMillis(100);

  /**
   * The producer ends an attempt. After an earlier deadline, it would send both the record and its
   * retry.
   */
  private static final Duration HANDLER_TIMEOUT = Duration.ofDays(1);

  private final Producer<byte[], byte[]> producer;
  private final DurableConsumer consumer;
  private final CompletionStage<Done> ended;

  private ToKafka(Producer<byte[], byte[]> producer, DurableConsumer consumer) {
    this.producer = producer;
    this.consumer = consumer;
    this.ended = consumer.ended().whenComplete((done, failure) -> producer.close(Duration.ZERO));
  }

  /** Starts a bridge, which owns the producer. */
  static KafkaBridge start(BridgeRoute route, Producer<byte[], byte[]> producer) {
    try {
      return new ToKafka(
          producer,
          route
              .topic()
              .consumer(route.name())
              .maxUnacknowledged(MAX_IN_FLIGHT)
              .retry(Integer.MAX_VALUE, BACKOFF)
              .timeout(HANDLER_TIMEOUT)
              .onMissed(route.onMissed())
              .startAcknowledging(new Sender(route, route.newMapping(), producer)));
    } catch (RuntimeException e) {
      producer.close(Duration.ZERO);
      throw e;
    }
  }

  /** Passes events to the producer, whose thread settles them. */
  private record Sender(BridgeRoute route, RecordMapping mapping, Producer<byte[], byte[]> producer)
      implements AcknowledgingHandler<Bytes>, HandlerRole {
    /** Declares the target to the other bridges of the same name. */
    @Override
    public String role() {
      return "the Kafka topic " + route.kafkaTopic();
    }

    @Override
    public void on(AcknowledgeableMessage<Bytes> event) {
      ProducerRecord<byte[], byte[]> record = mapping.toRecord(event);
      if (record == null) {
        route.counters().count("to_kafka.looped");
        event.acknowledge();
      } else {
        var unused = producer.send(record, (metadata, failure) -> settle(event, failure));
      }
    }

    private void settle(AcknowledgeableMessage<Bytes> event, @Nullable Exception failure) {
      if (failure == null) {
        route.counters().count("to_kafka.copied");
        event.acknowledge();
      } else {
        event.retry(failure.toString());
      }
    }
  }

  @Override
  public CompletionStage<Done> ended() {
    return ApiStages.inCallerContext(ended);
  }

  @Override
  public void close() {
    consumer.close();
    producer.close(Duration.ZERO);
  }
}
