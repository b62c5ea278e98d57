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
import io.kaiku.streams.internal.ConsumerDefaults;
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
 * configuration of a durable consumer with its subscription, so that every gateway runs it alike.
 * Immutable.
 */
final class ConsumerConfig {
  private static final int MAX_ACK_PENDING = ConsumerDefaults.MAX_COUNT;
  private static final long MAX_ACK_WAIT_MS = ConsumerDefaults.MAX_DURATION.toMillis();
  private static final long MIN_HEARTBEAT_MS = 100;

  private static final List<String> UNSUPPORTED =
      List.of(
          "deliver_group",
          "rate_limit_bps",
          "sample_freq",
          "headers_only",
          "max_batch",
          "max_expires",
          "max_bytes",
          "pause_until",
          "priority_groups");

  private static final List<String> COPIED =
      List.of(
          "description",
          "metadata",
          "opt_start_time",
          "filter_subject",
          "filter_subjects",
          "deliver_subject");

  /** The fields that cannot change after a consumer has been created. */
  private static final List<String> FIXED =
      List.of("deliver_policy", "opt_start_seq", "opt_start_time", "ack_policy");

  static final String ORIGINS = "kaiku.origins";

  private final String topic;
  private final ObjectNode json;
  private final List<String> filters;

  private ConsumerConfig(String topic, ObjectNode json) {
    this.topic = topic;
    this.json = json;
    this.filters =
        Stream.concat(
                Stream.of(json.path("filter_subject")), json.path("filter_subjects").valueStream())
            .map(filter -> filter.asText(""))
            .filter(filter -> !filter.isEmpty())
            .toList();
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
   */
  static ConsumerConfig of(String topic, String name, JsonNode given) {
    Json.refuseAny(given, "consumer", UNSUPPORTED);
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
                    "by_start_sequence",
                    "by_start_time"))
            .put("ack_policy", oneOf(given, "ack_policy", "none", "explicit"))
            .put("replay_policy", oneOf(given, "replay_policy", "instant"))
            .put("ack_wait", TimeUnit.MILLISECONDS.toNanos(ackWaitMs == 0 ? 30_000 : ackWaitMs))
            .put("max_deliver", maxDeliver == 0 ? -1 : maxDeliver)
            .put("max_ack_pending", maxAckPending == 0 ? 1_000 : Math.max(-1, maxAckPending))
            .put("num_replicas", Json.positive(given, "num_replicas"));
    for (String field : COPIED) {
      JsonNode value = given.path(field);
      if (!value.isEmpty() || !value.asText("").isEmpty()) {
        json.set(field, value);
      }
    }
    for (String field : List.of("opt_start_seq", "idle_heartbeat", "inactive_threshold")) {
      if (Json.positive(given, field) > 0) {
        json.put(field, Json.positive(given, field));
      }
    }
    if (!given.path("backoff").isEmpty()) {
      json.set("backoff", given.get("backoff"));
    }
    Stream.of("flow_control", "mem_storage")
        .filter(field -> given.path(field).asBoolean())
        .forEach(field -> json.put(field, true));
    if (!given.path("durable_name").asText("").isEmpty()) {
      json.put("durable_name", name);
    }
    if (!json.has("deliver_subject")) {
      json.put("max_waiting", maxWaiting == 0 ? PullQueue.MAX_WAITING : maxWaiting);
    }
    // Parsing normalises the numbers, because an IntNode never equals a LongNode.
    return new ConsumerConfig(topic, Json.parse(Json.encode(json))).checked();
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
    if (isDurable() && isPush()) {
      throw ApiError.unsupported("push consumers other than ordered ones; use a pull consumer");
    } else if (isDurable() && json.has("inactive_threshold")) {
      throw ApiError.unsupported("an inactive_threshold for a durable consumer");
    } else if (!isDurable() && isAcknowledged()) {
      throw ApiError.unsupported(
          "ephemeral consumers with acknowledgements; use a durable pull consumer or an ordered"
              + " one");
    } else if (isPush() && !Subjects.isLiteral(deliverSubject())) {
      throw ApiError.invalid("the deliver_subject is invalid");
    } else if (deliverPolicy().equals("last") && isSelective()) {
      throw ApiError.unsupported("the deliver_policy last together with a filter");
    } else if (isAcknowledged()
        && IntStream.rangeClosed(1, Math.max(1, json.path("backoff").size()))
            .mapToLong(this::ackWaitMs)
            .anyMatch(waitMs -> waitMs < 1 || waitMs > MAX_ACK_WAIT_MS)) {
      throw ApiError.invalid("ack_wait and each backoff must be between a millisecond and a day");
    }
    return this;
  }

  private boolean isWholeTopic(String filter) {
    return filter.equals(">") || filter.equals(topic + ".>");
  }

  /**
   * Returns the configuration of a subscription, which has the defaults if no gateway has set one.
   */
  static ConsumerConfig of(String topic, Definition subscription) {
    String stored = subscription.options().text();
    ObjectNode given = Json.parse(Bytes.utf8(stored)).put("durable_name", subscription.name());
    if (stored.isEmpty()) {
      ArrayNode filters = given.put("ack_policy", "explicit").putArray("filter_subjects");
      subscription.subjects().forEach(subject -> filters.add(topic + "." + subject));
    }
    return of(topic, subscription.name(), given);
  }

  /**
   * Returns the filter of the subscription, or throws {@link ApiError} if it is for another topic.
   */
  List<String> subjectsIn(TopicNames names) {
    List<TopicNames.Address> addresses =
        filters.stream().filter(filter -> !filter.equals(">")).map(names::addressOf).toList();
    if (!filters.stream().allMatch(Subjects::isPattern)
        || !addresses.stream().allMatch(address -> address.topic().equals(topic))) {
      throw ApiError.invalid("each filter must be a valid subject that begins with " + topic);
    }
    // No bus filter matches an event without a subject. To get those, only the gateway filters.
    return addresses.size() < filters.size()
            || addresses.stream().anyMatch(address -> address.subject().isEmpty())
        ? List.of()
        : addresses.stream().map(TopicNames.Address::subject).distinct().sorted().toList();
  }

  boolean accepts(String subject) {
    return filters.isEmpty()
        || filters.stream().anyMatch(filter -> Subjects.matches(filter, subject));
  }

  /** Returns whether it may get only some events of its topic. */
  boolean isSelective() {
    return !filters.isEmpty() && filters.stream().noneMatch(this::isWholeTopic);
  }

  /** Returns the offset of its first event, or 0 if it starts at the beginning or at a time. */
  long firstOffset(long lastOffset) {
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
    return FIXED.stream()
        .filter(field -> !json.path(field).equals(existing.json.path(field)))
        .findFirst();
  }

  /** Returns the fields that name a start which the deliver policy does not use. */
  List<String> unusedStarts() {
    String used =
        switch (deliverPolicy()) {
          case "by_start_sequence" -> "opt_start_seq";
          case "by_start_time" -> "opt_start_time";
          default -> "";
        };
    return Stream.of("opt_start_seq", "opt_start_time")
        .filter(field -> Json.isSet(json, field) && !field.equals(used))
        .toList();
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
    return json.path("ack_policy").asText().equals("explicit");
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

  /** Returns how long an ephemeral consumer stays without a client. */
  long inactiveMs() {
    return Math.clamp(Json.millis(json, "inactive_threshold"), 5_000, 300_000);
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

  int maxAckPending() {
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
