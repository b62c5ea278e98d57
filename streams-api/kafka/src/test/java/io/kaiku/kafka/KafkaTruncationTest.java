package io.kaiku.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.consumer.PermanentException;
import io.kaiku.durable.postgres.PostgresServer;
import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.DeadLetter;
import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.JdbcPositions;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.codec.Codec;
import io.kaiku.testkit.Inbox;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.TreeMap;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Function;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * A broker returns without its latest records and with a new leader epoch, as the winner of an
 * unclean election does. New records then get the offsets of the lost ones.
 */
@Tag("long")
class KafkaTruncationTest extends OneBrokerFixture {
  private final Map<Path, Long> lengths = new HashMap<>();

  @Test
  void noKindOfPositionSkipsTheNewEvents() throws Exception {
    var postgres = new PostgresServer(directory);
    try {
      // The replay must outlast a slow restart of the broker.
      String timeout = propertiesFile(directory, "default.api.timeout.ms=150000");
      DurableTopic<String> topic =
          declare(start("shop", onKafka(kafka.address, "partitions = 1, " + timeout)));
      publishNumbers(topic, 1, 5);
      checkpoint(name);
      publishNumbers(topic, 6, 10);
      List<String> stopped = leaveSubscriptionsAtTheEnd(topic);
      Map<String, Queue<String>> handled = new TreeMap<>();
      Function<String, Queue<String>> of =
          reader -> handled.computeIfAbsent(reader, same -> new ConcurrentLinkedQueue<>());
      Queue<String> running = of.apply("running");
      topic.consumer("running").start(it -> running.add(it.value()));
      Queue<String> ledger = of.apply("ledger");
      topic
          .consumer("ledger")
          .start(
              JdbcPositions.in(postgres.dataSource("public")),
              (it, connection) -> ledger.add(it.value()));
      var replayed = new Inbox<String>();
      CompletionStage<?> replay = topic.replay(Start.beginning()).following().forEach(replayed);
      replayed.takeValues(10);
      network.awaitCaughtUp(topic, "running");
      network.awaitCaughtUp(topic, "ledger");

      DurableTopic<String> later = truncate();
      publishNumbers(later, 11, 18);
      for (String subscription : stopped) {
        Queue<String> values = of.apply(subscription);
        later.consumer(subscription).start(it -> values.add(it.value()));
      }

      handled.keySet().forEach(subscription -> network.awaitCaughtUp(later, subscription));
      assertThat(handled.keySet())
          .allSatisfy(
              subscription -> {
                assertThat(handled.get(subscription)).containsAll(BridgeFixture.numbers(11, 18));
                assertWarned(subscription, "again from offset 5");
              });
      assertThat(Wait.failure(replay)).hasMessageContaining("has lost its latest records");
      Wait.value(later.resetSubscription("ledger", Start.beginning()));
      network.awaitCaughtUp(later, "ledger");
      assertThat(ledger).doesNotHaveDuplicates();
    } finally {
      network.close();
      postgres.stop();
    }
  }

  /** Creates a subscription without consumers for each place in which a position is stored. */
  private List<String> leaveSubscriptionsAtTheEnd(DurableTopic<String> topic) {
    for (String subscription : List.of("committed", "copied")) {
      DurableConsumer consumer = topic.consumer(subscription).start(message -> {});
      network.awaitCaughtUp(topic, subscription);
      consumer.close();
    }
    Wait.result(kafka.admin.deleteConsumerGroups(List.of(name + ":copied")).all());
    DurableConsumer gaps =
        topic
            .consumer("gaps")
            .startAcknowledging(
                message -> {
                  if (message.value().equals("2")) {
                    message.retryAfter(Duration.ofHours(1), "no stock");
                  } else {
                    message.acknowledge();
                  }
                });
    network.awaitSubscription(topic, "gaps", it -> it.lag() == 1 && it.blockedCount() == 1);
    gaps.close();
    assertThat(Wait.value(topic.skip("gaps", "2"))).isTrue();
    Wait.value(topic.createSubscription("created", Start.now()));
    Wait.value(topic.createSubscription("numbered", Start.atOffset(9)));
    Wait.value(topic.createSubscription("timed", Start.at(Instant.now())));
    Wait.value(topic.createSubscription("reset", Start.beginning()));
    Wait.value(topic.resetSubscription("reset", Start.now()));
    return List.of("committed", "copied", "gaps", "created", "numbered", "timed", "reset");
  }

  @Test
  void aRetryDoesNotConfuseRecordsWithOneOffset() throws IOException {
    DurableTopic<String> topic = declare("shop");
    var calls = new Inbox<String>();
    DurableConsumer first = topic.consumer("billing").startAcknowledging(calls::on);
    checkpoint(name);
    Message<DeadLetter> ofLostEvent = giveUp(topic, calls, "lost");
    checkpoint(dead());
    retry(topic, calls, giveUp(topic, calls, "resolved"));
    first.close();

    DurableTopic<String> later = truncate();
    later.consumer("billing").startAcknowledging(calls::on);
    Wait.until("it has moved back", () -> commitOf("billing").offset() == 0);

    retry(later, calls, giveUp(later, calls, "new"));
    Wait.value(later.retryDeadLetters(List.of(ofLostEvent)));
    Wait.until("the retry is refused", () -> hasWarned("cannot retry the record at offset 0"));
    assertThat(calls.size()).isZero();
  }

  private Message<DeadLetter> giveUp(
      DurableTopic<String> topic, Inbox<String> calls, String event) {
    Wait.value(topic.publish(event));
    calls.takeAcknowledgeable().giveUp("unwanted");
    network.awaitCaughtUp(topic, "billing");
    return replay(topic.deadLetters(), Start.beginning()).getLast();
  }

  private void retry(DurableTopic<String> topic, Inbox<String> calls, Message<DeadLetter> letter) {
    assertThat(Wait.value(topic.retryDeadLetters(List.of(letter))))
        .containsExactly(DeadLetter.State.RETRYING);
    calls.takeAcknowledgeable().acknowledge();
    network.awaitSubscription(topic, "billing", status -> status.pendingRetries() == 0);
  }

  @Test
  void aRepublishedDeadLetterIsNotTakenForTheLostEventAtItsOffset() throws Exception {
    var postgres = new PostgresServer(directory);
    try {
      var positions = JdbcPositions.in(postgres.dataSource("public"));
      Queue<String> applied = new ConcurrentLinkedQueue<>();
      DurableTopic<String> topic = declare("shop");
      checkpoint(name);
      Wait.value(topic.createSubscription("billing", Start.beginning()));
      Wait.value(topic.publish("lost"));
      DurableConsumer first =
          topic.consumer("billing").start(positions, (it, connection) -> applied.add(it.value()));
      network.awaitCaughtUp(topic, "billing");
      first.close();

      DurableTopic<String> later = truncate();
      later
          .consumer("billing")
          .start(
              positions,
              (it, connection) -> {
                if (it.sequence() < 3) {
                  throw new PermanentException("the event and its first copy are unwanted");
                }
                applied.add(it.value());
              });
      Wait.until("it has moved back", () -> commitOf("billing").offset() == 0);
      Wait.value(later.publish("new"));
      for (int copy = 1; copy <= 3; copy++) {
        network.awaitCaughtUp(later, "billing");
        DeadLetter letter = replay(later.deadLetters(), Start.beginning()).getLast().value();
        Wait.value(later.publish("copy " + copy, letter.meta()));
      }
      network.awaitCaughtUp(later, "billing");

      assertThat(applied).containsExactly("lost", "copy 2");
    } finally {
      network.close();
      postgres.stop();
    }
  }

  @Test
  void aLossInTheControlLogIsReported() throws IOException {
    DurableTopic<String> topic = declare("shop");
    Wait.value(topic.createSubscription("stopped", Start.beginning()));
    Wait.value(topic.createSubscription("running", Start.beginning()));
    checkpoint(control());
    Wait.value(topic.resetSubscription("stopped", Start.now()));
    var inbox = new Inbox<String>();
    Wait.value(topic.consumer("running").start(inbox).ready());

    DurableTopic<String> later = truncate();
    later.consumer("stopped").start(inbox);
    Wait.value(later.publish("1"));

    assertThat(inbox.takeValues(2)).containsOnly("1");
    assertWarned("stopped", "has lost its latest definition");
    Wait.until("the loss is reported", () -> hasWarned(control() + " has lost records"));
  }

  @Test
  void aCommitFromAnotherLogStallsNeitherAConsumerNorABridge() {
    DurableTopic<String> topic = declare("shop");
    publishNumbers(topic, 1, 2);
    commitForeignEpoch(name + ":billing", "other");
    var inbox = new Inbox<String>();

    topic.consumer("billing").start(inbox);
    assertThat(inbox.take().value()).isEqualTo("2");
    assertWarned("restored or replaced");

    EventBus keeper =
        network.start(
            "keeper",
            builder ->
                builder.keep("copies").config("kaiku.durable.topic.deduplication-window = 0"));
    var description = Wait.result(kafka.admin.describeTopics(List.of(name)).allTopicNames());
    Map.of(
            "mirrored",
            "other",
            "manual",
            "",
            "restored",
            description.get(name).topicId().toString())
        .forEach(
            (group, metadata) -> {
              commitForeignEpoch(group, metadata);
              KafkaBridge bridge =
                  KafkaBridge.builder(keeper, group, "copies")
                      .kafkaTopic(name)
                      .bootstrapServers(kafka.address)
                      .startFromKafka();
              Wait.until(group + " has reached the end", () -> kafka.committed(group) == 2);
              bridge.close();
            });
    assertThat(replay(keeper.topic("copies", Codec.utf8()).durable(), Start.beginning()))
        .filteredOn(copy -> copy.value().equals("1"))
        .extracting(copy -> copy.headers().get("kaiku-via"))
        .containsExactlyInAnyOrder("mirrored:copies:" + name, "restored:copies:" + name);
    assertWarned("bridge mirrored", "from the beginning");
    assertWarned("bridge restored", "from the beginning");
    assertThat(hasWarned("bridge manual")).isFalse();
  }

  private void commitForeignEpoch(String group, String metadata) {
    var commit =
        Map.of(new TopicPartition(name, 0), new OffsetAndMetadata(1, Optional.of(99), metadata));
    Wait.result(kafka.admin.alterConsumerGroupOffsets(group, commit).all());
  }

  private void checkpoint(String topic) throws IOException {
    lengths.put(kafka.segmentOf(topic), Files.size(kafka.segmentOf(topic)));
  }

  /** Loses the records since the checkpoints, and returns the topic at a new service. */
  private DurableTopic<String> truncate() throws IOException {
    kafka.kill();
    for (var length : lengths.entrySet()) {
      try (var segment = new RandomAccessFile(length.getKey().toFile(), "rw")) {
        segment.setLength(length.getValue());
      }
    }
    kafka.restart();
    kafka.read(control(), records -> !records.isEmpty());
    return topicOf(start("later"));
  }
}
