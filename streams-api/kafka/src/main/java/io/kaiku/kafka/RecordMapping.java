package io.kaiku.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.JdbcPositions;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.internal.spi.RepeatHeaders;
import java.net.URLEncoder;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.Uuid;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Converts between the events and the Kafka records of one bridge. Thread-safe. */
final class RecordMapping {
  private static final Logger LOG = LoggerFactory.getLogger(RecordMapping.class);
  private static final String TIMESTAMP = "kafka-timestamp";

  /** Lists the bridges that a copy has crossed, each as {@code name:topic:kafkaTopic}. */
  private static final String VIA = RepeatHeaders.VIA;

  private final String topic;
  private final String kafkaTopic;
  private final String hop;
  private final AtomicBoolean reportedLoop = new AtomicBoolean();

  RecordMapping(String name, String topic, String kafkaTopic) {
    this.topic = URLEncoder.encode(topic, UTF_8);
    this.kafkaTopic = kafkaTopic;
    this.hop = URLEncoder.encode(name, UTF_8) + ":" + this.topic + ":" + kafkaTopic;
  }

  /**
   * Returns the record for an event, or null if the event has already crossed this bridge.
   *
   * @throws org.apache.kafka.common.InvalidRecordException if a value that is marked as Base64 is
   *     not
   */
  @Nullable ProducerRecord<byte[], byte[]> toRecord(Message<Bytes> event) {
    Map<String, String> headers = new LinkedHashMap<>(event.headers());
    String id = "kaiku/" + event.from() + "/" + event.epoch() + "/" + event.sequence();
    if (!addHop(headers, id, lastHop -> lastHop.contains(":" + topic + ":"))) {
      return null;
    }
    return RecordFormat.write(
        kafkaTopic,
        event.publishedAt().map(Instant::toEpochMilli).orElse(null),
        new EventAttributes(event.key(), event.subject(), headers),
        event.value());
  }

  /**
   * Returns the metadata for a record, or null if the record has already crossed this bridge.
   *
   * @throws io.kaiku.streams.KaikuException.Misconfigured if no event can have that metadata
   */
  @Nullable Meta toMeta(ConsumerRecord<byte[], byte[]> record, Uuid topicId) {
    RecordFormat.Content content = RecordFormat.read(record);
    Map<String, String> headers = content.headers();
    // An offset is used again in a new topic of the same name, and after an unclean election.
    String id =
        "kafka/"
            + topicId
            + "/"
            + record.partition()
            + "/"
            + record.leaderEpoch().orElse(0)
            + "/"
            + record.offset();
    String given = headers.get(KafkaBridge.ORIGIN);
    if (!addHop(headers, id, lastHop -> lastHop.endsWith(":" + kafkaTopic))) {
      return null;
    }
    String origin = Objects.requireNonNull(headers.get(KafkaBridge.ORIGIN));
    // An ID that an application has passed on with a former origin belongs to another event.
    headers.merge(
        JdbcPositions.ID_HEADER,
        origin,
        (own, fallback) -> given == null || given.equals(origin) ? own : fallback);
    Meta meta = Meta.key(content.key());
    String subject = content.subject();
    headers.put(TIMESTAMP, Long.toString(record.timestamp()));
    meta = meta.headers(headers);
    for (Map.Entry<String, String> header : headers.entrySet()) {
      if (RepeatHeaders.contains(header.getKey())) {
        meta = meta.header(header.getKey(), header.getValue());
      }
    }
    meta = subject == null ? meta : meta.subject(subject);
    String spellings = content.spellings();
    return spellings.isEmpty() ? meta : meta.header(RecordFormat.SPELLING, spellings);
  }

  /**
   * Adds this bridge and the origin to the headers of a copy. Those of an earlier bridge count only
   * if it wrote to the source topic: otherwise an application has passed them on to a new event.
   *
   * @return false if the copy would cross this bridge a second time
   */
  private boolean addHop(Map<String, String> headers, String id, Predicate<String> endsAtSource) {
    List<String> hops = RecordFormat.words(headers.get(VIA));
    if (hops.isEmpty() || !endsAtSource.test(hops.getLast())) {
      headers.put(KafkaBridge.ORIGIN, id);
      headers.put(VIA, hop);
      return true;
    }
    headers.putIfAbsent(KafkaBridge.ORIGIN, id);
    headers.put(VIA, String.join(" ", hops) + " " + hop);
    boolean looped = hops.contains(hop);
    if (looped && !reportedLoop.getAndSet(true)) {
      LOG.info(
          "the bridge {} skips {} and any later copy that names it in {}; unless the topic is"
              + " bridged in both directions, another bridge has the same name",
          hop,
          id,
          VIA);
    }
    return !looped;
  }
}
