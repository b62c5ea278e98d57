package io.kaiku.kafka;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TimeoutException;
import org.jspecify.annotations.Nullable;

/** Reads single records by their offsets. It connects when it is first used. Not thread-safe. */
final class RecordFetcher implements AutoCloseable {
  private static final long TIMEOUT_MS = 5_000;

  /** Limits each fetch to one record batch, and makes it return at once if there is none. */
  private static final Map<String, String> PROPERTIES =
      Map.of(
          "max.partition.fetch.bytes",
          "1",
          "max.poll.records",
          "1",
          "fetch.min.bytes",
          "0",
          "fetch.max.wait.ms",
          "0",
          "auto.offset.reset",
          "earliest");

  private final Cluster cluster;
  private @Nullable Consumer<byte[], byte[]> consumer;

  RecordFetcher(Cluster cluster) {
    this.cluster = cluster;
  }

  /**
   * Returns a part of the first record at or after an offset of each partition that has one. It
   * blocks.
   */
  <R> Map<TopicPartition, R> first(
      Map<TopicPartition, Long> offsets, Function<ConsumerRecord<byte[], byte[]>, R> part) {
    Map<TopicPartition, R> found = new HashMap<>();
    if (offsets.isEmpty()) {
      return found;
    }
    Consumer<byte[], byte[]> open =
        consumer == null ? cluster.clients.consumer(PROPERTIES) : consumer;
    consumer = open;
    open.assign(offsets.keySet());
    open.resume(offsets.keySet());
    offsets.forEach((each, offset) -> new Position(offset, Optional.empty()).seek(open, each));
    Map<TopicPartition, Long> ends = new HashMap<>(open.endOffsets(offsets.keySet()));
    for (long deadlineMs = Cluster.nowMs() + TIMEOUT_MS; ; ) {
      ends.entrySet()
          .removeIf(
              end ->
                  found.containsKey(end.getKey()) || open.position(end.getKey()) >= end.getValue());
      open.pause(offsets.keySet().stream().filter(each -> !ends.containsKey(each)).toList());
      if (ends.isEmpty()) {
        return found;
      } else if (Cluster.nowMs() >= deadlineMs) {
        throw new TimeoutException("the partitions " + ends.keySet() + " cannot be read");
      }
      cluster.clients.read(
          open,
          Duration.ofMillis(50),
          records -> {
            for (TopicPartition each : records.partitions()) {
              found.put(each, part.apply(records.records(each).getFirst()));
            }
            return false;
          });
    }
  }

  @Override
  public void close() {
    if (consumer != null) {
      Cluster.close(consumer);
      consumer = null;
    }
  }
}
