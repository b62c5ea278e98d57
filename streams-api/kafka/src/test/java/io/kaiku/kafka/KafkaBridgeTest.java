package io.kaiku.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.spi.ThrowableProxyUtil;
import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.ChildProcess;
import io.kaiku.harness.Wait;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.BlockedEvent;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.JdbcPositions;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs both directions against a real broker. */
@Tag("system")
class KafkaBridgeTest extends BridgeFixture {

  @Test
  void eventsReachKafkaInOrderByKeyAndOnceAcrossARestart() {
    kafka.create(name, 3, Map.of());
    publishNumbers(1, 500);
    KafkaBridge first = bridge(keeper).startToKafka();
    awaitRecords(100);
    first.close();
    publishNumbers(501, 1_000);

    closedAfterTest(bridge(keeper).startToKafka());

    var records = awaitRecords(1_000);
    assertInOrder(records.stream().map(BridgeFixture::valueOf).toList(), 1_000, KEYS);
    assertThat(records)
        .extracting(record -> header(record, KafkaBridge.ORIGIN))
        .doesNotHaveDuplicates();
    Wait.result(first.ended().toCompletableFuture());
  }

  @Test
  void theRuntimeOfTheImageCanLogInBySasl() throws IOException {
    kafka.create(name, 1, Map.of());

    ChildProcess client = ImageRuntime.send(kafka.saslAddress, name, "1");

    try {
      assertThat(Wait.result(client.process().onExit()).exitValue()).isZero();
    } finally {
      client.kill();
    }
    assertThat(awaitRecords(1)).extracting(BridgeFixture::valueOf).containsExactly("1");
  }

  @Test
  void aRecordThatKafkaRefusesHoldsBackItsKeyUntilItIsSkipped() {
    kafka.create(name, 1, Map.of("max.message.bytes", "20000"));
    publish("x".repeat(30_000), Meta.key("k1"));
    publish("?", Meta.key("k2").header("kaiku-base64", "digest").header("digest", "?"));
    publishNumbers(1, 200);

    closedAfterTest(bridge(keeper).startToKafka());

    BlockedEvent large = network.awaitBlocked(topic(), name, "k1");
    BlockedEvent invalid = network.awaitBlocked(topic(), name, "k2");
    assertThat(large.error()).contains("RecordTooLargeException");
    assertThat(invalid.error()).contains("digest, which is not in Base64");
    assertThat(awaitRecords(196).stream().map(BridgeFixture::valueOf))
        .doesNotContain("1", "2", "101", "102");
    assertThat(deadLetters()).isEmpty();

    Wait.value(topic().skip(name, large.id()));
    Wait.value(topic().skip(name, invalid.id()));
    assertInOrder(awaitRecords(200).stream().map(BridgeFixture::valueOf).toList(), 200, KEYS);
    Wait.until("there are two dead letters", () -> deadLetters().size() == 2);
  }

  @Test
  void recordsBecomeEventsInOrderByPartitionAndOnceAcrossARestart() {
    kafka.create(name, 3, Map.of());
    sendNumbers(1, 3_000, 3);
    KafkaBridge first = bridge(keeper).startFromKafka();
    awaitEvents(1);
    first.close();
    sendNumbers(3_001, 5_000, 3);

    closedAfterTest(bridge(keeper).startFromKafka());

    awaitCommitted(5_000);
    assertInOrder(events().stream().map(Message::value).toList(), 5_000, 3);
    assertThat(events()).extracting(BridgeFixture::originOf).doesNotHaveDuplicates();
  }

  @Test
  void metadataSurvivesTheWayThereAndBack() {
    String copy = name + ".copy";
    kafka.create(name, 1, Map.of());
    kafka.create(copy, 1, Map.of());
    byte[] binary = {(byte) 0xff, 0, 1};
    var tombstone = new ProducerRecord<byte[], byte[]>(name, 0, 1_000_000L, binary, null);
    tombstone
        .headers()
        .add("TraceParent", "00-ab-cd-01".getBytes(UTF_8))
        .add("digest", binary)
        .add("ce_type", "placed".getBytes(UTF_8))
        .add("kaiku-subject", "eu.placed".getBytes(UTF_8));
    kafka.send(List.of(tombstone));

    closedAfterTest(bridge(keeper).startFromKafka());
    closedAfterTest(bridge(keeper).kafkaTopic(copy).startToKafka());

    Message<String> event = awaitEvents(1).getFirst();
    assertThat(List.of(event.value(), event.key(), event.subject()))
        .containsExactly("", "/wAB", "eu.placed");
    assertThat(event.headers())
        .containsEntry("traceparent", "00-ab-cd-01")
        .containsEntry("digest", "/wAB")
        .containsEntry(JdbcPositions.ID_HEADER, originOf(event))
        .containsEntry("ce-type", "placed")
        .containsEntry("kafka-timestamp", "1000000")
        .containsEntry("kaiku-base64", "digest :key")
        .containsEntry(KafkaBridge.TOMBSTONE, "true");
    ConsumerRecord<byte[], byte[]> back =
        kafka.read(copy, records -> !records.isEmpty()).getFirst();
    assertThat(back.key()).isEqualTo(binary);
    assertThat(back.value()).isNull();
    assertThat(back.timestamp()).isEqualTo(event.publishedAt().orElseThrow().toEpochMilli());
    assertThat(back.headers().lastHeader("digest").value()).isEqualTo(binary);
    assertThat(List.of("traceparent", "ce_type", "kaiku-subject", KafkaBridge.ORIGIN))
        .map(header -> header(back, header))
        .containsExactly("00-ab-cd-01", "placed", "eu.placed", originOf(event));
  }

  @Test
  void aRecordThatCannotBeAnEventEndsTheBridgeUnlessItIsSkipped() {
    kafka.create(name, 1, Map.of("max.message.bytes", "4000000"));
    var invalidHeader = record(0, "header");
    invalidHeader.headers().add("two\nlines", new byte[0]);
    kafka.send(
        List.of(
            record(0, "1"),
            record(0, "x".repeat(1_045_000)),
            record(0, "x".repeat(2_000_000)),
            invalidHeader,
            new ProducerRecord<>(name, new byte[1_025], new byte[0]),
            record(0, "2")));

    assertThat(failureOf(bridge(keeper).startFromKafka()))
        .hasMessageContaining("offset 1 of partition 0");
    assertThat(events()).extracting(Message::value).containsExactly("1");
    assertThat(kafka.committed(name)).isEqualTo(1);

    List<String> reasons = new CopyOnWriteArrayList<>();
    closedAfterTest(
        bridge(keeper).onRejected((record, reason) -> reasons.add(reason)).startFromKafka());

    awaitCommitted(6);
    assertThat(events()).extracting(Message::value).containsExactly("1", "2");
    assertThat(reasons)
        .satisfiesExactly(
            reason -> assertThat(reason).contains("offset 1", "the topic allows"),
            reason -> assertThat(reason).contains("offset 2", "a durable topic allows"),
            reason -> assertThat(reason).contains("offset 3", "header name").doesNotContain("\n"),
            reason -> assertThat(reason).contains("offset 4", "the key has 1025 bytes"));
  }

  @Test
  void aPeerThatMayNotPublishSkipsNothing() {
    kafka.create(name, 1, Map.of());
    sendNumbers(1, 1, 1);
    EventBus stranger =
        network.start(
            "stranger",
            bus ->
                bus.config("kaiku.streams.topics." + name + ".publishers = [" + keeper.id() + "]"));

    try (KafkaBridge bridge = countedFromKafka(stranger, Map.of())) {
      Wait.until("it has tried again", () -> count("from_kafka.failed") >= 2);
      assertThat(bridge.ended().toCompletableFuture()).isNotDone();
    }

    assertThat(count("from_kafka.rejected")).isZero();
    assertThat(kafka.committed(name)).isZero();
  }

  @Test
  void bothDirectionsDoNotLoop() {
    kafka.create(name, 1, Map.of());
    closedAfterTest(bridge(keeper).startToKafka());
    closedAfterTest(bridge(keeper).startFromKafka());

    publish("event", Meta.key("k"));
    awaitRecords(1);
    kafka.send(List.of(new ProducerRecord<>(name, "k".getBytes(UTF_8), "record".getBytes(UTF_8))));
    awaitEvents(2);
    // An echo would be ahead of this event, and of its record.
    publish("last", Meta.key("k"));
    awaitCommitted(3);

    assertThat(events()).extracting(Message::value).containsExactly("event", "record", "last");
    assertThat(awaitRecords(3))
        .map(BridgeFixture::valueOf)
        .containsExactly("event", "record", "last");
  }

  @Test
  void aNewEventWithTheHeadersOfACopyHasAnOriginOfItsOwn() {
    kafka.create(name, 1, Map.of());
    publish(
        "derived",
        Meta.none().header("kaiku-origin", "kafka/old").header("kaiku-via", "erp:orders:orders"));

    closedAfterTest(bridge(keeper).startToKafka());

    Message<String> event = events().getFirst();
    assertThat(header(awaitRecords(1).getFirst(), KafkaBridge.ORIGIN))
        .isEqualTo("kaiku/" + keeper.id() + "/" + event.epoch() + "/1");
  }

  /** The trap "Offsets translated wrongly between sites". */
  @Test
  void offsetsAreNotTranslatedBetweenSites() {
    kafka.create(name, 1, Map.of());
    try (var producer = kafka.producer(Map.of("transactional.id", name))) {
      producer.initTransactions();
      for (String value : List.of("1", "aborted", "2")) {
        producer.beginTransaction();
        Wait.result(producer.send(record(0, value)));
        if (value.equals("aborted")) {
          producer.abortTransaction();
        } else {
          producer.commitTransaction();
        }
      }
    }
    var mirrored = new OffsetAndMetadata(4, new Uuid(7, 7).toString());
    Wait.result(
        kafka
            .admin
            .alterConsumerGroupOffsets(name, Map.of(new TopicPartition(name, 0), mirrored))
            .all());

    KafkaBridge first = bridge(keeper).startFromKafka();
    awaitCommitted(6); // Each transaction has a marker, so this is not the number of events.
    first.close();
    sendNumbers(3, 3, 1);
    closedAfterTest(bridge(keeper).startFromKafka());

    awaitCommitted(7);
    assertThat(events()).extracting(Message::value).containsExactly("1", "2", "3");
  }

  /** The trap "A recreated source stalls at lag 0". */
  @Test
  void aRecreatedSourceDoesNotStallAtLagZero() {
    kafka.create(name, 1, Map.of());
    sendNumbers(1, 3, 1);
    var blocked = new CompletableFuture<Void>();
    var recreated = new CompletableFuture<Void>();
    kafka.send(List.of(new ProducerRecord<>(name, new byte[1_025], new byte[0])));
    // The callback holds the bridge, which then finds a topic that ends at its own position.
    closedAfterTest(
        bridge(keeper)
            .onRejected(
                (record, reason) -> {
                  blocked.complete(null);
                  Wait.result(recreated);
                })
            .startFromKafka());
    Wait.result(blocked);

    Wait.result(kafka.admin.deleteTopics(List.of(name)).all());
    kafka.create(name, 1, Map.of());
    sendNumbers(4, 7, 1);
    recreated.complete(null);

    List<Message<String>> events = awaitEvents(7);
    assertThat(events).extracting(Message::value).isEqualTo(numbers(1, 7));
    assertThat(events).extracting(BridgeFixture::originOf).doesNotHaveDuplicates();
  }

  @Test
  void recordsThatKafkaHasDeletedAreReported() {
    kafka.create(name, 1, Map.of());
    sendNumbers(1, 10, 1);
    var partition = new TopicPartition(name, 0);
    Wait.result(
        kafka
            .admin
            .alterConsumerGroupOffsets(name, Map.of(partition, new OffsetAndMetadata(2)))
            .all());
    Wait.result(
        kafka.admin.deleteRecords(Map.of(partition, RecordsToDelete.beforeOffset(7))).all());
    var missed = new AtomicLong();

    closedAfterTest(bridge(keeper).onMissed(missed::addAndGet).startFromKafka());

    assertThat(awaitEvents(3)).extracting(Message::value).isEqualTo(numbers(8, 10));
    assertThat(missed).hasValue(5);
  }

  /** The group's offset lies beyond the end of its leader epoch, as after an unclean election. */
  @Test
  void aTruncatedLogIsCopiedFromItsDivergence() {
    kafka.create(name, 1, Map.of());
    sendNumbers(1, 5, 1);
    var beyond = new OffsetAndMetadata(8, Optional.of(0), "");
    Wait.result(
        kafka
            .admin
            .alterConsumerGroupOffsets(name, Map.of(new TopicPartition(name, 0), beyond))
            .all());

    closedAfterTest(bridge(keeper).startFromKafka());
    awaitCommitted(5);
    sendNumbers(6, 10, 1);

    awaitCommitted(10);
    assertThat(events()).extracting(Message::value).isEqualTo(numbers(6, 10));
  }

  @Test
  void secretsAreNeitherLoggedNorThrown() {
    kafka.create(name, 1, Map.of());
    String module =
        "org.apache.kafka.common.security.plain.PlainLoginModule required username=u password=";
    var log = new CapturedLog(Level.DEBUG, "org.apache.kafka", "io.kaiku.kafka");
    try (log) {
      KafkaBridgeBuilder builder =
          bridge(keeper)
              .properties(
                  Map.of(
                      "sasl.jaas.config",
                      module + "hunter2;",
                      "ssl.key.password",
                      "hunter2",
                      "my.token",
                      "hunter2"));
      builder.startToKafka().close();
      builder.startFromKafka().close();
      builder.properties(
          Map.of(
              "security.protocol",
              "SASL_PLAINTEXT",
              "sasl.mechanism",
              "PLAIN",
              "sasl.jaas.config",
              module + "my hunter2;"));

      for (ThrowingCallable start :
          List.<ThrowingCallable>of(builder::startToKafka, builder::startFromKafka)) {
        assertThatThrownBy(start)
            .hasMessageContaining("sasl.jaas.config is malformed")
            .hasMessageNotContaining("hunter2")
            .hasNoCause();
      }
    }
    assertThat(log.events())
        .map(
            line ->
                line.getFormattedMessage() + ThrowableProxyUtil.asString(line.getThrowableProxy()))
        .anyMatch(line -> line.contains("sasl.jaas.config = [hidden]"))
        .noneMatch(line -> line.contains("hunter2"));
  }

  @Test
  void invalidSettingsAreRefusedAtTheStart() {
    assertRefused(bridge(keeper).properties(Map.of("acks", "1"))::startToKafka, "acks=all");
    assertRefused(
        bridge(keeper).properties(Map.of("enable.auto.commit", true))::startFromKafka,
        "enable.auto.commit=false");
    assertRefused(
        bridge(keeper).properties(Map.of("max.poll.records", "many"))::startFromKafka,
        "max.poll.records");
    assertRefused(
        bridge(keeper).kafkaTopic("eu/orders")::startToKafka, "the name of the Kafka topic");
    assertRefused(KafkaBridge.builder(keeper, name, name)::startToKafka, "set bootstrap.servers");
    assertRefused(() -> KafkaBridge.builder(keeper, "two words", name), "invalid character");
  }

  private static void assertRefused(ThrowingCallable start, String message) {
    assertThatThrownBy(start)
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining(message);
  }

  private static Throwable failureOf(KafkaBridge bridge) {
    return Wait.result(bridge.ended().handle((done, failure) -> failure).toCompletableFuture());
  }
}
