package io.kaiku.kafka;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.Meta;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.CloseOptions;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.consumer.OffsetOutOfRangeException;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A member of a Kafka consumer group that publishes its records to a durable topic. Not
 * thread-safe.
 *
 * <p>It publishes all records of a {@linkplain KafkaClients#read read} at once and then waits for
 * the keepers, while the consumer fetches the next ones. A rebalance happens only within a poll, so
 * it finds nothing in flight. Only the offsets of acknowledged events are committed.
 *
 * <p>An offset is valid only in the topic that it was read from, but Kafka's consumer identifies a
 * topic by its name. The copier therefore checks the topic's ID between a poll and its events, and
 * commits that ID with each offset.
 */
final class TopicCopier implements ConsumerRebalanceListener, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(TopicCopier.class);

  /** The longest poll, and the time between commits. */
  private static final Duration TICK = Duration.ofMillis(250);

  private static final Duration IDLE_CHECK_INTERVAL = Duration.ofSeconds(1);
  private static final Duration KAFKA_TIMEOUT = Duration.ofSeconds(5);
  private static final int MAX_CAUSE_CHARS = 512;

  private final BridgeRoute route;
  private final RecordMapping mapping;
  private final Admin admin;
  private final KafkaClients clients;
  private final Uuid topicId;
  private final EpochChecker checker;
  private final Consumer<byte[], byte[]> consumer;
  private final java.util.function.Consumer<KafkaException> onFailure;
  private final Map<TopicPartition, OffsetAndMetadata> uncommitted = new HashMap<>();

  /** The records of the current read, and the positions after them. A rebalance can remove some. */
  private final List<ConsumerRecord<byte[], byte[]>> fetched = new ArrayList<>();

  private final Map<TopicPartition, OffsetAndMetadata> fetchedUpTo = new HashMap<>();
  private long committedNanos = System.nanoTime();
  private long checkedNanos = System.nanoTime();

  TopicCopier(
      BridgeRoute route,
      Admin admin,
      KafkaClients clients,
      java.util.function.Consumer<KafkaException> onFailure)
      throws InterruptedException {
    this.route = route;
    this.mapping = route.newMapping();
    this.admin = admin;
    this.clients = clients;
    this.onFailure = onFailure;
    this.checker = new EpochChecker(admin::listOffsets, onFailure);
    this.topicId = readTopicId(admin, route.kafkaTopic());
    this.consumer = clients.consumer();
    consumer.subscribe(List.of(route.kafkaTopic()), this);
  }

  /**
   * Copies the records of one read. After a failure of the keepers, the next call begins with the
   * first record that they have not acknowledged.
   *
   * @throws KafkaException if this copier must be replaced
   */
  void copyNext() throws InterruptedException {
    if (hasPassed(TICK, committedNanos)) {
      commit();
    }
    checker.step(Cluster.nowMs());
    fetched.clear();
    fetchedUpTo.clear();
    try {
      clients.read(consumer, TICK, this::onFetched);
    } catch (OffsetOutOfRangeException e) {
      checkTopicId();
      copyFetched();
      e.offsetOutOfRangePartitions()
          .forEach((partition, position) -> restart(partition, position, e));
      return;
    }
    if (!fetched.isEmpty() || hasPassed(IDLE_CHECK_INTERVAL, checkedNanos)) {
      checkTopicId();
    }
    copyFetched();
  }

  private boolean onFetched(ConsumerRecords<byte[], byte[]> records) {
    records.forEach(fetched::add);
    fetchedUpTo.putAll(records.nextOffsets());
    return true;
  }

  private void copyFetched() throws InterruptedException {
    Queue<ConsumerRecord<byte[], byte[]>> unsettled = new ArrayDeque<>(fetched);
    Queue<Future<?>> results = new ArrayDeque<>();
    try {
      for (ConsumerRecord<byte[], byte[]> record : fetched) {
        CompletableFuture<?> result = publish(record);
        results.add(result);
        // No record may overtake one at which the bridge ends.
        if (result.isCompletedExceptionally() || results.size() == unsettled.size()) {
          while (!results.isEmpty()) {
            settle(unsettled.element(), results.remove());
            unsettled.remove();
          }
        }
      }
    } catch (DurableException e) {
      Set<TopicPartition> rewound = new HashSet<>();
      for (ConsumerRecord<byte[], byte[]> record : unsettled) {
        if (rewound.add(partitionOf(record))) {
          Position.before(record).seek(consumer, partitionOf(record));
        }
      }
      throw e;
    }
    // These also pass the markers and the aborted records of transactions.
    fetchedUpTo.forEach((partition, next) -> advance(partition, Position.of(next)));
  }

  /** Returns a future whose value is null if the record needs no event. */
  private CompletableFuture<?> publish(ConsumerRecord<byte[], byte[]> record) {
    Meta meta;
    try {
      meta = mapping.toMeta(record, topicId);
    } catch (KaikuException.Misconfigured invalid) {
      return CompletableFuture.failedFuture(invalid);
    }
    if (meta == null) {
      return CompletableFuture.completedFuture(null);
    }
    Bytes payload = record.value() == null ? Bytes.EMPTY : Bytes.wrap(record.value());
    return route.topic().publishInTurn(payload, meta).toCompletableFuture();
  }

  /** Waits for the result of a record, and moves past the record unless that throws. */
  private void settle(ConsumerRecord<byte[], byte[]> record, Future<?> result)
      throws InterruptedException {
    try {
      route.counters().count(result.get() == null ? "from_kafka.looped" : "from_kafka.copied");
    } catch (ExecutionException e) {
      var failure = (KaikuException) Objects.requireNonNull(e.getCause());
      if (!isFaultOfRecord(failure)) {
        throw failure;
      }
      reject(record, failure);
    }
    advance(partitionOf(record), Position.after(record));
  }

  private static boolean isFaultOfRecord(KaikuException failure) {
    return failure instanceof KaikuException.Misconfigured
        || failure instanceof KaikuException.PublishRefused;
  }

  private void reject(ConsumerRecord<byte[], byte[]> record, KaikuException failure) {
    // The message can quote a header of the record.
    String cause =
        String.valueOf(failure.getMessage()).replaceAll("[\\p{C}\\p{Zl}\\p{Zp}]", "\ufffd");
    String reason =
        "the record at offset "
            + record.offset()
            + " of "
            + describe(partitionOf(record))
            + " cannot be an event: "
            + cause.substring(0, Math.min(cause.length(), MAX_CAUSE_CHARS));
    route.counters().count("from_kafka.rejected");
    route.onRejected().accept(record, reason);
    LOG.warn("the bridge {} goes on, although {}", route.name(), reason);
  }

  private void advance(TopicPartition partition, Position next) {
    uncommitted.put(partition, next.toCommit(topicId.toString()));
  }

  /** Commits the progress. If that fails, the next commit includes it. */
  private void commit() {
    try {
      if (!uncommitted.isEmpty()) {
        consumer.commitSync(uncommitted, KAFKA_TIMEOUT);
        uncommitted.clear();
      }
    } catch (RebalanceInProgressException e) {
      // The next poll completes the rebalance.
    } catch (KafkaException e) {
      onFailure.accept(e);
    }
    committedNanos = System.nanoTime();
  }

  /** After an unclean election, only the offsets from the divergence on have new records. */
  private void restart(TopicPartition partition, long position, OffsetOutOfRangeException cause) {
    Position divergence = Position.ofDivergence(cause, partition).orElse(null);
    if (divergence == null) {
      restartAtBeginning(partition, position);
      return;
    }
    LOG.warn(
        "the bridge {} continues {} at the offset {}, because Kafka has truncated it",
        route.name(),
        describe(partition),
        divergence.offset());
    divergence.seek(consumer, partition);
    advance(partition, divergence);
  }

  private void restartAtBeginning(TopicPartition partition, long position) {
    long first =
        Objects.requireNonNull(consumer.beginningOffsets(Set.of(partition)).get(partition));
    if (position < first) {
      route.counters().count("from_kafka.missed", first - position);
      LOG.warn(
          "the bridge {} has missed the offsets {} to {} of {}, which Kafka has deleted",
          route.name(),
          position,
          first - 1,
          describe(partition));
      route.onMissed().accept(first - position);
    } else {
      LOG.warn(
          "the bridge {} copies {} from the beginning, because it no longer reaches the offset {}",
          route.name(),
          describe(partition),
          position);
    }
    var beginning = new Position(first, Optional.empty());
    beginning.seek(consumer, partition);
    advance(partition, beginning);
  }

  private void checkTopicId() throws InterruptedException {
    if (!readTopicId(admin, route.kafkaTopic()).equals(topicId)) {
      throw new KafkaException("the topic was deleted and created again");
    }
    checkedNanos = System.nanoTime();
  }

  private static Uuid readTopicId(Admin admin, String topic) throws InterruptedException {
    try {
      var descriptions = admin.describeTopics(List.of(topic)).allTopicNames().get();
      return Objects.requireNonNull(descriptions.get(topic)).topicId();
    } catch (ExecutionException e) {
      throw e.getCause() instanceof KafkaException cause ? cause : new KafkaException(e);
    }
  }

  @Override
  public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
    // If the consumer read a commit from another topic itself, it would wait for its leader epoch.
    Map<TopicPartition, OffsetAndMetadata> committed =
        Cluster.await(admin.listConsumerGroupOffsets(route.name()).partitionsToOffsetAndMetadata());
    for (TopicPartition partition : partitions) {
      OffsetAndMetadata offset = committed.get(partition);
      if (offset == null) {
        consumer.seekToBeginning(Set.of(partition));
      } else if (offset.metadata().isEmpty() || offset.metadata().equals(topicId.toString())) {
        // An offset that an operator has set has no metadata.
        consumer.pause(Set.of(partition));
        // The consumer demands a position even for a paused partition.
        Position.ZERO.seek(consumer, partition);
        checker.check(
            partition,
            Position.of(offset).epoch(),
            isForeign -> resume(partition, offset, isForeign));
      } else {
        LOG.warn(
            "the bridge {} copies {} from the beginning, because its offset is from another topic",
            route.name(),
            describe(partition));
        consumer.seekToBeginning(Set.of(partition));
      }
    }
  }

  /**
   * Continues at a committed offset. If the partition has not reached the leader epoch of the
   * bridge's own commit, it was restored, and earlier offsets can have new records.
   */
  private void resume(TopicPartition partition, OffsetAndMetadata saved, boolean isForeign) {
    if (!isForeign) {
      Position.of(saved).seek(consumer, partition);
    } else if (saved.metadata().isEmpty()) {
      // An operator has chosen this offset.
      new Position(saved.offset(), Optional.empty()).seek(consumer, partition);
    } else {
      LOG.warn(
          "the bridge {} copies {} from the beginning, because the partition has been restored or"
              + " replaced",
          route.name(),
          describe(partition));
      consumer.seekToBeginning(Set.of(partition));
    }
    consumer.resume(Set.of(partition));
  }

  @Override
  public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
    commit();
    onPartitionsLost(partitions);
  }

  @Override
  public void onPartitionsLost(Collection<TopicPartition> partitions) {
    checker.cancel(partitions);
    partitions.forEach(uncommitted::remove);
    partitions.forEach(fetchedUpTo::remove);
    fetched.removeIf(record -> partitions.contains(partitionOf(record)));
  }

  /** Commits, and leaves the group. */
  @Override
  public void close() {
    var unused = Thread.interrupted(); // The consumer would refuse to do either.
    commit();
    uncommitted.clear();
    consumer.close(CloseOptions.timeout(KAFKA_TIMEOUT));
  }

  private static boolean hasPassed(Duration interval, long sinceNanos) {
    return System.nanoTime() - sinceNanos >= interval.toNanos();
  }

  private static TopicPartition partitionOf(ConsumerRecord<?, ?> record) {
    return new TopicPartition(record.topic(), record.partition());
  }

  private static String describe(TopicPartition partition) {
    return "partition " + partition.partition() + " of Kafka topic " + partition.topic();
  }
}
