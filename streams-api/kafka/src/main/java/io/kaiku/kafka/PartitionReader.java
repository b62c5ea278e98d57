package io.kaiku.kafka;

import io.kaiku.durable.core.rpc.KafkaPartition;
import io.kaiku.kafka.core.PartitionDispatcher;
import io.kaiku.kafka.core.PartitionState;
import io.kaiku.node.metrics.LogThrottle;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.consumer.OffsetOutOfRangeException;
import org.apache.kafka.common.TopicPartition;

/** Reads the partitions of a member into its queue. Only the member's thread uses it. */
final class PartitionReader {
  /**
   * The size of the queue up to which a partition may exceed its share by the rest of a poll.
   * Beyond it, those records are dropped and fetched again later.
   */
  private static final long MAX_QUEUED_BYTES = 32 << 20;

  private final KafkaMember member;
  private final KafkaSubscription subscription;
  private final Consumer<byte[], byte[]> consumer;
  private final EpochChecker checker;
  private final Map<Integer, KafkaPartition> partitions = new HashMap<>();
  private final Map<Integer, EpochTracker> epochs = new HashMap<>();

  /** The assigned partitions whose positions have not been read. */
  private final Set<TopicPartition> pending = new HashSet<>();

  private final LogThrottle expiryLog = new LogThrottle();
  private final LogThrottle truncationLog = new LogThrottle();
  private final LogThrottle foreignEpochLog = new LogThrottle();
  private final LogThrottle lostChangeLog = new LogThrottle();

  PartitionReader(
      KafkaMember member, KafkaSubscription subscription, Consumer<byte[], byte[]> consumer) {
    this.member = member;
    this.subscription = subscription;
    this.consumer = consumer;
    this.checker =
        new EpochChecker(
            request -> member.admin.cluster.admin().listOffsets(request), member::onOutage);
  }

  void onAssigned(Collection<TopicPartition> assigned) {
    checker.cancel(assigned);
    pending.addAll(assigned);
    consumer.pause(assigned);
    // The consumer demands a position even for a paused partition.
    assigned.forEach(partition -> Position.ZERO.seek(consumer, partition));
  }

  void onRevoked(Collection<TopicPartition> revoked) {
    checker.cancel(revoked);
    pending.removeAll(revoked);
  }

  boolean awaitsTakeover() {
    return !pending.isEmpty();
  }

  /**
   * Resumes the new partitions where the subscription stands, now or in {@link #checkEpochs}. It
   * blocks.
   */
  void takeOver() {
    // If the consumer read the commits itself, it would adopt their epochs unchecked.
    Map<TopicPartition, OffsetAndMetadata> commits = subscription.commits();
    for (TopicPartition partition : pending) {
      int index = partition.partition();
      OffsetAndMetadata commit = commits.get(partition);
      if (commit == null && subscription.recentPosition(index) != null) {
        member.host.warn(
            expiryLog,
            "resumes at a copy of its position, because Kafka has let the offsets of its group"
                + " expire; after a crash, that can repeat the events of five minutes");
      }
      resume(partition, subscription.positionIn(index, commit));
    }
    pending.clear();
  }

  /** Starts the partitions whose leaders have reported their epochs. */
  void checkEpochs() {
    checker.step(member.nowMs());
  }

  private void resume(TopicPartition partition, CommitMetadata saved) {
    if (saved.generation() > subscription.require().generation()) {
      member.host.warn(
          lostChangeLog,
          "resumes at its committed position, but the Kafka topic "
              + member.admin.control.topic()
              + " has lost its latest definition; repeat recent resets, skips and retries");
    }
    checker.check(partition, saved.epoch(), isForeign -> onChecked(partition, saved, isForeign));
  }

  private void onChecked(TopicPartition partition, CommitMetadata saved, boolean isForeign) {
    if (isForeign) {
      member.host.warn(
          foreignEpochLog,
          "has a position from a leader epoch that partition "
              + partition.partition()
              + " has not reached; if the topic was restored or replaced, reset the subscription");
    }
    start(partition, saved.state(), isForeign ? Optional.empty() : saved.epoch());
  }

  /** Returns the leader epoch to commit for a partition, also after its release. */
  Optional<Integer> epochOf(int index) {
    return trackerOf(index).epoch();
  }

  private EpochTracker trackerOf(int index) {
    return Objects.requireNonNull(epochs.get(index));
  }

  private void start(TopicPartition address, PartitionState state, Optional<Integer> epoch) {
    KafkaPartition partition =
        partitions.computeIfAbsent(address.partition(), subscription.topic()::partition);
    epochs.put(address.partition(), new EpochTracker(state, epoch));
    new Position(state.handled(), epoch).seek(consumer, address);
    member.runner.update(() -> member.dispatcher.assign(partition, state, member.nowMs()));
  }

  /**
   * Pauses the partitions whose queue is full, resumes the others, and returns whether none is
   * paused.
   *
   * @param mayRead false to pause all
   */
  boolean resumeWithRoom(boolean mayRead) {
    member
        .update(dispatcher -> dispatcher.relieve(member.nowMs()))
        .forEach(
            (index, offset) ->
                new Position(offset, epochOf(index))
                    .seek(consumer, subscription.topic().address(index)));
    Set<Integer> open = member.runner.read(member.dispatcher::withRoom);
    Map<Boolean, List<TopicPartition>> reads =
        consumer.assignment().stream()
            .collect(Collectors.partitioningBy(each -> mayRead && open.contains(each.partition())));
    List<TopicPartition> paused = Objects.requireNonNull(reads.get(false));
    consumer.pause(paused);
    consumer.resume(Objects.requireNonNull(reads.get(true)));
    return paused.isEmpty();
  }

  /**
   * Queues the next records. If the consumer is not subscribed, it only waits, and returns false.
   */
  boolean poll(Duration timeout) {
    if (consumer.subscription().isEmpty()) {
      member.admin.cluster.pause(timeout.toMillis());
      return false;
    }
    try {
      member.admin.cluster.clients.read(consumer, timeout, this::add);
    } catch (OffsetOutOfRangeException e) {
      e.offsetOutOfRangePartitions().forEach((partition, offset) -> relocate(partition, offset, e));
    }
    return true;
  }

  /** Queues the records of a poll, and returns whether their partitions have room for more. */
  private boolean add(ConsumerRecords<byte[], byte[]> records) {
    boolean hasRoom = true;
    for (var next : records.nextOffsets().entrySet()) {
      hasRoom &= add(next.getKey(), records.records(next.getKey()), Position.of(next.getValue()));
    }
    return hasRoom;
  }

  private boolean add(
      TopicPartition address, List<ConsumerRecord<byte[], byte[]>> records, Position next) {
    int index = address.partition();
    KafkaPartition partition = Objects.requireNonNull(partitions.get(index));
    EpochTracker tracker = trackerOf(index);
    List<EventRecords.Event> events = new ArrayList<>(records.size());
    for (ConsumerRecord<byte[], byte[]> record : records) {
      if (!tracker.advance(Position.after(record))) {
        onTruncated(address, Position.before(record));
        return false;
      }
      EventRecords.Event event = EventRecords.toEvent(partition, record);
      if (member.dispatcher.filter().test(event.attributes().subject())) {
        events.add(event);
      }
    }
    if (!tracker.advance(next)) {
      onTruncated(address, next);
      return false;
    }
    long reached = member.update(dispatcher -> enqueue(dispatcher, index, events, next.offset()));
    if (reached < next.offset()) {
      new Position(reached, next.epoch()).seek(consumer, address);
    }
    return member.runner.read(() -> member.dispatcher.hasRoom(index));
  }

  /** Queues the events that fit, and returns the offset at which reading must continue. */
  private long enqueue(
      PartitionDispatcher dispatcher, int index, List<EventRecords.Event> events, long next) {
    long nowMs = member.nowMs();
    for (EventRecords.Event event : events) {
      if (!dispatcher.hasRoom(index) && dispatcher.queue().bytes() >= MAX_QUEUED_BYTES) {
        return event.stored().number() - 1;
      }
      dispatcher.add(event.stored(), event.attributes().key(), nowMs);
    }
    dispatcher.advance(index, next);
    return next;
  }

  /** Moves past records that have expired, or back to where a broker has lost the latest ones. */
  private void relocate(TopicPartition partition, long offset, OffsetOutOfRangeException cause) {
    int index = partition.partition();
    if (!member.runner.read(member.dispatcher::partitions).contains(index)) {
      // The consumer also validates a released partition. Its next owner reports the truncation.
      Position.ZERO.seek(consumer, partition);
      return;
    }
    Position first = lookUp(partition, OffsetSpec.earliest());
    if (offset < first.offset()) {
      member.runner.update(() -> member.dispatcher.onMissed(index, first.offset()));
      // If the first record has replaced an inherited event, reading it reports that.
      var unused = trackerOf(index).advance(new Position(first.offset() + 1, first.epoch()));
      first.seek(consumer, partition);
    } else {
      onTruncated(
          partition,
          Position.ofDivergence(cause, partition)
              .orElseGet(() -> lookUp(partition, OffsetSpec.latest())));
    }
  }

  private Position lookUp(TopicPartition partition, OffsetSpec spec) {
    return member.admin.positions(List.of(partition), spec).getFirst();
  }

  /** Forgets all that refers to the offsets from a position on, which now belong to new records. */
  private void onTruncated(TopicPartition partition, Position end) {
    int index = partition.partition();
    PartitionState state =
        Objects.requireNonNull(
            member.update(all -> all.release(List.of(index), member.nowMs())).get(index));
    member.host.warn(
        truncationLog,
        "reads partition "
            + index
            + " again from offset "
            + end.offset()
            + ", because Kafka has truncated it there, so events are lost; turn off unclean"
            + " leader elections");
    subscription.forgetSkips(index, end.offset());
    start(partition, EpochTracker.truncate(state, end.offset()), end.epoch());
  }
}
