package io.kaiku.nats.server;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.OriginFilter;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.nats.core.PullQueue;
import io.kaiku.nats.core.Subjects;
import io.kaiku.nats.core.TopicNames;
import io.kaiku.streams.internal.spi.ConsumerDefaults;
import java.time.OffsetDateTime;
import java.time.format.DateTimeParseException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The configuration of a JetStream consumer, with all defaults filled in. Keepers store the
 * configuration of a {@linkplain #isStored stored} one with its subscription, so that every gateway
 * runs it alike. Immutable.
 */
final class ConsumerConfig {
  private static final int MAX_ACK_PENDING = ConsumerDefaults.MAX_COUNT;
  private static final long MAX_ACK_WAIT_MS = ConsumerDefaults.MAX_DURATION.toMillis();
  private static final long MIN_HEARTBEAT_MS = 100;

  /** How long a consumer without a durable name stays without a client, by default. */
  private static final long INACTIVE_MS = 5_000;

  private static final List<String> COPIED =
      List.of(
          "description",
          "metadata",
          "opt_start_time",
          "filter_subject",
          "filter_subjects",
          "deliver_subject",
          "deliver_group");

  /** The fields that cannot change after a consumer has been created. */
  private static final List<String> FIXED =
      List.of(
          "deliver_policy",
          "mem_storage",
          "opt_start_seq",
          "opt_start_time",
          "ack_policy",
          "max_waiting");

  private static final List<String> FIXED_FOR_PUSH = List.of("idle_heartbeat", "flow_control");

  static final String ORIGINS = "kaiku.origins";

  private final String topic;
  private final ObjectNode json;
  private final List<String> filters;

  private final boolean isStored;

  private ConsumerConfig(String topic, ObjectNode json, boolean mustBeStored) {
    this.topic = topic;
    this.json = json;
    this.filters =
        Stream.concat(
                Stream.of(json.path("filter_subject")), json.path("filter_subjects").valueStream())
            .map(filter -> filter.asText(""))
            .filter(filter -> !filter.isEmpty())
            .toList();
    this.isStored = mustBeStored || isDurable() || isAcknowledged();
  }

  /** Returns the sites whose events it handles in a replicated topic, which its metadata states. */
  OriginFilter origins() {
    String given = json.path("metadata").path(ORIGINS).asText("").strip();
    try {
      return given.isEmpty() ? OriginFilter.UNSTATED : OriginFilter.parse(given);
    } catch (IllegalArgumentException e) {
      throw Causes.attach(
          ApiError.invalid("the metadata " + ORIGINS + " must be all, own or the name of a site"),
          e);
    }
  }

  /**
   * Checks the configuration in a request, or throws {@link ApiError}. Values that exceed the
   * gateway's limits are stored unchanged, and are capped only on use, because clients compare the
   * stored configuration with their own at each start.
   *
   * @param mustBeStored whether it is a subscription even without a durable name or
   *     acknowledgements
   */
  static ConsumerConfig of(String topic, String name, JsonNode given, boolean mustBeStored) {
    long ackWaitMs = Json.millis(given, "ack_wait");
    long maxDeliver = Json.positive(given, "max_deliver");
    long maxAckPending = Json.number(given, "max_ack_pending");
    long maxWaiting = Json.positive(given, "max_waiting");
    ObjectNode json =
        Json.object()
            .put("name", name)
            .put(
                "deliver_policy",
                oneOf(
                    given,
                    "deliver_policy",
                    "all",
                    "new",
                    "last",
                    "last_per_subject",
                    "by_start_sequence",
                    "by_start_time"))
            .put("ack_policy", oneOf(given, "ack_policy", "none", "explicit", "all"))
            .put("replay_policy", oneOf(given, "replay_policy", "instant"))
            .put("ack_wait", TimeUnit.MILLISECONDS.toNanos(ackWaitMs == 0 ? 30_000 : ackWaitMs))
            .put("max_deliver", maxDeliver == 0 ? -1 : maxDeliver)
            .put("max_ack_pending", maxAckPending == 0 ? 1_000 : Math.max(-1, maxAckPending))
            .put("num_replicas", Json.positive(given, "num_replicas"));
    if (json.path("ack_policy").asText().equals("none") && !Json.isSet(given, "durable_name")) {
      Stream.of("ack_wait", "max_ack_pending")
          .filter(field -> Json.number(given, field) == 0)
          .forEach(json::remove);
    }
    if (json.path("ack_policy").asText().equals("none") && Json.isSet(given, "deliver_subject")) {
      json.remove("max_ack_pending"); // A client could not send it back in an update.
    }
    for (String field : COPIED) {
      JsonNode value = given.path(field);
      if (!value.isEmpty() || !value.asText("").isEmpty()) {
        json.set(field, value);
      }
    }
    for (String field :
        List.of(
            "opt_start_seq",
            "idle_heartbeat",
            "inactive_threshold",
            "max_batch",
            "max_expires",
            "max_bytes")) {
      if (Json.positive(given, field) > 0) {
        json.put(field, Json.positive(given, field));
      }
    }
    if (!given.path("backoff").isEmpty()) {
      json.set("backoff", given.get("backoff"));
    }
    Stream.of("flow_control", "mem_storage", "headers_only")
        .filter(field -> given.path(field).asBoolean())
        .forEach(field -> json.put(field, true));
    if (!given.path("durable_name").asText("").isEmpty()) {
      json.put("durable_name", name);
    }
    if (!json.has("deliver_subject")) {
      json.put("max_waiting", maxWaiting == 0 ? PullQueue.MAX_WAITING : maxWaiting);
    }
    // Parsing normalises the numbers, because an IntNode never equals a LongNode.
    return new ConsumerConfig(topic, Json.parse(Json.encode(json)), mustBeStored).checked();
  }

  /** Returns the value of a field, whose default is the first of those that are supported. */
  private static String oneOf(JsonNode given, String field, String... supported) {
    String value = given.path(field).asText(supported[0]);
    if (!List.of(supported).contains(value)) {
      throw ApiError.unsupported("the " + field + " " + value);
    }
    return value;
  }

  private ConsumerConfig checked() {
    if (isPush() && !Subjects.isLiteral(deliverSubject())) {
      throw ApiError.invalid("the deliver_subject is invalid");
    } else if (isAcknowledged()
        && IntStream.rangeClosed(1, Math.max(1, json.path("backoff").size()))
            .mapToLong(this::ackWaitMs)
            .anyMatch(waitMs -> waitMs < 1 || waitMs > MAX_ACK_WAIT_MS)) {
      throw ApiError.invalid("ack_wait and each backoff must be between a millisecond and a day");
    }
    return this;
  }

  /**
   * Returns the configuration of a subscription, which has the defaults if no gateway has set one.
   */
  static ConsumerConfig of(String topic, Definition subscription) {
    String stored = subscription.options().text();
    String name = nameOf(subscription.name());
    ObjectNode given = Json.parse(Bytes.utf8(stored));
    if (name.equals(subscription.name())) {
      given.put("durable_name", name);
    }
    if (stored.isEmpty()) {
      ArrayNode filters = given.put("ack_policy", "explicit").putArray("filter_subjects");
      subscription.subjects().forEach(subject -> filters.add(TopicNames.subjectOf(topic, subject)));
    }
    return of(topic, name, given, true);
  }

  /** Returns the name of the consumer that a subscription is. */
  static String nameOf(String subscription) {
    return subscription.startsWith(Definition.EPHEMERAL_PREFIX)
        ? subscription.substring(Definition.EPHEMERAL_PREFIX.length())
        : subscription;
  }

  /** Returns the name of its subscription. */
  String subscription() {
    return isDurable() ? name() : Definition.EPHEMERAL_PREFIX + name();
  }

  /** Throws {@link ApiError} unless it suits a stream. */
  void checkFor(StreamConfig stream) {
    if (!filters.stream().allMatch(Subjects::isPattern)) {
      throw ApiError.invalid("each filter must be a valid subject");
    } else if (stream.isBucket() && isStored) {
      throw ApiError.unsupported("a durable or acknowledged consumer of a bucket");
    } else if (!stream.isBucket() && wantsLastPerSubject()) {
      throw ApiError.unsupported("the deliver_policy last_per_subject outside a bucket");
    } else if (!stream.isBucket()
        && !stream.isConfigured()
        && !filters.stream().allMatch(stream::overlaps)) {
      throw ApiError.invalid("each filter must be a subject that begins with " + topic);
    } else if (deliverPolicy().equals("last") && isSelectiveIn(stream)) {
      throw ApiError.unsupported("the deliver_policy last together with a filter");
    }
  }

  /** Throws {@link ApiError} unless it may take messages of a work queue beside other consumers. */
  void checkForWorkQueue(List<ConsumerConfig> others, TopicNames names) {
    if (!json.path("ack_policy").asText().equals("explicit")) {
      throw new ApiError(400, 10_098, "workqueue stream requires explicit ack");
    } else if (!deliverPolicy().equals("all")) {
      throw new ApiError(400, 10_101, "consumer must be deliver all on workqueue stream");
    } else if (filters.isEmpty() && !others.isEmpty()) {
      throw new ApiError(
          400, 10_099, "multiple non-filtered consumers not allowed on workqueue stream");
    } else if (others.stream().anyMatch(this::overlaps)) {
      throw new ApiError(400, 10_100, "filtered consumer not unique on workqueue stream");
    } else if (!filters.contains(">") && hasWildcardTopic(names)) {
      throw ApiError.unsupported("* as the first token of a filter on a work queue");
    }
  }

  private boolean overlaps(ConsumerConfig other) {
    return other.filters.isEmpty()
        || filters.stream()
            .anyMatch(
                own -> other.filters.stream().anyMatch(filter -> Subjects.overlap(own, filter)));
  }

  private boolean hasWildcardTopic(TopicNames names) {
    return filters.stream()
        .anyMatch(filter -> Subjects.hasWildcard(names.addressOf(filter).topic()));
  }

  /** Returns the filter of the subscription. Where that has none, only the gateway filters. */
  List<String> subjectsIn(StreamConfig stream, TopicNames names) {
    List<String> stored = filters.stream().map(filter -> names.storedIn(topic, filter)).toList();
    // A gateway of release 1.2 expects no filter then, but keepers that trim need the exact one.
    return (stored.contains("") && !stream.trimming().removesFinished()) || hasWildcardTopic(names)
        ? List.of()
        : stored.stream()
            .map(subject -> subject.isEmpty() ? ConsumerDefaults.NO_SUBJECT : subject)
            .distinct()
            .sorted()
            .toList();
  }

  boolean wantsLastPerSubject() {
    return deliverPolicy().equals("last_per_subject");
  }

  /** Returns the only subject that it accepts, or null. */
  @Nullable String onlySubject() {
    return filters.size() == 1 && Subjects.isLiteral(filters.getFirst())
        ? filters.getFirst()
        : null;
  }

  boolean accepts(String subject) {
    return filters.isEmpty()
        || filters.stream().anyMatch(filter -> Subjects.matches(filter, subject));
  }

  /**
   * Returns whether an offset precedes its start, which may have been beyond the stream's end. A
   * reset replaces that start.
   */
  boolean startsAfter(long offset) {
    return offset > 0 && offset < json.path("opt_start_seq").asLong();
  }

  /** Returns whether it may get only some messages of its stream. */
  boolean isSelectiveIn(StreamConfig stream) {
    List<String> subjects = stream.isConfigured() ? stream.subjects : List.of(topic + ".>");
    return !filters.isEmpty()
        && !subjects.stream()
            .allMatch(
                subject -> filters.stream().anyMatch(filter -> Subjects.covers(filter, subject)));
  }

  /** Returns the offset of its first event, or 0 if it starts at the beginning or at a time. */
  long firstOffset(long lastOffset, long purged) {
    long wanted = firstOffset(lastOffset);
    return purged == 0 || deliverPolicy().equals("by_start_time")
        ? wanted
        : Math.max(wanted, purged + 1);
  }

  private long firstOffset(long lastOffset) {
    return switch (deliverPolicy()) {
      case "new" -> lastOffset + 1;
      case "last" -> lastOffset;
      // Sequence 1 includes the events stored before the topic was ordered, which have no offset.
      case "by_start_sequence" ->
          json.path("opt_start_seq").asLong() > 1 ? json.path("opt_start_seq").asLong() : 0;
      default -> 0;
    };
  }

  /** Returns the time of its first event in milliseconds, or 0. */
  long firstTimeMs() {
    try {
      return deliverPolicy().equals("by_start_time")
          ? Math.max(
              0,
              OffsetDateTime.parse(json.path("opt_start_time").asText()).toInstant().toEpochMilli())
          : 0;
    } catch (DateTimeParseException | ArithmeticException e) {
      throw ApiError.invalid("opt_start_time is not a time in the format of RFC 3339", e);
    }
  }

  /** Returns the first of the {@link #FIXED} fields whose value differs in an existing consumer. */
  Optional<String> conflictWith(ConsumerConfig existing) {
    if (isPush() != existing.isPush()) {
      return Optional.of("deliver_subject");
    }
    return Stream.concat(FIXED.stream(), isPush() ? FIXED_FOR_PUSH.stream() : Stream.empty())
        .filter(field -> !json.path(field).equals(existing.json.path(field)))
        .findFirst();
  }

  /** Throws {@link ApiError} unless it has exactly the start that its delivery policy uses. */
  void checkStart() {
    String used =
        switch (deliverPolicy()) {
          case "by_start_sequence" -> "opt_start_seq";
          case "by_start_time" -> "opt_start_time";
          default -> "";
        };
    for (String field : List.of("opt_start_seq", "opt_start_time")) {
      if (field.equals(used) ? !json.has(field) : Json.isSet(json, field)) {
        throw new ApiError(
            400,
            10_094,
            "consumer delivery policy is deliver "
                + deliverPolicy().replace('_', ' ')
                + ", but optional start "
                + (field.equals("opt_start_seq") ? "sequence" : "time")
                + (field.equals(used) ? " is not set" : " is also set"));
      }
    }
  }

  boolean hasFiltersOf(ConsumerConfig other) {
    return Set.copyOf(filters).equals(Set.copyOf(other.filters));
  }

  String name() {
    return json.path("name").asText();
  }

  boolean isDurable() {
    return json.has("durable_name");
  }

  boolean isAcknowledged() {
    return !json.path("ack_policy").asText().equals("none");
  }

  /** Returns whether an acknowledgement also applies to all earlier messages. */
  boolean acknowledgesEarlier() {
    return json.path("ack_policy").asText().equals("all");
  }

  /** Returns whether it is a subscription, instead of a replay. */
  boolean isStored() {
    return isStored;
  }

  boolean sendsOnlyHeaders() {
    return json.has("headers_only");
  }

  String deliverGroup() {
    return json.path("deliver_group").asText("");
  }

  /** Returns the status with which it refuses a pull, or null. */
  @Nullable String refusalOf(PullQueue.Limits pull, int waiting) {
    if (isPush()) {
      return "409 Consumer is push based";
    } else if (pull.batch() > json.path("max_batch").asLong(Long.MAX_VALUE)) {
      return "409 Exceeded MaxRequestBatch of " + json.get("max_batch");
    } else if (json.has("max_expires") && pull.expiresMs() > Json.millis(json, "max_expires")) {
      long ms = Json.millis(json, "max_expires");
      return "409 Exceeded MaxRequestExpires of "
          + (ms % 1_000 == 0 ? ms / 1_000 + "s" : ms + "ms");
    } else if (pull.maxBytes() > json.path("max_bytes").asLong(Long.MAX_VALUE)) {
      return "409 Exceeded MaxRequestMaxBytes of " + json.get("max_bytes");
    }
    return waiting >= json.path("max_waiting").asLong() ? PullQueue.TOO_MANY : null;
  }

  boolean isPush() {
    return json.has("deliver_subject");
  }

  String deliverSubject() {
    return json.path("deliver_subject").asText();
  }

  private String deliverPolicy() {
    return json.path("deliver_policy").asText();
  }

  boolean hasFlowControl() {
    return json.has("flow_control");
  }

  long heartbeatMs() {
    return limitHeartbeat(Json.millis(json, "idle_heartbeat"));
  }

  /** Raises a heartbeat interval to the minimum, which protects the event loop. 0 means none. */
  static long limitHeartbeat(long intervalMs) {
    return intervalMs == 0 ? 0 : Math.max(intervalMs, MIN_HEARTBEAT_MS);
  }

  /** Returns how long it stays without a client, or 0 if it stays for good. */
  long expiresMs() {
    long givenMs = Json.millis(json, "inactive_threshold");
    if (!isStored()) {
      return Math.clamp(givenMs, INACTIVE_MS, 300_000);
    }
    return givenMs > 0 || isDurable() ? givenMs : INACTIVE_MS;
  }

  /** Returns how long a client has to acknowledge an attempt, counted from 1. */
  long ackWaitMs(int attempt) {
    JsonNode backoff = json.path("backoff");
    return backoff.isEmpty()
        ? Json.millis(json, "ack_wait")
        : Math.ceilDiv(backoff.path(Math.min(attempt, backoff.size()) - 1).asLong(), 1_000_000);
  }

  int maxAttempts() {
    long limit = Json.positive(json, "max_deliver");
    return limit == 0 ? Integer.MAX_VALUE : (int) Math.min(limit, Integer.MAX_VALUE);
  }

  /** A NATS ordered consumer that is stored gets one message at a time, which keeps the order. */
  int maxAckPending() {
    if (!isDurable() && !isAcknowledged()) {
      return 1;
    }
    long limit = Json.positive(json, "max_ack_pending");
    return limit == 0 ? MAX_ACK_PENDING : (int) Math.min(limit, MAX_ACK_PENDING);
  }

  ObjectNode toJson() {
    return json.deepCopy();
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof ConsumerConfig that && json.equals(that.json);
  }

  @Override
  public int hashCode() {
    return json.hashCode();
  }

  /** Returns the JSON that keepers store. */
  @Override
  public String toString() {
    return json.toString();
  }
}
