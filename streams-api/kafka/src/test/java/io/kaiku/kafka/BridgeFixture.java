package io.kaiku.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.groupingBy;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.fail;

import com.typesafe.config.ConfigUtil;
import io.kaiku.harness.Wait;
import io.kaiku.node.metrics.Counters;
import io.kaiku.streams.bus.DeadLetter;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventBusBuilder;
import io.kaiku.streams.bus.EventLog;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.codec.Codec;
import io.kaiku.testkit.TestNetwork;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.io.TempDir;

/**
 * One broker for a test class, and a keeper for each test. The bridge and both its topics have the
 * name of the test. Events and records are numbers, whose key and partition follow from them.
 */
abstract class BridgeFixture {
  static final int KEYS = 100;

  @AutoClose static KafkaBroker kafka;

  final TestNetwork network = new TestNetwork();
  private final List<KafkaBridge> bridges = new ArrayList<>();

  private final Map<String, Long> counts = new ConcurrentHashMap<>();
  @TempDir private Path store;
  String name;
  EventBus keeper;

  @BeforeAll
  static void startBroker(@TempDir Path directory) throws IOException {
    kafka = new KafkaBroker(directory);
  }

  @BeforeEach
  void startKeeper(TestInfo test) {
    name = test.getTestMethod().orElseThrow().getName();
    keeper = network.start("keeper", this::keep);
  }

  @AfterEach
  void stop() {
    bridges.forEach(KafkaBridge::close);
    network.close();
  }

  void keep(EventBusBuilder builder) {
    builder
        .keep(name)
        .config("kaiku.durable.directory = " + ConfigUtil.quoteString(store.toString()));
  }

  /** Restarts the keeper with further settings. */
  void restartKeeper(String settings) {
    network.stop("keeper");
    keeper = network.start("keeper", builder -> keep(builder.config(settings)));
  }

  KafkaBridgeBuilder bridge(EventBus bus) {
    return KafkaBridge.builder(bus, name, name)
        .bootstrapServers(kafka.address)
        .properties(Map.of("fetch.max.wait.ms", 50, "heartbeat.interval.ms", 200));
  }

  /** Starts a bridge whose counters the test can read. */
  KafkaBridge countedFromKafka(EventBus bus, Map<String, Object> timeouts) {
    Counters counters = (counter, times) -> counts.merge(counter, times, Long::sum);
    var route =
        new BridgeRoute(
            name,
            bus.topic(name, Codec.bytes()).durable(),
            name,
            counters,
            missed -> fail("missed"),
            (record, reason) -> fail(reason));
    Map<String, Object> properties = new HashMap<>(timeouts);
    properties.put("bootstrap.servers", kafka.address);
    return FromKafka.start(route, new KafkaClients(name, properties));
  }

  long count(String counter) {
    return counts.getOrDefault(counter, 0L);
  }

  KafkaBridge closedAfterTest(KafkaBridge bridge) {
    bridges.add(bridge);
    return bridge;
  }

  DurableTopic<String> topic() {
    return keeper.topic(name, Codec.utf8()).durable();
  }

  void publish(String event, Meta meta) {
    Wait.result(topic().publish(event, meta).toCompletableFuture());
  }

  void publishNumbers(int first, int last) {
    DurableTopic<String> topic = topic();
    numbers(first, last).stream()
        .map(number -> topic.publish(number, Meta.key("k" + Integer.parseInt(number) % KEYS)))
        .toList()
        .forEach(stored -> Wait.result(stored.toCompletableFuture()));
  }

  void sendNumbers(int first, int last, int partitions) {
    kafka.send(
        numbers(first, last).stream()
            .map(number -> record(Integer.parseInt(number) % partitions, number))
            .toList());
  }

  ProducerRecord<byte[], byte[]> record(int partition, String value) {
    return new ProducerRecord<>(name, partition, null, value.getBytes(UTF_8));
  }

  /** Returns the stored events. */
  List<Message<String>> events() {
    return replay(topic());
  }

  List<Message<String>> awaitEvents(int count) {
    Wait.until(
        count + " events are stored",
        () ->
            Wait.result(topic().status().toCompletableFuture()).keepers().getFirst().events()
                >= count);
    Wait.until(count + " events are stable", () -> events().size() >= count);
    return events();
  }

  List<DeadLetter> deadLetters() {
    return replay(topic().deadLetters()).stream().map(Message::value).toList();
  }

  private static <T> List<Message<T>> replay(EventLog<T> log) {
    List<Message<T>> messages = new ArrayList<>();
    Wait.result(log.replay(Start.beginning()).forEach(messages::add).toCompletableFuture());
    return messages;
  }

  List<ConsumerRecord<byte[], byte[]>> awaitRecords(int count) {
    return kafka.read(name, records -> records.size() >= count);
  }

  void awaitCommitted(long offsets) {
    Wait.until(offsets + " offsets are committed", () -> kafka.committed(name) == offsets);
  }

  static List<String> numbers(int first, int last) {
    return IntStream.rangeClosed(first, last).mapToObj(Integer::toString).toList();
  }

  static String valueOf(ConsumerRecord<byte[], byte[]> record) {
    return new String(record.value(), UTF_8);
  }

  static String header(ConsumerRecord<?, ?> record, String header) {
    return new String(record.headers().lastHeader(header).value(), UTF_8);
  }

  static String originOf(Message<?> event) {
    return event.header(KafkaBridge.ORIGIN).orElseThrow();
  }

  /** Asserts that the values are the numbers from 1, in order within each residue class. */
  static void assertInOrder(List<String> values, int last, int modulus) {
    assertThat(byResidue(values, modulus)).isEqualTo(byResidue(numbers(1, last), modulus));
  }

  private static Map<Integer, List<String>> byResidue(List<String> values, int modulus) {
    return values.stream().collect(groupingBy(value -> Integer.parseInt(value) % modulus));
  }
}
