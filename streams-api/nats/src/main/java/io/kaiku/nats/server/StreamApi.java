package io.kaiku.nats.server;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.node.TextNode;
import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.core.manage.Inspection;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.nats.core.Subjects;
import io.kaiku.streams.bus.DurableTopic;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/** Finds and describes streams, which are ordered topics. Its methods block. */
record StreamApi(Context context, Topics topics, RunningConsumers running) {
  private static final int PAGE_SIZE = 256;

  /** Throws {@link ApiError} for the stream of an object store. */
  static void refuseObjectStore(String stream) {
    if (stream.startsWith("OBJ_")) {
      throw ApiError.unsupported("object stores");
    }
  }

  /** Throws {@link ApiError} unless a client may see the status of a topic. */
  void requireReader(Client client, String topic) {
    client.require(new Permission(Right.SUBSCRIBE, topic), new Permission(Right.MANAGE, topic));
  }

  private boolean isVisible(Client client, String topic) {
    return seesState(client, topic) || client.may(new Permission(Right.PUBLISH, topic));
  }

  boolean seesState(Client client, String topic) {
    return Stream.of(Right.SUBSCRIBE, Right.MANAGE)
        .anyMatch(right -> client.may(new Permission(right, topic)));
  }

  /** Returns a stream, without asking the keepers if it is known. */
  StreamConfig known(String stream) {
    StreamConfig known = topics.called(stream);
    return known != null ? known : find(stream);
  }

  StreamConfig find(String stream) {
    return lookUp(stream).orElseThrow(ApiError::noStream);
  }

  Optional<StreamConfig> lookUp(String stream) {
    if (!Subjects.isLiteral(stream)) {
      throw ApiError.invalid("the name of the stream is invalid");
    }
    String table = BucketConfig.tableOf(stream);
    return (table.isEmpty() ? Optional.<StreamConfig>empty() : topics.find(table))
        .filter(StreamConfig::isBucket)
        .or(
            () ->
                context.names.topicsOf(stream).stream()
                    .flatMap(topic -> topics.find(topic).stream())
                    .filter(found -> found.isCalled(stream))
                    .findFirst());
  }

  DurableTopic<Bytes> durable(String topic) {
    return context.call(() -> topics.get(topic).durable());
  }

  ObjectNode account(Client client) {
    ObjectNode response = Json.object().put("streams", visible(client, Json.object()).size());
    // Clients require these counters, although the gateway keeps no accounts.
    List.of("memory", "storage", "consumers").forEach(counter -> response.put(counter, 0));
    response.putObject("api").put("total", 0).put("errors", 0).put("level", 1);
    ObjectNode limits = response.putObject("limits");
    List.of("max_memory", "max_storage", "max_streams", "max_consumers", "max_ack_pending")
        .forEach(limit -> limits.put(limit, -1));
    limits.put("memory_max_stream_bytes", -1).put("storage_max_stream_bytes", -1);
    limits.put("max_bytes_required", false);
    return response;
  }

  private List<StreamConfig> visible(Client client, JsonNode request) {
    String subject = ApiFields.LIST.check(request).path("subject").asText("");
    return topics.list().stream()
        .filter(stream -> subject.isEmpty() || stream.overlaps(subject))
        .filter(stream -> isVisible(client, stream.topic))
        .sorted(Comparator.comparing(stream -> stream.name))
        .toList();
  }

  ObjectNode names(Client client, JsonNode request) {
    return page(
        "streams", visible(client, request), request, stream -> TextNode.valueOf(stream.name));
  }

  ObjectNode list(Client client, JsonNode request) {
    return page(
        "streams",
        visible(client, request),
        request,
        stream -> describe(client, stream.name, stream));
  }

  /** Returns the page of a list that a request asks for. Its entries are fetched concurrently. */
  static <T> ObjectNode page(
      String field, List<T> names, JsonNode request, Function<T, JsonNode> describer) {
    long offset = Json.positive(request, "offset");
    ObjectNode response =
        Json.object().put("total", names.size()).put("offset", offset).put("limit", PAGE_SIZE);
    ArrayNode entries = response.putArray(field);
    names.stream()
        .skip(offset)
        .limit(PAGE_SIZE)
        .map(name -> Context.inBackground(() -> describer.apply(name)))
        .toList()
        .forEach(entry -> entries.add(Context.await(entry)));
    return response;
  }

  ObjectNode info(Client client, String stream, JsonNode request) {
    ApiFields.INFO.check(request);
    return describe(client, stream, find(stream));
  }

  /** Describes a stream. A client that may only publish sees none of its state. */
  ObjectNode describe(Client client, String name, StreamConfig stream) {
    String topic = stream.topic;
    if (!isVisible(client, topic)) {
      requireReader(client, topic);
    }
    Inspection.Reports status = seesState(client, topic) ? inspect(topic) : null;
    // Without the status, report the smallest group whose majority has the required copies.
    long replicas =
        status == null
            ? Math.max(1, 2 * stream.entry.spec().copies() - 1)
            : status.manifest().keepers().size();
    ObjectNode response =
        Json.object().put("created", stream.created()).put("ts", Instant.now().toString());
    response.set("config", stream.describe(name, replicas));
    ObjectNode state =
        status == null
            ? stateOf(Sequences.UNKNOWN, 0, 0)
            : stateOf(
                Sequences.of(status, stream.purged()),
                stream.purged(),
                SubscriptionState.of(status).size());
    if (stream.isBucket() && client.may(new Permission(Right.SUBSCRIBE, topic))) {
      DurableMessage.TableExtent extent = extentOf(topic);
      state
          .put("messages", extent.keys())
          .put("num_subjects", extent.keys())
          .put("bytes", extent.bytes());
    }
    return response.set("state", state);
  }

  /** Returns the reports of a topic's keepers, which reflect this gateway's acknowledgements. */
  Inspection.Reports inspect(String topic) {
    StreamConfig stream = topics.known(topic);
    if (stream != null && stream.trimming().removesFinished()) {
      running.commit(key -> key.topic().equals(topic));
    }
    try {
      return Context.await(context.durable.inspect(topic, new Inspection.Request(false)));
    } catch (DurableFailure e) {
      if (topics.find(topic).isEmpty()) {
        throw Causes.attach(ApiError.noStream(), e);
      }
      throw e;
    }
  }

  Sequences sequencesOf(StreamConfig stream) {
    return Sequences.of(inspect(stream.topic), stream.purged());
  }

  /** Returns the size of a table. It blocks. */
  DurableMessage.TableExtent extentOf(String table) {
    return Context.await(context.durable.tables().get(table, "", false)).table();
  }

  private static ObjectNode stateOf(Sequences sequences, long purged, int consumers) {
    Wire.Report report = sequences.report();
    // The events from before a conversion have no sequences, and any purge removes them.
    long messages =
        Math.min(report.getHeld(), purged == 0 ? Long.MAX_VALUE : sequences.countAfter(0));
    long last = sequences.last();
    return Json.object()
        .put("messages", messages)
        .put(
            "bytes",
            messages == 0
                ? 0
                : report.getOffsets().hasRetainedBytes()
                    ? report.getOffsets().getRetainedBytes()
                    : report.getBytes())
        .put("first_seq", last == 0 ? 0 : sequences.first())
        .put(
            "first_ts",
            report.getOldestMs() == 0
                ? Json.NO_TIME
                : Instant.ofEpochMilli(report.getOldestMs()).toString())
        .put("last_seq", last)
        .put("last_ts", Json.NO_TIME)
        .put("consumer_count", consumers);
  }
}
