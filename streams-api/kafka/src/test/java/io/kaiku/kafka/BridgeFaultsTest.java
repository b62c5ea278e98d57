package io.kaiku.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.ChildProcess;
import io.kaiku.harness.Jvm;
import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventBusBuilder;
import io.kaiku.streams.bus.Message;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Kills brokers, bridges and keepers while copies are in flight. */
@Tag("long")
class BridgeFaultsTest extends BridgeFixture {
  private static final int PARTITIONS = 4;
  private static final int COUNT = 20_000;

  /** These end a request early, so that a short outage outlasts the clients' own retries. */
  private static final Map<String, Object> SHORT_TIMEOUTS =
      Map.of(
          "request.timeout.ms", 1_000,
          "delivery.timeout.ms", 1_000,
          "max.block.ms", 1_000,
          "default.api.timeout.ms", 3_000,
          "session.timeout.ms", 6_000,
          "heartbeat.interval.ms", 200,
          "max.poll.records", 50);

  /** Runs both directions of a bridge, given its name, the broker and a seed. */
  public static void main(String[] arguments) throws IOException {
    EventBus bus = EventBus.builder().listen("127.0.0.1:0").seeds(arguments[2]).startBlocking();
    KafkaBridgeBuilder builder =
        KafkaBridge.builder(bus, arguments[0], arguments[0])
            .bootstrapServers(arguments[1])
            .properties(SHORT_TIMEOUTS);
    builder.startFromKafka();
    builder.kafkaTopic(arguments[0] + ".copy").startToKafka();
    ChildProcess.exitWithParent();
  }

  @Test
  void aBrokerIsKilledAndRestarted() {
    fillKafka();
    closedAfterTest(fromKafka(keeper));
    closedAfterTest(bridge(keeper).properties(SHORT_TIMEOUTS).kafkaTopic(copy()).startToKafka());
    kafka.read(copy(), records -> records.size() >= 500);

    kafka.kill();
    long before = count("from_kafka.failed");
    Wait.until(
        "the outage has outlasted many timeouts", () -> count("from_kafka.failed") >= before + 5);
    kafka.restart();

    assertCopiedThereAndBack();
  }

  @Test
  void aBridgeIsKilledAndRestarted() {
    fillKafka();
    network.stop("keeper");
    EventBusBuilder builder = EventBus.builder().listen("127.0.0.1:0");
    keep(builder);
    try (EventBus overTcp = builder.startBlocking()) {
      keeper = overTcp;
      String[] arguments = {name, kafka.address, keeper.peer().addresses().getFirst().toString()};
      var command = Jvm.command(Jvm.shortLived("-Xmx512m"), BridgeFaultsTest.class, arguments);
      ChildProcess bridge = ChildProcess.inBackground(command);
      try {
        kafka.read(copy(), records -> records.size() >= 500);
        bridge.kill();
        bridge = ChildProcess.inBackground(command);

        assertCopiedThereAndBack();
      } finally {
        bridge.kill();
      }
    }
  }

  @Test
  void aRebalanceNeitherLosesNorRepeats() {
    kafka.create(name, PARTITIONS, Map.of());
    KafkaBridge first = closedAfterTest(bridge(keeper).startFromKafka());
    int sent = sendUntil(0, () -> kafka.committed(name) > 0);

    closedAfterTest(fromKafka(network.bus("second")));
    sent = sendUntil(sent, () -> count("from_kafka.copied") > 1_000);
    first.close();
    sendNumbers(sent + 1, sent + 1_000, PARTITIONS);

    awaitCommitted(sent + 1_000);
    assertThat(events())
        .extracting(Message::value)
        .containsExactlyInAnyOrderElementsOf(numbers(1, sent + 1_000));
  }

  /** The events fail with {@code NotStored}. */
  @Test
  void noOffsetIsCommittedWhileTheKeeperIsAway() {
    kafka.create(name, PARTITIONS, Map.of());
    closedAfterTest(fromKafka(network.bus("bridge")));
    sendNumbers(1, 100, PARTITIONS);
    awaitCommitted(100);

    network.kill("keeper");
    sendNumbers(101, 1_000, PARTITIONS);
    Wait.until("the events have failed", () -> count("from_kafka.failed") >= 1);
    assertThat(kafka.committed(name)).isEqualTo(100);
    keeper = network.restart("keeper");

    awaitCommitted(1_000);
    assertInOrder(
        firstCopies(events(), BridgeFixture::originOf, Message::value), 1_000, PARTITIONS);
  }

  /** The events at the limit fail with {@code OutcomeUnknown}. */
  @Test
  void aFullTopicHoldsTheOffsetsUntilItHasRoom() {
    kafka.create(name, PARTITIONS, Map.of());
    sendNumbers(1, COUNT, PARTITIONS);
    restartKeeper("kaiku.durable.topic.max-bytes = 1MiB");
    closedAfterTest(fromKafka(network.bus("bridge")));
    Wait.until("the topic is full", () -> count("from_kafka.failed") >= 3 && !events().isEmpty());
    assertThat(kafka.committed(name)).isLessThanOrEqualTo(events().size()).isLessThan(COUNT);

    restartKeeper("");

    awaitCommitted(COUNT);
    assertInOrder(
        firstCopies(events(), BridgeFixture::originOf, Message::value), COUNT, PARTITIONS);
  }

  private String copy() {
    return name + ".copy";
  }

  /** Sends records with keys, whose order both directions keep. */
  private void fillKafka() {
    kafka.create(name, PARTITIONS, Map.of());
    kafka.create(copy(), PARTITIONS, Map.of());
    kafka.send(
        IntStream.rangeClosed(1, COUNT)
            .mapToObj(
                number ->
                    new ProducerRecord<>(
                        name,
                        ("k" + number % KEYS).getBytes(UTF_8),
                        Integer.toString(number).getBytes(UTF_8)))
            .toList());
  }

  private void assertCopiedThereAndBack() {
    var records =
        kafka.read(
            copy(),
            all ->
                all.size() >= COUNT
                    && all.stream().map(BridgeFixture::valueOf).distinct().count() == COUNT);
    assertInOrder(
        firstCopies(records, record -> header(record, KafkaBridge.ORIGIN), BridgeFixture::valueOf),
        COUNT,
        KEYS);
    assertThat(deadLetters()).isEmpty();
    awaitCommitted(COUNT);
  }

  /** Returns the values without repeats, as a consumer that remembers the origins sees them. */
  private static <T> List<String> firstCopies(
      List<T> copies, Function<T, String> origin, Function<T, String> value) {
    Set<String> seen = new HashSet<>();
    return copies.stream().filter(copy -> seen.add(origin.apply(copy))).map(value).toList();
  }

  /** Keeps sending numbers until a condition holds, and returns the last one. */
  private int sendUntil(int last, BooleanSupplier condition) {
    var sent = new AtomicInteger(last);
    Wait.until(
        "the bridge has copied enough",
        () -> {
          sendNumbers(sent.get() + 1, sent.addAndGet(200), PARTITIONS);
          return condition.getAsBoolean();
        });
    return sent.get();
  }

  private KafkaBridge fromKafka(EventBus bus) {
    return countedFromKafka(bus, SHORT_TIMEOUTS);
  }
}
