package io.kaiku.lab.bench.store;

import io.kaiku.lab.bench.rival.TlsCredentials;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.eclipse.jetty.server.Handler;
import org.jspecify.annotations.Nullable;

/**
 * Kafka topics with one partition each, since the events are ordered. An event's ID is only a
 * header, because Kafka does not deduplicate by ID.
 */
final class KafkaLog implements LogClient {
  /**
   * A broker syncs once for each batch, so batches are as large as it accepts. They fill while
   * earlier ones are in flight, and a single event does not linger.
   */
  private static final Map<String, Object> PRODUCER =
      Map.of("acks", "all", "linger.ms", 0, "buffer.memory", 128L << 20);

  private static final Map<String, Object> CONSUMER =
      Map.of(
          "auto.offset.reset",
          "earliest",
          "max.poll.records",
          8_192,
          "max.partition.fetch.bytes",
          4 << 20);

  private final Setup setup;
  private final TopicSet topics;
  private final List<String> names;
  private final Map<String, Object> common = new HashMap<>();
  private @Nullable KafkaProducer<byte[], byte[]> producer;

  KafkaLog(Setup setup, TopicSet topics, List<String> brokers, TlsCredentials credentials) {
    this.setup = setup;
    this.topics = topics;
    this.names = topics.names();
    common.put("bootstrap.servers", brokers);
    common.put("security.protocol", "SSL");
    common.put("ssl.truststore.type", "PEM");
    common.put("ssl.truststore.location", credentials.certificate().toString());
    // The operating system sizes the socket buffers, as it does for the other systems.
    common.put("send.buffer.bytes", -1);
    common.put("receive.buffer.bytes", -1);
  }

  @Override
  public void createTopics() throws ExecutionException, InterruptedException {
    try (Admin admin = Admin.create(settings(Map.of("default.api.timeout.ms", 300_000)))) {
      while (admin.describeCluster().nodes().get().size() < setup.copies()) {
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(100));
      }
      admin
          .createTopics(
              names.stream().map(name -> new NewTopic(name, 1, (short) setup.copies())).toList())
          .all()
          .get();
      // Batches that are retried because the partition has no leader yet would stall the producer.
      admin
          .listOffsets(
              names.stream()
                  .collect(
                      Collectors.toMap(
                          name -> new TopicPartition(name, 0), name -> OffsetSpec.latest())))
          .all()
          .get();
    }
    Map<String, Object> settings = settings(PRODUCER);
    // Each open batch takes its full size from the buffer, which must have room for several of each
    // topic.
    settings.put("batch.size", Math.min(1_000_000, (32 << 20) / names.size()));
    producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
  }

  @Override
  public CompletionStage<?> publish(int topic, List<byte[]> payloads) {
    KafkaProducer<byte[], byte[]> created = Objects.requireNonNull(producer);
    for (byte[] payload : payloads.subList(0, payloads.size() - 1)) {
      var unused = created.send(recordOf(topic, payload));
    }
    var acknowledged = new CompletableFuture<Boolean>();
    var unused =
        created.send(
            recordOf(topic, payloads.getLast()),
            (metadata, failure) -> {
              if (failure == null) {
                acknowledged.complete(true);
              } else {
                acknowledged.completeExceptionally(failure);
              }
            });
    return acknowledged;
  }

  private ProducerRecord<byte[], byte[]> recordOf(int topic, byte[] payload) {
    var record = new ProducerRecord<byte[], byte[]>(names.get(topic), 0, null, payload);
    if (topics.hasIds()) {
      record.headers().add("id", TopicSet.idOf(payload).getBytes(StandardCharsets.UTF_8));
    }
    return record;
  }

  @Override
  public void subscribe(String name, Handler handler) {
    Map<String, Object> settings = settings(CONSUMER);
    settings.put("group.id", name);
    Thread.ofPlatform().daemon().start(() -> consume(settings, handler));
  }

  private void consume(Map<String, Object> settings, Handler handler) {
    try (var consumer =
        new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
      consumer.subscribe(names);
      while (true) {
        var events = consumer.poll(Duration.ofSeconds(1));
        for (TopicPartition partition : events.partitions()) {
          int topic = names.indexOf(partition.topic());
          events
              .records(partition)
              .forEach(event -> handler.on(topic, event.value(), 0, event.value().length));
        }
      }
    }
  }

  private Map<String, Object> settings(Map<String, Object> specific) {
    var all = new HashMap<>(common);
    all.putAll(specific);
    return all;
  }
}
