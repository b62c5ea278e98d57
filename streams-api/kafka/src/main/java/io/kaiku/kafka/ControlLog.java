package io.kaiku.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.KafkaPartition;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.OffsetOutOfRangeException;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.TimeoutException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A copy of the compacted Kafka topic that holds what a consumer group cannot: the definitions of
 * the subscriptions, and the requests of operators. Each key is a path that begins with the kind of
 * its entry, and each value is a JSON object. A reader ignores unknown fields, so an optional field
 * needs no new version. The methods block. Not thread-safe.
 */
final class ControlLog implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ControlLog.class);
  private static final int VERSION = 1;
  private static final String SUBSCRIPTION = "subscription/";
  private static final long CATCH_UP_MS = 10_000;
  private static final JsonMapper JSON = new JsonMapper();

  private final TopicAdmin admin;
  private final Consumer<byte[], byte[]> consumer;

  /** Separates the subscriptions of the dead letters from those of the events. */
  private final String prefix;

  private final NavigableMap<String, JsonNode> entries = new TreeMap<>();
  private final Map<String, @Nullable JsonNode> unwritten = new LinkedHashMap<>();

  /** The entries of {@link #unwritten} that the {@link #background} task is writing. */
  private Map<String, @Nullable JsonNode> writing = Map.of();

  private CompletableFuture<?> background = CompletableFuture.completedFuture(true);

  /** The kinds of a {@link Mark}. */
  enum Kind {
    /** A copy of a recent committed offset, in case Kafka expires the group's offsets. */
    POSITION,
    /** A failing event that an operator has given up. */
    SKIP,
    /** The event of a dead letter that waits for its retry. */
    RETRY,
    /** A dead letter whose retry has ended. */
    RESOLVED
  }

  /**
   * A subscription.
   *
   * @param generation rises with each reset or deletion, which voids the earlier commits
   * @param topicId the Kafka topic to which the start refers
   * @param start the first offset in each partition; later partitions start at 0
   * @param subjectsChangedMs when the subjects were last changed, or 0
   */
  record Definition(
      long generation,
      String topicId,
      List<String> subjects,
      List<Position> start,
      boolean deleted,
      long subjectsChangedMs) {}

  /**
   * An entry that refers to an offset.
   *
   * @param timeMs the timestamp of the event of a retry, or 0 if it is unknown. It distinguishes
   *     the records that have had the same offset before and after a truncation.
   */
  record Mark(long generation, int partition, Position position, long timeMs) {
    static Mark of(long generation, EventRef record, long timeMs) {
      var position = new Position(record.number() - 1, Optional.empty());
      return new Mark(generation, KafkaPartition.indexOf(record.stream()), position, timeMs);
    }

    long offset() {
      return position.offset();
    }

    boolean isForEventAt(long eventMs) {
      return timeMs == 0 || timeMs == eventMs;
    }
  }

  /** Reads the whole log, for the subscriptions of a durable topic or of its dead letters. */
  ControlLog(TopicAdmin admin, String topic) {
    admin.requireControl();
    this.admin = admin;
    this.prefix = topic.equals(admin.name) ? "" : "dead/";
    this.consumer = admin.cluster.clients.consumer();
    try {
      consumer.assign(List.of(admin.control));
      consumer.seekToBeginning(List.of(admin.control));
      catchUp();
    } catch (RuntimeException e) {
      close();
      throw e;
    }
  }

  /** Reads all that has been written so far. */
  void catchUp() {
    long end = admin.offsets(List.of(admin.control), OffsetSpec.latest()).getFirst();
    long deadlineMs = Cluster.nowMs() + CATCH_UP_MS;
    while (end > 0 && !hasReached(end)) {
      if (poll(Duration.ofMillis(50))) {
        deadlineMs = Cluster.nowMs() + CATCH_UP_MS;
      } else if (Cluster.nowMs() >= deadlineMs) {
        throw new TimeoutException("the topic " + admin.control.topic() + " cannot be read");
      }
    }
  }

  private boolean hasReached(long offset) {
    try {
      return consumer.position(admin.control) >= offset;
    } catch (OffsetOutOfRangeException e) {
      onTruncated(e);
      return false;
    }
  }

  /**
   * Reads on where the log now ends. The copy keeps the lost entries, so that its member goes on.
   */
  private void onTruncated(OffsetOutOfRangeException cause) {
    LOG.warn(
        "the Kafka topic {} has lost records; check the subscriptions of {}, repeat recent resets,"
            + " skips and retries, and turn off unclean leader elections",
        admin.control.topic(),
        admin.name);
    Position.ofDivergence(cause, admin.control)
        .ifPresentOrElse(
            end -> end.seek(consumer, admin.control),
            () -> consumer.seekToBeginning(List.of(admin.control)));
  }

  /** Reads what has arrived, and returns whether there was anything. */
  boolean poll(Duration timeout) {
    try {
      return admin.cluster.clients.read(consumer, timeout, this::applyAll);
    } catch (OffsetOutOfRangeException e) {
      onTruncated(e);
      return false;
    }
  }

  private boolean applyAll(ConsumerRecords<byte[], byte[]> records) {
    for (ConsumerRecord<byte[], byte[]> record : records) {
      try {
        apply(
            record.key() == null ? "" : new String(record.key(), UTF_8),
            record.value() == null ? null : JSON.readTree(record.value()));
      } catch (IOException e) {
        LOG.warn(
            "the record at offset {} of {} is ignored, because it is not JSON",
            record.offset(),
            record.topic());
      }
    }
    return true;
  }

  private void apply(String key, @Nullable JsonNode value) {
    JsonNode earlier = entries.get(key);
    if (value == null) {
      entries.remove(key);
    } else if (value.path("version").asInt() > VERSION) {
      throw DurableFailure.refused(
          DurableFailure.Kind.UNAVAILABLE,
          "a later release of Kaiku has written to "
              + admin.control.topic()
              + "; upgrade this peer");
    } else if (value.path("version").asInt() == VERSION
        && (earlier == null || generationOf(value) >= generationOf(earlier))) {
      entries.put(key, value);
    }
  }

  private static long generationOf(JsonNode entry) {
    return entry.path("generation").asLong();
  }

  /** Returns the definition of a subscription, which may have been deleted. */
  @Nullable Definition definition(String name) {
    JsonNode entry = entries.get(prefix + SUBSCRIPTION + name);
    if (entry == null) {
      return null;
    }
    List<String> subjects = new ArrayList<>();
    List<Position> start = new ArrayList<>();
    entry.path("subjects").forEach(subject -> subjects.add(subject.asText()));
    for (JsonNode offset : entry.path("start")) {
      start.add(positionOf(offset, entry.path("leaderEpochs").path(start.size())));
    }
    return new Definition(
        generationOf(entry),
        entry.path("topicId").asText(),
        subjects,
        start,
        entry.path("deleted").asBoolean(),
        entry.path("subjectsChangedMs").asLong());
  }

  /** Returns the definition of a subscription that exists. */
  Optional<Definition> existing(String name) {
    return Optional.ofNullable(definition(name)).filter(definition -> !definition.deleted);
  }

  /** Returns the names of the subscriptions that exist, in their natural order. */
  List<String> names() {
    return below(prefix + SUBSCRIPTION).keySet().stream()
        .filter(name -> existing(name).isPresent())
        .toList();
  }

  /** Returns the marks of a subscription by their IDs. */
  NavigableMap<String, Mark> marks(Kind kind, String name) {
    NavigableMap<String, Mark> marks = new TreeMap<>();
    below(pathOf(kind, name)).forEach((id, entry) -> marks.put(id, markOf(entry)));
    return marks;
  }

  @Nullable Mark mark(Kind kind, String name, String id) {
    JsonNode entry = entries.get(pathOf(kind, name) + id);
    return entry == null ? null : markOf(entry);
  }

  private static Mark markOf(JsonNode entry) {
    return new Mark(
        generationOf(entry),
        Math.max(0, entry.path("partition").asInt()),
        positionOf(entry.path("offset"), entry.path("leaderEpoch")),
        entry.path("timeMs").asLong());
  }

  private static Position positionOf(JsonNode offset, JsonNode epoch) {
    return new Position(
        Math.max(0, offset.asLong()), Optional.of(epoch.asInt(-1)).filter(known -> known >= 0));
  }

  private NavigableMap<String, JsonNode> below(String path) {
    NavigableMap<String, JsonNode> found = new TreeMap<>();
    entries
        .subMap(path, path + Character.MAX_VALUE)
        .forEach((key, entry) -> found.put(key.substring(path.length()), entry));
    return found;
  }

  private String pathOf(Kind kind, String name) {
    return prefix + kind.name().toLowerCase(Locale.ROOT) + "/" + name + "/";
  }

  void put(String name, Definition definition) {
    ObjectNode entry = newEntry(definition.generation).put("topicId", definition.topicId);
    definition.subjects.forEach(entry.putArray("subjects")::add);
    if (definition.subjectsChangedMs > 0) {
      entry.put("subjectsChangedMs", definition.subjectsChangedMs);
    }
    ArrayNode offsets = entry.putArray("start");
    ArrayNode epochs = entry.put("deleted", definition.deleted).putArray("leaderEpochs");
    for (Position position : definition.start) {
      offsets.add(position.offset());
      epochs.add(position.epoch().orElse(-1));
    }
    change(prefix + SUBSCRIPTION + name, entry);
  }

  void put(Kind kind, String name, String id, Mark mark) {
    ObjectNode entry =
        newEntry(mark.generation).put("partition", mark.partition).put("offset", mark.offset());
    mark.position.epoch().ifPresent(epoch -> entry.put("leaderEpoch", epoch));
    change(pathOf(kind, name) + id, mark.timeMs == 0 ? entry : entry.put("timeMs", mark.timeMs));
  }

  void remove(Kind kind, String name, String id) {
    change(pathOf(kind, name) + id, null);
  }

  private static ObjectNode newEntry(long generation) {
    return JSON.createObjectNode().put("version", VERSION).put("generation", generation);
  }

  /** A change applies to this copy at once, and to the log with the next {@link #flush}. */
  private void change(String key, @Nullable JsonNode entry) {
    apply(key, entry);
    unwritten.put(key, entry);
  }

  /** Writes the changes. If that fails, the next call writes them again. */
  void flush() {
    try {
      Cluster.await(background);
    } catch (KafkaException e) {
      // The changes of the failed background write are written again below.
    }
    write(unwritten);
    unwritten.clear();
    writing = Map.of();
    background = CompletableFuture.completedFuture(true);
  }

  /** Writes the changes without blocking, and throws the failure of an earlier call. */
  void flushInBackground() {
    if (!background.isDone()) {
      return;
    }
    CompletableFuture<?> last = background;
    Map<String, @Nullable JsonNode> written = writing;
    background = CompletableFuture.completedFuture(true);
    writing = Map.of();
    try {
      last.join();
    } catch (CompletionException e) {
      throw e.getCause() instanceof RuntimeException cause ? cause : e;
    }
    written.forEach(unwritten::remove);
    if (!unwritten.isEmpty()) {
      Map<String, @Nullable JsonNode> changes = new LinkedHashMap<>(unwritten);
      writing = changes;
      background = admin.cluster.call(() -> write(changes));
    }
  }

  private boolean write(Map<String, @Nullable JsonNode> changes) {
    List<Future<RecordMetadata>> results = new ArrayList<>();
    for (var change : changes.entrySet()) {
      JsonNode entry = change.getValue();
      var record =
          new ProducerRecord<>(
              admin.control.topic(),
              admin.control.partition(),
              change.getKey().getBytes(UTF_8),
              entry == null ? null : entry.toString().getBytes(UTF_8));
      Future<RecordMetadata> result = admin.cluster.send(record, (metadata, failure) -> {});
      if (result.isDone()) {
        Cluster.await(result); // Each further record would wait as long for the same failure.
      }
      results.add(result);
    }
    results.forEach(Cluster::await);
    return true;
  }

  @Override
  public void close() {
    Cluster.close(consumer);
  }
}
