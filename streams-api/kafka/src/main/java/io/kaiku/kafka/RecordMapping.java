package io.kaiku.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.JdbcPositions;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import java.net.URLEncoder;
import java.time.Instant;
import java.util.Arrays;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.InvalidRecordException;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.header.Header;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Converts between the events and the Kafka records of one bridge. Thread-safe. */
final class RecordMapping {
  private static final Logger LOG = LoggerFactory.getLogger(RecordMapping.class);
  private static final String SUBJECT = "kaiku-subject";
  private static final String TIMESTAMP = "kafka-timestamp";

  /** Lists the bridges that a copy has crossed, each as {@code name:topic:kafkaTopic}. */
  private static final String VIA = "kaiku-via";

  /** Lists the headers of an event whose values are in Base64, and {@link #KEY} for its key. */
  private static final String BASE64 = "kaiku-base64";

  /** Lists the names of an event's headers that have capitals in Kafka, which is case-sensitive. */
  private static final String SPELLING = "kaiku-spelling";

  /** No header of an event can have this name. */
  private static final String KEY = ":key";

  private final String topic;
  private final String kafkaTopic;
  private final String hop;
  private final AtomicBoolean reportedLoop = new AtomicBoolean();
  private final AtomicBoolean reportedSpelling = new AtomicBoolean();

  RecordMapping(String name, String topic, String kafkaTopic) {
    this.topic = URLEncoder.encode(topic, UTF_8);
    this.kafkaTopic = kafkaTopic;
    this.hop = URLEncoder.encode(name, UTF_8) + ":" + this.topic + ":" + kafkaTopic;
  }

  /**
   * Returns the record for an event, or null if the event has already crossed this bridge.
   *
   * @throws InvalidRecordException if a value that is marked as Base64 is not
   */
  @Nullable ProducerRecord<byte[], byte[]> toRecord(Message<Bytes> event) {
    Map<String, String> headers = new LinkedHashMap<>(event.headers());
    String id = "kaiku/" + event.from() + "/" + event.epoch() + "/" + event.sequence();
    if (!addHop(headers, id, lastHop -> lastHop.contains(":" + topic + ":"))) {
      return null;
    }
    List<String> binary = words(headers.remove(BASE64));
    List<String> spellings = words(headers.remove(SPELLING));
    boolean isTombstone = headers.remove(KafkaBridge.TOMBSTONE) != null && event.value().isEmpty();
    headers.compute(SUBJECT, (name, given) -> event.subject().isEmpty() ? null : event.subject());
    var record =
        new ProducerRecord<>(
            kafkaTopic,
            null,
            event.publishedAt().map(Instant::toEpochMilli).orElse(null),
            event.key().isEmpty() ? null : toBytes(KEY, event.key(), binary),
            isTombstone ? null : event.value().toArray());
    headers.forEach(
        (name, value) ->
            record.headers().add(withPrefix(name, "ce-", "ce_"), toBytes(name, value, binary)));
    // The name in lower case stays, because consumers may rely on it.
    for (String spelling : spellings) {
      String name = eventNameOf(spelling);
      String value = hasCapitals(spelling) ? headers.remove(name) : null;
      if (value != null) {
        record.headers().add(spelling, toBytes(name, value, binary));
      }
    }
    return record;
  }

  /**
   * Returns the metadata for a record, or null if the record has already crossed this bridge.
   *
   * @throws io.kaiku.streams.KaikuException.Misconfigured if no event can have that metadata
   */
  @Nullable Meta toMeta(ConsumerRecord<byte[], byte[]> record, Uuid topicId) {
    Map<String, String> headers = new LinkedHashMap<>();
    Set<String> binary = new LinkedHashSet<>();
    Set<String> spellings = new LinkedHashSet<>();
    for (Header header : record.headers()) {
      String name = eventNameOf(header.key());
      if (hasCapitals(header.key())) {
        spellings.add(header.key());
      }
      headers.put(name, toText(name, header.value(), binary));
    }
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
    Meta meta = Meta.key(toText(KEY, record.key(), binary));
    String subject = headers.remove(SUBJECT);
    headers.put(TIMESTAMP, Long.toString(record.timestamp()));
    headers.compute(KafkaBridge.TOMBSTONE, (name, old) -> record.value() == null ? "true" : null);
    headers.compute(BASE64, (name, old) -> binary.isEmpty() ? null : String.join(" ", binary));
    // Setting the ID by its name marks it as this event's own.
    meta =
        meta.headers(headers)
            .header(
                JdbcPositions.ID_HEADER,
                Objects.requireNonNull(headers.get(JdbcPositions.ID_HEADER)));
    return withSpellings(subject == null ? meta : meta.subject(subject), spellings);
  }

  private Meta withSpellings(Meta meta, Set<String> spellings) {
    try {
      return spellings.isEmpty() ? meta : meta.header(SPELLING, String.join(" ", spellings));
    } catch (KaikuException.Misconfigured full) {
      if (!reportedSpelling.getAndSet(true)) {
        LOG.warn(
            "the bridge {} copies a record without the spelling of its headers: {}",
            hop,
            full.getMessage());
      }
      return meta;
    }
  }

  private static String eventNameOf(String kafkaName) {
    return withPrefix(kafkaName.toLowerCase(Locale.ROOT), "ce_", "ce-");
  }

  private static boolean hasCapitals(String name) {
    return !name.equals(name.toLowerCase(Locale.ROOT));
  }

  /**
   * Adds this bridge and the origin to the headers of a copy. Those of an earlier bridge count only
   * if it wrote to the source topic: otherwise an application has passed them on to a new event.
   *
   * @return false if the copy would cross this bridge a second time
   */
  private boolean addHop(Map<String, String> headers, String id, Predicate<String> endsAtSource) {
    List<String> hops = words(headers.get(VIA));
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
              + " bridged in both directions, another bridge has the same name or a service passes"
              + " that header on",
          hop,
          id,
          VIA);
    }
    return !looped;
  }

  private static List<String> words(@Nullable String text) {
    return text == null ? List.of() : List.of(text.split(" ", -1));
  }

  /** Converts the prefix of a CloudEvents attribute, which differs between its bindings. */
  private static String withPrefix(String name, String from, String to) {
    return name.startsWith(from) ? to + name.substring(from.length()) : name;
  }

  /** Returns UTF-8 as text, and other bytes in Base64, in which case it adds the name to a set. */
  private static String toText(String name, byte @Nullable [] bytes, Set<String> binary) {
    binary.remove(name); // An earlier header may have had the same name.
    String text = bytes == null ? "" : new String(bytes, UTF_8);
    if (bytes == null || Arrays.equals(text.getBytes(UTF_8), bytes)) {
      return text;
    }
    binary.add(name);
    return Base64.getEncoder().encodeToString(bytes);
  }

  private static byte[] toBytes(String name, String text, List<String> binary) {
    try {
      return binary.contains(name) ? Base64.getDecoder().decode(text) : text.getBytes(UTF_8);
    } catch (IllegalArgumentException e) {
      throw new InvalidRecordException(BASE64 + " lists " + name + ", which is not in Base64", e);
    }
  }
}
