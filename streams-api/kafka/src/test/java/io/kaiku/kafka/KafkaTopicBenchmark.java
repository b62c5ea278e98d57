package io.kaiku.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.ToDoubleFunction;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.listener.ConcurrentMessageListenerContainer;
import org.springframework.kafka.listener.ContainerProperties;
import org.springframework.kafka.listener.MessageListener;

/**
 * Measures a topic on three brokers beside Kafka's plain client and Spring Kafka, all with their
 * default settings. The rivals take turns, each on a new topic with eight partitions, and the first
 * pair only warms up. No suite runs it.
 */
@Tag("long")
class KafkaTopicBenchmark extends TopicFixture {
  private static final int PAIRS = Integer.getInteger("pairs", 5);
  private static final int PARTITIONS = 8;
  private static final int DISTINCT_KEYS = 10_000;
  private static final byte[] PAYLOAD = new byte[Integer.getInteger("bytes", 1_024)];
  private static final int EVENTS = Integer.getInteger("events", 200_000);
  private static final int HANDLER_MS = 10;
  private static final int CONCURRENCY = 256;

  /** With {@code -Dtuned=true}, the plain producer batches as Kaiku's does. */
  private static final Map<String, Object> PRODUCER =
      Boolean.getBoolean("tuned") ? Map.of("batch.size", 64 << 10, "linger.ms", 0) : Map.of();

  private static List<KafkaBroker> brokers;

  private int runs;

  @BeforeAll
  static void startBrokers(@TempDir Path directory) throws IOException {
    brokers = KafkaBroker.cluster(directory, 3, List.of("-Xmx1g"));
  }

  @AfterAll
  static void stopBrokers() {
    brokers.forEach(KafkaBroker::close);
  }

  @Override
  String settings() {
    return onKafka(brokers.getFirst().address, "partitions = " + PARTITIONS);
  }

  /** One publisher and one consumer run at the same time. */
  @Test
  void throughput() {
    compare("the plain client", this::plainThroughput, this::kaikuThroughput);
  }

  /**
   * One process works off a backlog. Spring has a thread for each partition, which is its limit.
   */
  @Test
  void slowHandler() {
    compare("Spring Kafka", this::springWithSlowHandler, this::kaikuWithSlowHandler);
  }

  private void compare(
      String rivalName,
      ToDoubleFunction<DurableTopic<Bytes>> rival,
      ToDoubleFunction<DurableTopic<Bytes>> kaiku) {
    double[] ratios = new double[PAIRS + 1];
    for (int pair = 0; pair <= PAIRS; pair++) {
      double theirs = onNewTopic(rival);
      double ours = onNewTopic(kaiku);
      ratios[pair] = ours / theirs;
      System.out.printf(
          Locale.ROOT, "%s: %.0f events/s, Kaiku: %.0f events/s%n", rivalName, theirs, ours);
    }
    double[] sorted = Arrays.stream(ratios).skip(1).sorted().toArray();
    System.out.printf(
        Locale.ROOT,
        "ratio to %s: median %.2f, from %.2f to %.2f%n",
        rivalName,
        sorted[PAIRS / 2],
        sorted[0],
        sorted[PAIRS - 1]);
  }

  private double onNewTopic(ToDoubleFunction<DurableTopic<Bytes>> run) {
    name = name.replaceAll("\\d+$", "") + ++runs;
    EventBus bus = start(name);
    declare(bus);
    double rate = run.applyAsDouble(bus.topic(name, Codec.bytes()).durable());
    network.stop(name);
    Wait.result(brokers.getFirst().admin.deleteTopics(List.of(name)).all());
    return rate;
  }

  private double kaikuThroughput(DurableTopic<Bytes> topic) {
    var meter = new Meter(EVENTS);
    topic.consumer("reader").start(message -> meter.onEvent());
    Wait.value(topic.publish(Bytes.wrap(PAYLOAD)));
    meter.awaitFirst();
    CompletionStage<?> last = null;
    for (int number = 0; number < EVENTS; number++) {
      last = topic.publish(Bytes.wrap(PAYLOAD), Meta.key("k" + number % DISTINCT_KEYS));
    }
    Wait.value(last);
    return meter.rate();
  }

  private double plainThroughput(DurableTopic<Bytes> topic) {
    var meter = new Meter(EVENTS);
    Map<String, Object> properties = consumerProperties();
    var reader =
        CompletableFuture.runAsync(
            () -> {
              try (var consumer =
                  new KafkaConsumer<>(
                      properties, new StringDeserializer(), new ByteArrayDeserializer())) {
                consumer.subscribe(List.of(topic.name()));
                while (!meter.end.isDone()) {
                  consumer.poll(Duration.ofMillis(100)).forEach(record -> meter.onEvent());
                }
              }
            },
            task -> Thread.ofPlatform().daemon().start(task));
    try (var producer = brokers.getFirst().producer(PRODUCER)) {
      Wait.result(producer.send(recordOf(0)));
      meter.awaitFirst();
      send(producer, EVENTS);
    }
    Wait.value(reader);
    return meter.rate();
  }

  private double kaikuWithSlowHandler(DurableTopic<Bytes> topic) {
    Meter meter = withBacklog(100_000);
    topic.consumer("reader").concurrency(CONCURRENCY).start(message -> handleSlowly(meter));
    return meter.rate();
  }

  private double springWithSlowHandler(DurableTopic<Bytes> topic) {
    Meter meter = withBacklog(8_000);
    var options = new ContainerProperties(topic.name());
    options.setMessageListener((MessageListener<String, byte[]>) record -> handleSlowly(meter));
    var container =
        new ConcurrentMessageListenerContainer<>(
            new DefaultKafkaConsumerFactory<>(
                consumerProperties(), new StringDeserializer(), new ByteArrayDeserializer()),
            options);
    container.setConcurrency(PARTITIONS);
    container.start();
    try {
      return meter.rate();
    } finally {
      container.stop();
    }
  }

  /** Only the middle half counts, because the consumers join and finish at different times. */
  private Meter withBacklog(int events) {
    try (var producer = brokers.getFirst().producer(PRODUCER)) {
      send(producer, events);
    }
    return new Meter(events / 4, events / 2);
  }

  /** The time of a call is the workload that is measured. */
  private static void handleSlowly(Meter meter) {
    new CompletableFuture<>().completeOnTimeout(true, HANDLER_MS, TimeUnit.MILLISECONDS).join();
    meter.onEvent();
  }

  private void send(Producer<byte[], byte[]> producer, int events) {
    for (int number = 0; number < events; number++) {
      var unused = producer.send(recordOf(number));
    }
  }

  private ProducerRecord<byte[], byte[]> recordOf(int number) {
    return new ProducerRecord<>(name, ("k" + number % DISTINCT_KEYS).getBytes(UTF_8), PAYLOAD);
  }

  private Map<String, Object> consumerProperties() {
    return Map.of(
        "bootstrap.servers",
        brokers.getFirst().address,
        "group.id",
        name,
        "auto.offset.reset",
        "earliest");
  }

  /** Times some events that follow the first ones. */
  private static final class Meter {
    final CompletableFuture<Long> end = new CompletableFuture<>();

    private final CompletableFuture<Long> start = new CompletableFuture<>();
    private final AtomicInteger count = new AtomicInteger();
    private final int skipped;
    private final int events;

    Meter(int events) {
      this(1, events);
    }

    Meter(int skipped, int events) {
      this.skipped = skipped;
      this.events = events;
    }

    void onEvent() {
      int number = count.incrementAndGet();
      if (number == skipped || number == skipped + events) {
        (number == skipped ? start : end).complete(System.nanoTime());
      }
    }

    void awaitFirst() {
      Wait.result(start);
    }

    double rate() {
      return events * 1e9 / (Wait.result(end) - Wait.result(start));
    }
  }
}
