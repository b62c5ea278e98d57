package io.kaiku.kafka;

import io.kaiku.durable.core.client.PartitionDispatcher;
import io.kaiku.durable.core.client.PartitionState;
import io.kaiku.durable.core.rpc.KafkaPartition;
import io.kaiku.node.metrics.LogThrottle;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.LogTruncationException;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.consumer.OffsetOutOfRangeException;
import org.apache.kafka.common.TopicPartition;

/** Reads the partitions of a member into its queue. Only the member's thread uses it. */
final class PartitionReader {
  private final KafkaMember member;
  private final Subscription subscription;
  private final Consumer<byte[], byte[]> consumer;
  private final Map<Integer, KafkaPartition> partitions = new HashMap<>();

  /** The assigned partitions whose positions have not been read. */
  private final Set<TopicPartition> pending = new HashSet<>();

  private final LogThrottle expiryLog = new LogThrottle();
  private final LogThrottle truncationLog = new LogThrottle();

  PartitionReader(
      KafkaMember member, Subscription subscription, Consumer<byte[], byte[]> consumer) {
    this.member = member;
    this.subscription = subscription;
    this.consumer = consumer;
  }

  void onAssigned(Collection<TopicPartition> assigned) {
    pending.addAll(assigned);
    consumer.pause(assigned);
    // The consumer demands a position even for a paused partition.
    assigned.forEach(partition -> consumer.seek(partition, 0));
  }

  void onRevoked(Collection<TopicPartition> revoked) {
    pending.removeAll(revoked);
  }

  boolean awaitsTakeover() {
    return !pending.isEmpty();
  }

  /** Resumes the new partitions where the subscription stands. It blocks. */
  void takeOver() {
    Map<TopicPartition, OffsetAndMetadata> commits = consumer.committed(pending);
    for (TopicPartition partition : pending) {
      int index = partition.partition();
      OffsetAndMetadata commit = commits.get(partition);
      if (commit == null && subscription.recentPosition(index) != null) {
        member.host.warn(
            expiryLog,
            "resumes at a copy of its position, because Kafka has let the offsets of its group"
                + " expire; after a crash, that can repeat the events of five minutes");
      }
      start(partition, subscription.positionIn(index, commit).state());
    }
    pending.clear();
  }

  private void start(TopicPartition address, PartitionState state) {
    KafkaPartition partition =
        partitions.computeIfAbsent(address.partition(), subscription.topic()::partition);
    consumer.seek(address, state.handled());
    member.runner.update(() -> member.dispatcher.assign(partition, state, member.nowMs()));
  }

  /**
   * Pauses the partitions whose queue is full, resumes the others, and returns whether none is
   * paused.
   */
  boolean resumeWithRoom() {
    Set<Integer> open = member.runner.read(member.dispatcher::withRoom);
    Map<Boolean, List<TopicPartition>> reads =
        consumer.assignment().stream()
            .collect(Collectors.partitioningBy(each -> open.contains(each.partition())));
    List<TopicPartition> paused = Objects.requireNonNull(reads.get(false));
    consumer.pause(paused);
    consumer.resume(Objects.requireNonNull(reads.get(true)));
    return paused.isEmpty();
  }

  /**
   * Queues the records of one poll. If the consumer is not subscribed, it only waits, and returns
   * false.
   */
  boolean poll(Duration timeout) {
    if (consumer.subscription().isEmpty()) {
      member.admin.cluster.pause(timeout.toMillis());
      return false;
    }
    try {
      add(consumer.poll(timeout));
    } catch (OffsetOutOfRangeException e) {
      e.offsetOutOfRangePartitions().forEach((partition, offset) -> relocate(partition, offset, e));
    }
    return true;
  }

  private void add(ConsumerRecords<byte[], byte[]> records) {
    if (records.nextOffsets().isEmpty()) {
      return;
    }
    List<EventRecords.Event> events = new ArrayList<>(records.count());
    for (TopicPartition address : records.partitions()) {
      KafkaPartition partition = Objects.requireNonNull(partitions.get(address.partition()));
      for (ConsumerRecord<byte[], byte[]> record : records.records(address)) {
        EventRecords.Event event = EventRecords.toEvent(partition, record);
        if (member.options.filter().test(event.attributes().subject())) {
          events.add(event);
        }
      }
    }
    PartitionDispatcher dispatcher = member.dispatcher;
    long nowMs = member.nowMs();
    member.runner.update(
        () -> {
          events.forEach(event -> dispatcher.add(event.stored(), event.attributes().key(), nowMs));
          records
              .nextOffsets()
              .forEach((address, next) -> dispatcher.advance(address.partition(), next.offset()));
        });
  }

  /** Moves past records that have expired, or back to where a broker has lost the latest ones. */
  private void relocate(TopicPartition partition, long offset, OffsetOutOfRangeException cause) {
    int index = partition.partition();
    long first = member.admin.offsets(List.of(partition), OffsetSpec.earliest()).getFirst();
    if (offset < first) {
      member.runner.update(() -> member.dispatcher.onMissed(index, first));
      consumer.seek(partition, first);
      return;
    }
    OffsetAndMetadata divergent =
        cause instanceof LogTruncationException truncation
            ? truncation.divergentOffsets().get(partition)
            : null;
    long end =
        divergent == null
            ? member.admin.offsets(List.of(partition), OffsetSpec.latest()).getFirst()
            : divergent.offset();
    PartitionState state =
        Objects.requireNonNull(
            member.update(all -> all.release(List.of(index), member.nowMs())).get(index));
    member.host.warn(
        truncationLog,
        "has read partition "
            + index
            + " up to offset "
            + offset
            + ", but Kafka now has it only up to "
            + end
            + ", so events are lost; turn off unclean leader elections");
    start(partition, PartitionState.after(Math.min(state.handled(), end), state.owner().token()));
  }
}
