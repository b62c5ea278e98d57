package io.kaiku.nats.server;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.node.TextNode;
import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.actor.DurableModule;
import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.OriginFilter;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.internal.access.PeerAccess;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Serves JetStream's requests about consumers. A durable one is a named subscription, and an
 * ordered one is a replay that only this gateway knows. Its methods block.
 */
final class ConsumerApi {
  /** The names that both NATS and subscriptions allow. */
  private static final Pattern NAME = Pattern.compile("[\\p{L}\\p{N}_:-]{1,128}");

  private final Gateway gateway;
  private final StreamApi streams;
  private final DurableModule module;

  /** A subscription as its keepers have reported it. */
  record Durable(
      DurableTopic<Bytes> topic,
      Definition definition,
      ConsumerConfig config,
      long lastOffset,
      long lag) {}

  ConsumerApi(Gateway gateway, StreamApi streams) {
    this.gateway = gateway;
    this.streams = streams;
    this.module = PeerAccess.durableOf(gateway.bus.peer()).module();
  }

  ObjectNode create(Client client, String stream, String nameInSubject, ObjectNode request) {
    JsonNode given = request.path("config");
    String name =
        Stream.of(
                given.path("durable_name").asText(""), given.path("name").asText(""), nameInSubject)
            .filter(text -> !text.isEmpty())
            .findFirst()
            .orElseGet(() -> UUID.randomUUID().toString());
    if (!NAME.matcher(name).matches()) {
      throw ApiError.invalid(
          "a consumer's name has up to 128 letters, digits, hyphens, underscores and colons");
    }
    String topic = streams.topicOf(stream);
    ConsumerConfig config = ConsumerConfig.of(topic, name, given);
    List<String> subjects = config.subjectsIn(gateway.names);
    if (config.isDurable()) {
      requireOwner(client, topic, name);
      warnOfUnusedStarts(config);
      return createDurable(stream, topic, config, subjects, request.path("action").asText(""));
    }
    streams.require(client, new Permission(Right.SUBSCRIBE, topic));
    warnOfUnusedStarts(config);
    var unusedCheck = config.firstTimeMs();
    DurableTopic<Bytes> log = streams.durable(topic);
    long lastOffset = Gateway.await(log.status()).lastOffset();
    return gateway.call(
        () ->
            gateway
                .jetStream
                .consumers
                .addOrdered(client, stream, log, config, lastOffset)
                .describe());
  }

  private void warnOfUnusedStarts(ConsumerConfig config) {
    List<String> fields = config.unusedStarts();
    if (!fields.isEmpty()) {
      gateway.report(
          "start.ignored",
          1,
          () ->
              "the gateway ignores the options "
                  + fields
                  + " of the consumer "
                  + config.name()
                  + "; set the matching deliver_policy");
    }
  }

  private void requireOwner(Client client, String topic, String name) {
    streams.require(client, Permission.consume(topic, name), new Permission(Right.MANAGE, topic));
  }

  private ObjectNode createDurable(
      String stream, String topic, ConsumerConfig config, List<String> subjects, String action) {
    LogStatus status = Gateway.await(streams.durable(topic).status());
    Definition existing = findIfAny(topic, config.name());
    if (existing == null && action.equals("update")) {
      throw new ApiError(400, 10_149, "consumer does not exist");
    } else if (existing != null && !config.hasFiltersOf(ConsumerConfig.of(topic, existing))) {
      throw cannotChange("filter");
    } else if (existing != null && !existing.options().text().isEmpty()) {
      ConsumerConfig current = ConsumerConfig.of(topic, existing);
      if (action.equals("create") && !current.equals(config)) {
        throw new ApiError(400, 10_148, "consumer already exists");
      }
      config
          .conflictWith(current)
          .ifPresent(
              field -> {
                throw cannotChange(field);
              });
    }
    checkOrigins(config.origins(), existing, status);
    long offset = config.firstOffset(status.lastOffset());
    if (existing == null && offset > status.lastOffset() + 1) {
      throw ApiError.invalid(
          "opt_start_seq is beyond the end of the stream, which is " + status.lastOffset());
    }
    StartPoint start =
        offset > 0 && existing == null
            ? StartPoint.atOffset(offset)
            : StartPoint.atTime(config.firstTimeMs());
    Definition opened =
        Gateway.await(
            module.change(
                topic,
                new SubscriptionChange.Request(
                    SubscriptionChange.Kind.OPEN,
                    config.name(),
                    subjects,
                    start,
                    config.toString(),
                    config.origins())));
    if (!opened.subjects().equals(subjects)) {
      throw cannotChange("filter");
    }
    return describe(stream, load(topic, opened));
  }

  /** The keepers' client checks the same, but its failure would look like an outage. */
  private static void checkOrigins(
      OriginFilter given, @Nullable Definition existing, LogStatus status) {
    if (existing == null && !given.isStated() && status.site().isPresent()) {
      throw ApiError.invalid(
          "the stream is replicated, so a new consumer needs the metadata "
              + ConsumerConfig.ORIGINS
              + ": all, own or the name of a site");
    }
    OriginFilter current = existing == null ? given : existing.options().origins();
    if (given.isStated() && current.isStated() && !given.equals(current)) {
      throw cannotChange("metadata " + ConsumerConfig.ORIGINS);
    }
  }

  private static ApiError cannotChange(String field) {
    return new ApiError(
        400,
        10_012,
        "the " + field + " of a consumer cannot change; delete it, or use another name");
  }

  ObjectNode info(Client client, String stream, String name) {
    String topic = streams.topicOf(stream);
    streams.requireReader(client, topic);
    Optional<ObjectNode> ordered =
        gateway.call(
            () ->
                gateway
                    .jetStream
                    .consumers
                    .ordered(client, topic, name)
                    .map(OrderedConsumer::describe));
    return ordered.orElseGet(() -> describe(stream, load(client, stream, name)));
  }

  ObjectNode delete(Client client, String stream, String name) {
    String topic = streams.topicOf(stream);
    var key = new Consumers.Key(topic, name, client.service());
    if (!gateway.call(() -> gateway.jetStream.consumers.onDeleted(key::equals))) {
      Durable found = load(client, stream, name);
      requireOwner(client, topic, name);
      var unused = Gateway.await(found.topic.deleteSubscription(name));
      gateway.run(
          () -> gateway.jetStream.consumers.onDeleted(Consumers.Key.durable(topic, name)::equals));
    }
    return Json.object().put("success", true);
  }

  ObjectNode names(Client client, String stream, JsonNode request) {
    return StreamApi.page("consumers", namesOf(client, stream), request, TextNode::valueOf);
  }

  ObjectNode list(Client client, String stream, JsonNode request) {
    return StreamApi.page(
        "consumers", namesOf(client, stream), request, name -> info(client, stream, name));
  }

  private List<String> namesOf(Client client, String stream) {
    String topic = streams.topicOf(stream);
    streams.requireReader(client, topic);
    return Gateway.await(streams.durable(topic).status()).subscriptions().stream()
        .map(LogStatus.Subscription::name)
        .filter(name -> NAME.matcher(name).matches())
        .toList();
  }

  /** Returns a durable consumer for a client that may see the status of its stream. */
  Durable load(Client client, String stream, String name) {
    String topic = streams.topicOf(stream);
    streams.requireReader(client, topic);
    if (!NAME.matcher(name).matches()) {
      throw ApiError.noConsumer();
    }
    return load(topic, name);
  }

  /** Returns a durable consumer, or throws {@link ApiError} or a failure of the bus. */
  Durable load(String topic, String name) {
    DurableTopic<Bytes> log = streams.durable(topic);
    CompletionStage<LogStatus> status = log.status();
    Definition found;
    try {
      found = findIfAny(topic, name);
    } catch (DurableFailure e) {
      // Keepers refuse to look up a name that the gateway could not consume, even an unused one.
      if (e.isDenied() && subscriptionIn(Gateway.await(status), name).isEmpty()) {
        throw ApiError.noConsumer();
      }
      throw e;
    }
    if (found == null) {
      throw ApiError.noConsumer();
    }
    return durableOf(log, found, Gateway.await(status));
  }

  private Durable load(String topic, Definition definition) {
    DurableTopic<Bytes> log = streams.durable(topic);
    return durableOf(log, definition, Gateway.await(log.status()));
  }

  private static Durable durableOf(
      DurableTopic<Bytes> log, Definition definition, LogStatus status) {
    long lag =
        subscriptionIn(status, definition.name()).map(LogStatus.Subscription::lag).orElse(0L);
    return new Durable(
        log, definition, ConsumerConfig.of(log.name(), definition), status.lastOffset(), lag);
  }

  private static Optional<LogStatus.Subscription> subscriptionIn(LogStatus status, String name) {
    return status.subscriptions().stream().filter(one -> one.name().equals(name)).findFirst();
  }

  private @Nullable Definition findIfAny(String topic, String name) {
    try {
      return Gateway.await(
          module.change(
              topic,
              new SubscriptionChange.Request(
                  SubscriptionChange.Kind.FIND, name, List.of(), StartPoint.atTime(0))));
    } catch (DurableFailure e) {
      if (e.kind() == DurableFailure.Kind.NOT_FOUND) {
        return null;
      }
      throw e;
    }
  }

  /**
   * Commits the acknowledgements of this gateway's consumer of a subscription to the keepers. It
   * does not block.
   */
  CompletableFuture<Void> commit(Consumers.Key key) {
    return module.commit(key.topic(), key.name());
  }

  /** Pauses or resumes the subscription's consumer here. It does not block. */
  void pause(Consumers.Key key, boolean isPaused) {
    module.pause(key.topic(), key.name(), isPaused);
  }

  private ObjectNode describe(String stream, Durable found) {
    var key = Consumers.Key.durable(found.topic.name(), found.definition.name());
    JetStreamConsumer.Progress local =
        gateway.call(() -> gateway.jetStream.consumers.progressOf(key, found));
    long floor = Math.max(0, found.lastOffset - found.lag);
    return new JetStreamConsumer.Progress(
            local.delivered(),
            Math.max(floor, local.streamSequence()),
            local.unacknowledged(),
            local.waiting(),
            Math.max(0, found.lag - local.unacknowledged()))
        .describe(
            stream,
            found.config,
            Instant.ofEpochMilli(found.definition.generation().createdMs()),
            floor);
  }
}
