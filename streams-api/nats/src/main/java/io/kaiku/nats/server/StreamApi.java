package io.kaiku.nats.server;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.node.TextNode;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.nats.core.Subjects;
import io.kaiku.nats.core.TopicNames;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.bus.TopicDefinition;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Serves JetStream's requests about streams, which are ordered topics. Its methods block. */
final class StreamApi {
  private static final int PAGE_SIZE = 256;
  private static final List<String> UNSUPPORTED =
      List.of(
          "max_consumers",
          "max_msgs",
          "max_msgs_per_subject",
          "max_msg_size",
          "first_seq",
          "no_ack",
          "mirror",
          "sources",
          "republish",
          "subject_transform",
          "placement",
          "sealed",
          "allow_rollup_hdrs",
          "allow_msg_ttl",
          "allow_msg_counter",
          "allow_atomic",
          "allow_msg_schedules",
          "allow_batched",
          "consumer_limits");

  /** The options that a stream can lack without breaking a guarantee. */
  private static final List<String> ADVISORY =
      List.of(
          "description",
          "metadata",
          "storage",
          "compression",
          "persist_mode",
          "allow_direct",
          "discard_new_per_subject",
          "subject_delete_marker_ttl");

  private final Gateway gateway;

  StreamApi(Gateway gateway) {
    this.gateway = gateway;
  }

  /** Throws {@link ApiError} for the stream of a key-value store or an object store. */
  static void refuseStores(String stream) {
    if (stream.startsWith("KV_") || stream.startsWith("OBJ_")) {
      throw ApiError.unsupported(stream.startsWith("KV_") ? "key-value stores" : "object stores");
    }
  }

  /**
   * Throws {@link ApiError}, which names {@code first}, if a client has none of the permissions.
   */
  void require(Client client, Permission first, Permission... others) {
    if (Stream.of(others).noneMatch(other -> gateway.access.allows(client.service(), other))) {
      String denial = gateway.access.denial(client.service(), first);
      if (denial != null) {
        throw ApiError.denied(denial);
      }
    }
  }

  /** Throws {@link ApiError} unless a client may see the status of a topic. */
  void requireReader(Client client, String topic) {
    require(client, new Permission(Right.SUBSCRIBE, topic), new Permission(Right.MANAGE, topic));
  }

  private boolean isVisible(Client client, String topic) {
    return seesState(client, topic)
        || gateway.access.allows(client.service(), new Permission(Right.PUBLISH, topic));
  }

  private boolean seesState(Client client, String topic) {
    return Stream.of(Right.SUBSCRIBE, Right.MANAGE)
        .anyMatch(right -> gateway.access.allows(client.service(), new Permission(right, topic)));
  }

  /** Returns the topic of a stream, without asking the keepers if it is known. */
  String topicOf(String stream) {
    String known = gateway.topics.knownTopicOf(stream);
    return known != null ? known : find(stream).name();
  }

  private TopicDefinition find(String stream) {
    if (!Subjects.isLiteral(stream)) {
      throw ApiError.invalid("the name of the stream is invalid");
    }
    return gateway.names.topicsOf(stream).stream()
        .flatMap(topic -> gateway.topics.find(topic).stream())
        .findFirst()
        .orElseThrow(ApiError::noStream);
  }

  DurableTopic<Bytes> durable(String topic) {
    return gateway.call(() -> gateway.topics.get(topic).durable());
  }

  ObjectNode account(Client client) {
    ObjectNode response = Json.object().put("streams", visible(client, Json.object()).size());
    // Clients require these counters, although the gateway keeps no accounts.
    List.of("memory", "storage", "consumers").forEach(counter -> response.put(counter, 0));
    response.putObject("api").put("total", 0).put("errors", 0);
    ObjectNode limits = response.putObject("limits");
    List.of("max_memory", "max_storage", "max_streams", "max_consumers", "max_ack_pending")
        .forEach(limit -> limits.put(limit, -1));
    return response;
  }

  private List<String> visible(Client client, JsonNode request) {
    String subject = request.path("subject").asText("");
    String wanted = gateway.names.addressOf(subject).topic();
    return gateway.topics.list().stream()
        .filter(topic -> subject.isEmpty() || Subjects.hasWildcard(wanted) || topic.equals(wanted))
        .filter(topic -> isVisible(client, topic))
        .toList();
  }

  ObjectNode names(Client client, JsonNode request) {
    return page(
        "streams",
        visible(client, request),
        request,
        topic -> TextNode.valueOf(TopicNames.streamOf(topic)));
  }

  ObjectNode list(Client client, JsonNode request) {
    return page(
        "streams",
        visible(client, request),
        request,
        topic -> describe(client, TopicNames.streamOf(topic), find(TopicNames.streamOf(topic))));
  }

  /** Returns the page of a list that a request asks for. Its entries are fetched concurrently. */
  static ObjectNode page(
      String field, List<String> names, JsonNode request, Function<String, JsonNode> describer) {
    long offset = Json.positive(request, "offset");
    ObjectNode response =
        Json.object().put("total", names.size()).put("offset", offset).put("limit", PAGE_SIZE);
    ArrayNode entries = response.putArray(field);
    names.stream()
        .skip(offset)
        .limit(PAGE_SIZE)
        .map(name -> Gateway.inBackground(() -> describer.apply(name)))
        .toList()
        .forEach(entry -> entries.add(Gateway.await(entry)));
    return response;
  }

  ObjectNode info(Client client, String stream) {
    return describe(client, stream, find(stream));
  }

  ObjectNode create(Client client, String stream, ObjectNode config) {
    String topic = checkedTopicOf(stream, config);
    TopicDefinition found = gateway.topics.find(topic).orElse(null);
    if (found == null) {
      require(client, new Permission(Right.MANAGE, topic));
      int copies = (int) Math.min(Json.positive(config, "num_replicas"), Integer.MAX_VALUE) / 2 + 1;
      TopicDefinition wanted =
          apply(config, TopicDefinition.of(topic)).withDiscardOldest(discardsOld(config, true));
      var unused =
          Gateway.await(
              gateway.bus.catalogue().declare(copies > 1 ? wanted.withCopies(copies) : wanted));
      found = gateway.topics.find(topic).orElseThrow(ApiError::noStream);
    }
    if (!apply(config, found).equals(found)) {
      throw new ApiError(400, 10_058, "stream name already in use with a different configuration");
    }
    return confirm(client, stream, found, config);
  }

  ObjectNode update(Client client, String stream, ObjectNode config) {
    String topic = checkedTopicOf(stream, config);
    TopicDefinition found = gateway.topics.find(topic).orElseThrow(ApiError::noStream);
    if (!updated(config, found).equals(found)) {
      require(client, new Permission(Right.MANAGE, topic));
      requireReplicas(config, describe(client, stream, found));
      found =
          Gateway.await(gateway.bus.catalogue().change(topic, current -> updated(config, current)));
    }
    return confirm(client, stream, found, config);
  }

  ObjectNode delete(Client client, String stream) {
    String topic = find(stream).name();
    require(client, new Permission(Right.MANAGE, topic));
    var unused = Gateway.await(gateway.bus.catalogue().delete(topic));
    gateway.topics.setStream(topic, false);
    gateway.run(() -> gateway.jetStream.consumers.onDeleted(key -> key.topic().equals(topic)));
    return Json.object().put("success", true);
  }

  /** Returns the topic that a configuration describes, if the gateway can honour all of it. */
  private String checkedTopicOf(String stream, ObjectNode config) {
    Json.refuseAny(config, "stream", UNSUPPORTED);
    String retention = config.path("retention").asText("limits");
    if (!retention.equals("limits")) {
      throw ApiError.unsupported("the retention policy " + retention);
    }
    Set<String> topics =
        config
            .path("subjects")
            .valueStream()
            .map(subject -> gateway.names.addressOf(subject.asText()).topic())
            .collect(Collectors.toSet());
    List<String> possible = gateway.names.topicsOf(stream);
    if (topics.size() > 1 || !possible.containsAll(topics) || !Subjects.isLiteral(stream)) {
      throw ApiError.invalid(
          "a stream is one topic, so its subjects must begin with its name, such as "
              + possible.getLast()
              + ".>");
    }
    String existing =
        possible.stream()
            .filter(name -> gateway.topics.find(name).isPresent())
            .findFirst()
            .orElse(null);
    if (existing != null && !topics.isEmpty() && !topics.contains(existing)) {
      throw new ApiError(
          400,
          10_058,
          "the stream "
              + stream
              + " is the topic "
              + existing
              + ", so its subjects must begin with that");
    }
    return existing != null ? existing : topics.stream().findFirst().orElse(possible.getFirst());
  }

  /** Returns a definition with the properties that a configuration states. */
  private static TopicDefinition apply(ObjectNode config, TopicDefinition base) {
    TopicDefinition result = base;
    if (changes(config, "max_age", base.maxAge())) {
      result = result.withMaxAge(Duration.ofMillis(Json.millis(config, "max_age")));
    }
    if (changes(config, "duplicate_window", base.deduplicationWindow())) {
      result =
          result.withDeduplicationWindow(
              Duration.ofMillis(Json.millis(config, "duplicate_window")));
    }
    if (Json.positive(config, "max_bytes") > 0) {
      result =
          result
              .withMaxBytes(Json.positive(config, "max_bytes"))
              .withDiscardOldest(discardsOld(config, base.discardOldest()));
    }
    return result;
  }

  /**
   * Returns a definition after an update. Clients send a size of 0 and the policy "old" unasked, so
   * neither changes a topic by itself.
   */
  private static TopicDefinition updated(ObjectNode config, TopicDefinition current) {
    TopicDefinition result = apply(config, current);
    if (Json.number(config, "max_bytes") < 0) {
      result = result.withMaxBytes(0);
    }
    return discardsOld(config, true) ? result : result.withDiscardOldest(false);
  }

  /** Returns whether a duration is given, unless it repeats one that was too long to describe. */
  private static boolean changes(ObjectNode config, String field, Duration current) {
    long nanos = Json.positive(config, field);
    return nanos > 0
        && !(nanos == Long.MAX_VALUE && nanos == TimeUnit.NANOSECONDS.convert(current));
  }

  private static boolean discardsOld(ObjectNode config, boolean otherwise) {
    return switch (config.path("discard").asText("")) {
      case "" -> otherwise;
      case "old" -> true;
      case "new" -> false;
      default -> throw ApiError.invalid("discard must be old or new");
    };
  }

  private static void requireReplicas(ObjectNode config, ObjectNode description) {
    long keepers = description.at("/config/num_replicas").asLong();
    if (Json.positive(config, "num_replicas") > keepers) {
      throw ApiError.invalid(
          "the topic has " + keepers + " keepers, which is less than num_replicas");
    }
  }

  /** Returns the response to a creation or an update, which repeats the subjects of the request. */
  private ObjectNode confirm(
      Client client, String stream, TopicDefinition topic, ObjectNode config) {
    ObjectNode response = describe(client, stream, topic);
    ObjectNode actual = response.withObjectProperty("config");
    if (seesState(client, topic.name())) {
      requireReplicas(config, response);
    }
    warnOfIgnored(stream, config, actual);
    if (!config.path("subjects").isEmpty()) {
      actual.set("subjects", config.get("subjects"));
    }
    return response;
  }

  private void warnOfIgnored(String stream, ObjectNode config, ObjectNode actual) {
    // The discard policy matters only with a size limit.
    Stream<String> policy = Json.isSet(actual, "max_bytes") ? Stream.of("discard") : Stream.empty();
    List<String> ignored =
        Stream.concat(ADVISORY.stream(), policy)
            .filter(
                field ->
                    Json.isSet(config, field)
                        && !config.get(field).asText().matches("none|default")
                        && !config.get(field).equals(actual.get(field)))
            .toList();
    if (!ignored.isEmpty()) {
      gateway.report(
          "option.ignored",
          1,
          () -> "the gateway ignores the options " + ignored + " of the stream " + stream);
    }
  }

  /** Describes a stream. A client that may only publish sees none of its state. */
  private ObjectNode describe(Client client, String stream, TopicDefinition topic) {
    String name = topic.name();
    if (!isVisible(client, name)) {
      requireReader(client, name);
    }
    LogStatus status = seesState(client, name) ? Gateway.await(durable(name).status()) : null;
    ObjectNode response =
        Json.object().put("created", Json.NO_TIME).put("ts", Instant.now().toString());
    // Without the status, report the smallest group whose majority has the required copies.
    long replicas =
        status == null
            ? Math.max(1, 2 * topic.copies() - 1)
            : status.keepers().stream().filter(one -> !one.retired()).count();
    ObjectNode config =
        response
            .putObject("config")
            .put("name", stream)
            .put("retention", "limits")
            .put("storage", "file")
            .put("max_age", TimeUnit.NANOSECONDS.convert(topic.maxAge()))
            .put("max_bytes", topic.maxBytes() == 0 ? -1 : topic.maxBytes())
            .put("discard", topic.discardOldest() ? "old" : "new")
            .put("duplicate_window", TimeUnit.NANOSECONDS.convert(topic.deduplicationWindow()))
            .put("num_replicas", replicas);
    List.of("max_consumers", "max_msgs", "max_msgs_per_subject", "max_msg_size")
        .forEach(limit -> config.put(limit, -1));
    config.putArray("subjects").add(name).add(name + ".>");
    return response.set("state", stateOf(status));
  }

  private static ObjectNode stateOf(@Nullable LogStatus status) {
    Optional<LogStatus.Keeper> fullest =
        Stream.ofNullable(status)
            .flatMap(known -> known.keepers().stream())
            .max(Comparator.comparingLong(LogStatus.Keeper::events));
    long events = fullest.map(LogStatus.Keeper::events).orElse(0L);
    long last = status == null ? 0 : status.lastOffset();
    return Json.object()
        .put("messages", events)
        .put("bytes", fullest.map(LogStatus.Keeper::bytes).orElse(0L))
        .put("first_seq", last == 0 ? 0 : Math.max(1, last - events + 1))
        .put(
            "first_ts",
            fullest.flatMap(LogStatus.Keeper::oldest).map(Instant::toString).orElse(Json.NO_TIME))
        .put("last_seq", last)
        .put("last_ts", Json.NO_TIME)
        .put("consumer_count", status == null ? 0 : status.subscriptions().size());
  }
}
