package io.kaiku.kafka;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.actor.TopicBackend;
import io.kaiku.durable.core.consume.Replay;
import io.kaiku.durable.core.consume.StoredEvent;
import io.kaiku.durable.core.rpc.KafkaPartition;
import io.kaiku.durable.core.rpc.StartPoint;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.OffsetOutOfRangeException;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TimeoutException;

/** A replay of a topic on Kafka. Its thread reads one response ahead of the caller. */
final class KafkaReplay implements TopicBackend.Reader {
  /** How long a replay that has an end waits for its next event. */
  private static final long MAX_OUTAGE_MS = 60_000;

  private static final Duration POLL = Duration.ofMillis(100);

  private final TopicAdmin admin;
  private final String name;
  private final StartPoint start;
  private final boolean follows;
  private final BlockingQueue<Replay.Event> events = new LinkedBlockingQueue<>();
  private final Semaphore room = new Semaphore(1);
  private volatile boolean isClosed;

  /** The offset at which the replay ends in each partition that it still reads. */
  private final Map<TopicPartition, Long> ends = new HashMap<>();

  KafkaReplay(TopicAdmin admin, String name, StartPoint start, boolean follows) {
    this.admin = admin;
    this.name = name;
    this.start = start;
    this.follows = follows;
  }

  @Override
  public Replay.Event take() throws InterruptedException {
    Replay.Event event = events.take();
    if (event instanceof Replay.Records) {
      room.release();
    }
    return event;
  }

  @Override
  public void close() {
    isClosed = true;
    events.add(new Replay.Completed());
  }

  void run() {
    Consumer<byte[], byte[]> consumer = null;
    try {
      TopicInfo topic = admin.require(name);
      consumer = admin.cluster.clients.consumer();
      read(topic, consumer);
      events.add(new Replay.Completed());
    } catch (InterruptedException e) {
      events.add(new Replay.Failed("the peer has stopped", false));
    } catch (RuntimeException | Error e) {
      DurableFailure failure = admin.cluster.translate(e, DurableFailure.Kind.UNAVAILABLE);
      events.add(new Replay.Failed(String.valueOf(failure.getMessage()), failure.isDenied()));
    } finally {
      if (consumer != null) {
        Cluster.close(consumer);
      }
    }
  }

  private void read(TopicInfo topic, Consumer<byte[], byte[]> consumer)
      throws InterruptedException {
    List<Position> first = admin.positionsOf(topic, start);
    List<Long> last = admin.offsets(topic.partitions(), OffsetSpec.latest());
    consumer.assign(topic.partitions());
    for (int index = 0; index < topic.size(); index++) {
      first.get(index).seek(consumer, topic.address(index));
      ends.put(topic.address(index), follows ? Long.MAX_VALUE : last.get(index));
      onRead(consumer, topic.address(index), first.get(index).offset());
    }
    long progressMs = Cluster.nowMs();
    while (!isClosed && !ends.isEmpty()) {
      if (!room.tryAcquire(POLL.toMillis(), TimeUnit.MILLISECONDS) || poll(topic, consumer)) {
        progressMs = Cluster.nowMs();
      } else if (!follows && Cluster.nowMs() - progressMs >= MAX_OUTAGE_MS) {
        throw new TimeoutException("the partitions " + ends.keySet() + " cannot be read");
      }
      followChanges(topic, consumer);
    }
  }

  /** Queues the next records, and returns whether the position in any partition has advanced. */
  private boolean poll(TopicInfo topic, Consumer<byte[], byte[]> consumer) {
    List<StoredEvent> read = new ArrayList<>();
    Map<TopicPartition, Long> outOfRange;
    try {
      return admin.cluster.clients.read(
          consumer, POLL, records -> add(topic, consumer, records, read));
    } catch (OffsetOutOfRangeException e) {
      outOfRange = e.offsetOutOfRangePartitions();
    } finally {
      if (read.isEmpty()) {
        room.release();
      } else {
        events.add(new Replay.Records(read));
      }
    }
    outOfRange.forEach((partition, offset) -> skipExpired(topic, consumer, partition, offset));
    return true;
  }

  /** Adds the events of a poll to a list, and returns whether the replay has more. */
  private boolean add(
      TopicInfo topic,
      Consumer<byte[], byte[]> consumer,
      ConsumerRecords<byte[], byte[]> records,
      List<StoredEvent> read) {
    for (TopicPartition address : records.partitions()) {
      KafkaPartition partition = topic.partition(address.partition());
      long end = ends.getOrDefault(address, 0L);
      records.records(address).stream()
          .filter(record -> record.offset() < end)
          .forEach(record -> read.add(EventRecords.toEvent(partition, record).stored()));
    }
    records.nextOffsets().forEach((address, next) -> onRead(consumer, address, next.offset()));
    return !ends.isEmpty();
  }

  private void onRead(Consumer<byte[], byte[]> consumer, TopicPartition partition, long next) {
    if (next >= ends.getOrDefault(partition, 0L)) {
      ends.remove(partition);
      consumer.pause(List.of(partition));
    }
  }

  private void skipExpired(
      TopicInfo topic, Consumer<byte[], byte[]> consumer, TopicPartition partition, long offset) {
    Position earliest = admin.positions(List.of(partition), OffsetSpec.earliest()).getFirst();
    long first = earliest.offset();
    if (offset >= first) {
      throw new KafkaException(
          "the partition "
              + partition
              + " has lost its latest records; turn off unclean leader elections");
    }
    events.add(
        new Replay.Missed(topic.partition(partition.partition()).stream(), offset + 1, first));
    earliest.seek(consumer, partition);
    onRead(consumer, partition, first);
  }

  /** A replay without an end also reads the partitions that are added while it runs. */
  private void followChanges(TopicInfo topic, Consumer<byte[], byte[]> consumer) {
    TopicInfo latest = admin.requireUnchanged(topic);
    int known = consumer.assignment().size();
    if (follows && latest.size() > known) {
      consumer.assign(latest.partitions());
      for (TopicPartition added : latest.partitions().subList(known, latest.size())) {
        Position.ZERO.seek(consumer, added);
        ends.put(added, Long.MAX_VALUE);
      }
    }
  }
}
