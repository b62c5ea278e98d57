package io.kaiku.kafka;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.MessageHandler;
import io.kaiku.streams.internal.HandlerRole;
import java.time.Duration;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.InvalidRecordException;
import org.apache.kafka.common.errors.InvalidTimestampException;
import org.apache.kafka.common.errors.RecordBatchTooLargeException;
import org.apache.kafka.common.errors.RecordTooLargeException;
import org.apache.pekko.Done;

/**
 * Copies a durable topic to Kafka. It is a named subscription whose handler returns when Kafka has
 * acknowledged the record. Each key bucket thus has one record in flight, which keeps the order of
 * a key through all retries, and the producer batches the records of different buckets.
 */
final class ToKafka implements KafkaBridge {
  private static final int KEY_BUCKETS = 64;
  private static final Duration BACKOFF = Duration.ofMillis(100);

  /** The producer ends a call. After an interrupt, it would send both the record and its retry. */
  private static final Duration HANDLER_TIMEOUT = Duration.ofDays(1);

  private final Producer<byte[], byte[]> producer;
  private final DurableConsumer consumer;
  private final CompletionStage<Done> ended;

  private ToKafka(Producer<byte[], byte[]> producer, DurableConsumer consumer) {
    this.producer = producer;
    this.consumer = consumer;
    this.ended = consumer.ended().whenComplete((done, failure) -> producer.close(Duration.ZERO));
  }

  static KafkaBridge start(Route route, KafkaClients clients) {
    Producer<byte[], byte[]> producer = clients.checked(clients::producer);
    try {
      return new ToKafka(
          producer,
          route
              .topic()
              .consumer(route.name())
              .concurrency(KEY_BUCKETS)
              .retry(Integer.MAX_VALUE, BACKOFF)
              .giveUpOn(ToKafka::isRefusalOfRecord)
              .timeout(HANDLER_TIMEOUT)
              .onMissed(route.onMissed())
              .start(new Target(sender(route, producer), "the Kafka topic " + route.kafkaTopic())));
    } catch (RuntimeException e) {
      producer.close(Duration.ZERO);
      throw e;
    }
  }

  /** Declares the target to the other bridges of the same name. */
  private record Target(MessageHandler<Bytes> sender, String role)
      implements MessageHandler<Bytes>, HandlerRole {
    @Override
    public void on(Message<Bytes> event) throws Exception {
      sender.on(event);
    }
  }

  private static MessageHandler<Bytes> sender(Route route, Producer<byte[], byte[]> producer) {
    RecordMapping mapping = route.newMapping();
    return event -> {
      ProducerRecord<byte[], byte[]> record = mapping.toRecord(event);
      if (record == null) {
        route.counters().count("to_kafka.looped");
        return;
      }
      try {
        var unused = producer.send(record).get();
      } catch (ExecutionException e) {
        throw e.getCause() instanceof Exception cause ? cause : e;
      }
      route.counters().count("to_kafka.copied");
    };
  }

  /**
   * Returns whether the fault lies in the record. All other failures, also those of authorization
   * or of a missing topic, would hit the next record too, and count as an outage.
   */
  private static boolean isRefusalOfRecord(Exception failure) {
    return failure instanceof RecordTooLargeException
        || failure instanceof RecordBatchTooLargeException
        || failure instanceof InvalidRecordException
        || failure instanceof InvalidTimestampException;
  }

  @Override
  public CompletionStage<Done> ended() {
    return ended;
  }

  @Override
  public void close() {
    consumer.close();
    producer.close(Duration.ZERO);
  }
}
