package io.kaiku.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.ChildProcess;
import io.kaiku.harness.Jvm;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.codec.Codec;
import io.kaiku.testkit.TestNetwork;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Each kind of reader gets a small heap, and a compressed backlog of several times that size. */
@Tag("long")
class KafkaHeapTest {
  private static final int RECORDS = 1_024;
  private static final int RECORD_BYTES = 400_000;
  private static final int PARTITIONS = 32;

  @AutoClose private static KafkaBroker kafka;

  enum Reader {
    MEMBER,
    REPLAY,
    STATUS,
    CONTROL_LOG,
    BRIDGE
  }

  @BeforeAll
  static void fillBroker(@TempDir Path data) throws IOException {
    kafka = new KafkaBroker(data);
    kafka.create("large", PARTITIONS, Map.of());
    kafka.create("small", 1, Map.of());
    kafka.create("small.kaiku-subscriptions", 1, Map.of("cleanup.policy", "compact"));
    byte[] value = ("{}" + " ".repeat(RECORD_BYTES)).getBytes(UTF_8);
    try (var producer =
        kafka.producer(
            Map.of("compression.type", "zstd", "max.in.flight.requests.per.connection", 1))) {
      for (String topic : List.of("large", "small.kaiku-subscriptions")) {
        int partitions = producer.partitionsFor(topic).size();
        IntStream.range(0, RECORDS)
            .mapToObj(
                number -> {
                  var record =
                      new ProducerRecord<>(
                          topic,
                          number % partitions,
                          ("k" + number % partitions).getBytes(UTF_8),
                          value);
                  // The bridge skips its own copies, so its keeper needs no memory for them.
                  record.headers().add("kaiku-via", "bridge:copies:large".getBytes(UTF_8));
                  return producer.send(record);
                })
            .toList()
            .forEach(Wait::result);
      }
    }
  }

  @ParameterizedTest
  @EnumSource
  void readsTheBacklog(Reader reader) {
    List<String> options = Jvm.shortLived("-Xmx160m", "-XX:+ExitOnOutOfMemoryError");
    try (var child =
        ChildProcess.inBackground(
            Jvm.command(options, KafkaHeapTest.class, reader.name(), kafka.address))) {
      if (reader == Reader.BRIDGE) {
        Wait.until(
            "the bridge has read all",
            () -> !child.process().isAlive() || kafka.committed("bridge") == RECORDS);
        child.closeInput();
      }
      assertThat(Wait.result(child.process().onExit()).exitValue()).isZero();
    }
  }

  /** Runs one reader against a broker. */
  public static void main(String[] arguments) throws IOException {
    String settings =
        "kaiku.durable { topics { large.kafka {}, small.kafka {} }, topic.kafka.bootstrap-servers ="
            + " \""
            + arguments[1]
            + "\" }";
    try (var network = new TestNetwork()) {
      EventBus bus = network.start("reader", builder -> builder.config(settings).keep("copies"));
      DurableTopic<Bytes> large = bus.topic("large", Codec.bytes()).durable();
      switch (Reader.valueOf(arguments[0])) {
        case MEMBER -> consumeWithFullQueues(large);
        case REPLAY -> {
          var count = new AtomicInteger();
          Wait.value(large.replay(Start.beginning()).forEach(it -> count.incrementAndGet()));
          assertThat(count).hasValue(RECORDS);
        }
        case STATUS ->
            assertThat(Wait.value(large.status()).keepers().getFirst().oldest()).isPresent();
        case CONTROL_LOG ->
            Wait.value(
                bus.topic("small", Codec.bytes()).durable().createSubscription("a", Start.now()));
        case BRIDGE -> {
          KafkaBridge.builder(bus, "bridge", "copies")
              .kafkaTopic("large")
              .bootstrapServers(arguments[1])
              .startFromKafka();
          ChildProcess.exitWithParent();
        }
      }
    }
  }

  /** No call returns before every partition has records in the queue. */
  private static void consumeWithFullQueues(DurableTopic<Bytes> topic) {
    var started = new CountDownLatch(PARTITIONS);
    Queue<String> handled = new ConcurrentLinkedQueue<>();
    topic
        .consumer("billing")
        .concurrency(PARTITIONS)
        .timeout(Wait.TIMEOUT)
        .start(
            message -> {
              started.countDown();
              started.await();
              handled.add(message.key() + "/" + message.sequence());
            });
    Wait.until("all are handled", () -> handled.size() >= RECORDS);
    assertThat(handled).doesNotHaveDuplicates();
  }
}
