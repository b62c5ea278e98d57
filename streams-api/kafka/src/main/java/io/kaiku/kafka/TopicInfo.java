package io.kaiku.kafka;

import io.kaiku.durable.core.rpc.KafkaPartition;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.bytes.Bytes;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Config;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;

/**
 * What Kafka has reported of one of its topics.
 *
 * @param name the durable topic that it holds
 */
record TopicInfo(String name, TopicDescription description, Config config) {
  /** Kafka's default for {@code segment.ms}. */
  static final long DEFAULT_SEGMENT_MS = TimeUnit.DAYS.toMillis(7);

  private static final long CLOCK_MARGIN_MS = TimeUnit.DAYS.toMillis(1);

  String kafkaTopic() {
    return description.name();
  }

  Uuid id() {
    return description.topicId();
  }

  int size() {
    return description.partitions().size();
  }

  int replicas() {
    return description.partitions().getFirst().replicas().size();
  }

  List<TopicPartition> partitions() {
    return IntStream.range(0, size()).mapToObj(this::address).toList();
  }

  TopicPartition address(int index) {
    return new TopicPartition(kafkaTopic(), index);
  }

  /** Returns a partition, which may have been added since the report. */
  KafkaPartition partition(int index) {
    byte[] id =
        ByteBuffer.allocate(2 * Long.BYTES)
            .putLong(id().getMostSignificantBits())
            .putLong(id().getLeastSignificantBits())
            .array();
    return KafkaPartition.of(name, Bytes.wrap(id), index, size() == 1 && index == 0);
  }

  boolean isCompacted() {
    return text("cleanup.policy").contains("compact");
  }

  boolean expires() {
    return text("cleanup.policy").contains("delete");
  }

  /**
   * Returns whether the brokers set the timestamps, which Kaiku requests for each topic that it
   * creates.
   */
  boolean hasBrokerTimes() {
    return text("message.timestamp.type").equals("LogAppendTime");
  }

  int minCopies() {
    return Math.clamp(number("min.insync.replicas"), 1, replicas());
  }

  TopicSpec spec() {
    long ageMs = expires() ? number("retention.ms") : -1;
    long bytes = expires() ? number("retention.bytes") : -1;
    boolean isBounded = bytes > 0 && bytes < Long.MAX_VALUE / size();
    return new TopicSpec(
        new Manifest.Retention(
            ageMs < 0
                ? Batch.MAX_NUMBER
                : Manifest.Retention.stated(Math.clamp(ageMs, 1, Batch.MAX_NUMBER)),
            isBounded ? bytes * size() : Long.MAX_VALUE,
            isBounded),
        Manifest.Access.OPEN,
        Math.min(minCopies(), Manifest.MAX_KEEPERS),
        0,
        0,
        0);
  }

  /**
   * Returns a time before which the topic has no records, or 0 if there is none. Kafka deletes a
   * segment when its newest record has expired, and a producer's own timestamp can be of any age.
   */
  long expiredMs(long clockMs) {
    // Segments from before a change of segment.ms can still span the default time.
    long segmentMs = Math.clamp(number("segment.ms"), DEFAULT_SEGMENT_MS, Batch.MAX_NUMBER);
    return hasBrokerTimes()
        ? Math.max(0, clockMs - spec().retention().maxAgeMs() - segmentMs - CLOCK_MARGIN_MS)
        : 0;
  }

  /** Returns whether a property is set for this topic, and not inherited from the brokers. */
  boolean overrides(String key) {
    ConfigEntry entry = config.get(key);
    return entry != null && entry.source() == ConfigEntry.ConfigSource.DYNAMIC_TOPIC_CONFIG;
  }

  String text(String key) {
    ConfigEntry entry = config.get(key);
    return entry == null || entry.value() == null ? "" : entry.value();
  }

  long number(String key) {
    return text(key).isEmpty() ? -1 : Long.parseLong(text(key));
  }
}
