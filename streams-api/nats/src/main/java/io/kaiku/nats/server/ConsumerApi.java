package io.kaiku.nats.server;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.node.TextNode;
import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.actor.DurableModule;
import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.consume.SubscriptionMember;
import io.kaiku.durable.core.manage.Inspection;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.OriginFilter;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.durable.core.rpc.Trimming;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.DurableTopic;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Serves JetStream's requests about consumers. One that is durable or has acknowledgements is a
 * named subscription, and any other is a replay that only this gateway knows. Its methods block.
 */
final class ConsumerApi {
  private static final int MAX_NAME_CHARS = 128;

  /** The most that it reads to count the pending messages of a consumer with a filter. */
  private static final long MAX_COUNTED = 100_000;

  private static final long MAX_COUNTED_BYTES = 32 << 20;

  /** The names that both NATS and subscriptions allow. */
  private static final Pattern NAME = Pattern.compile("[\\p{L}\\p{N}_:-]{1,128}");

  private final Gateway gateway;
  private final StreamApi streams;
  private final DurableModule module;

  /** The workers of a group declare their consumer at once, and all but the first must find it. */
  private final Object[] creations = Stream.generate(Object::new).limit(64).toArray();

  /** A subscription as its keepers have reported it. */
  record Durable(
      StreamConfig stream,
      DurableTopic<Bytes> topic,
      Definition definition,
      ConsumerConfig config,
      Sequences sequences,
      long lag,
      long floor) {
    Consumers.Key key() {
      return Consumers.Key.durable(topic.name(), definition.name());
    }
  }

  ConsumerApi(Gateway gateway, StreamApi streams) {
    this.gateway = gateway;
    this.streams = streams;
    this.module = gateway.bus.peer().runtime().durableModule();
  }

  ObjectNode create(Client client, String stream, String nameInSubject, ObjectNode request) {
    JsonNode given =
        ApiFields.CONSUMER.check(ApiFields.CREATE_CONSUMER.check(request).path("config"));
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
    StreamConfig found = streams.find(stream);
    String topic = found.topic;
    ConsumerConfig config =
        ConsumerConfig.of(topic, name, given, found.trimming().removesFinished());
    config.checkFor(found);
    config.checkStart();
    if (config.isStored()) {
      if (config.subscription().length() > MAX_NAME_CHARS) {
        throw ApiError.invalid(
            "the name of a consumer that is not durable has up to "
                + (MAX_NAME_CHARS - Definition.EPHEMERAL_PREFIX.length())
                + " characters");
      }
      requireOwner(client, topic, config.subscription());
      synchronized (creations[Math.floorMod(Objects.hash(topic, name), creations.length)]) {
        return createStored(stream, found, config, request.path("action").asText(""));
      }
    }
    streams.require(client, new Permission(Right.SUBSCRIBE, topic));
    var unusedCheck = config.firstTimeMs();
    DurableTopic<Bytes> log = streams.durable(topic);
    if (found.isBucket()) {
      BucketRows rows = gateway.jetStream.buckets.rowsFor(found, config);
      return gateway.call(
          () ->
              gateway.jetStream.consumers.addWatcher(client, stream, log, config, rows).describe());
    }
    Sequences sequences = streams.sequencesOf(found);
    // It is counted first, because a push consumer delivers as soon as it exists.
    long after = config.firstOffset(sequences.last(), found.purged()) - 1;
    long pending = matching(found, config, sequences, after, sequences.countAfter(after), 1);
    ObjectNode info =
        gateway.call(
            () ->
                gateway
                    .jetStream
                    .consumers
                    .addOrdered(client, stream, log, config, sequences, null)
                    .describe());
    return info.put("num_pending", Math.min(pending, info.path("num_pending").asLong()));
  }

  private void requireOwner(Client client, String topic, String name) {
    streams.require(client, Permission.consume(topic, name), new Permission(Right.MANAGE, topic));
  }

  private ObjectNode createStored(
      String name, StreamConfig stream, ConsumerConfig config, String action) {
    String topic = stream.topic;
    Inspection.Reports status = streams.inspect(topic);
    Definition existing = findIfAny(topic, config.subscription());
    if (existing == null && SubscriptionState.of(status).size() >= stream.limit("max_consumers")) {
      throw new ApiError(400, 10_026, "maximum consumers limit reached");
    }
    if (existing == null && action.equals("update")) {
      throw new ApiError(400, 10_149, "consumer does not exist");
    }
    boolean keepsFilter =
        existing != null && config.hasFiltersOf(ConsumerConfig.of(topic, existing));
    if (existing != null && !keepsFilter && existing.options().text().isEmpty()) {
      throw ApiError.unsupported(
          "a change of the filter of a subscription that no gateway has configured");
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
      if (!current.deliverSubject().equals(config.deliverSubject())
          && isBound(topic, current, status)) {
        throw new ApiError(400, 10_013, "consumer name already in use");
      }
    }
    if (stream.trimming().isWorkQueue()) {
      config.checkForWorkQueue(
          keepsFilter ? List.of() : othersThan(config, topic, status), gateway.names);
    }
    List<String> subjects =
        existing != null && keepsFilter && !stream.trimming().isWorkQueue()
            ? existing.subjects()
            : config.subjectsIn(stream, gateway.names);
    // The position in a work queue is valid only for its filter, and handled messages are gone.
    SubscriptionChange.Kind kind =
        existing == null || subjects.equals(existing.subjects())
            ? SubscriptionChange.Kind.OPEN
            : stream.trimming().isWorkQueue()
                ? SubscriptionChange.Kind.RECREATE
                : SubscriptionChange.Kind.REFILTER;
    // An ephemeral consumer only looks at the stream, as an ordered one does.
    OriginFilter origins =
        config.isDurable() || config.origins().isStated() ? config.origins() : OriginFilter.ALL;
    checkOrigins(origins, existing, status);
    // A group of keepers takes a second to remove the messages that no consumer wants.
    boolean isEmpty =
        stream.trimming().policy() == Trimming.Policy.INTEREST
            && SubscriptionState.of(status).isEmpty();
    long offset =
        Math.min(
            config.firstOffset(
                status.lastOffset(), isEmpty ? status.lastOffset() : stream.purged()),
            status.lastOffset() + 1);
    StartPoint start =
        offset > 0 && existing == null
            ? StartPoint.atOffset(offset)
            : StartPoint.atTime(config.firstTimeMs());
    Definition opened =
        Gateway.await(
            module.change(
                topic,
                new SubscriptionChange.Request(
                    kind, config.subscription(), subjects, start, config.toString(), origins)));
    // A gateway could not tell this start from one that a reset has replaced.
    if (existing == null && config.startsAfter(offset) && opened.generation().changes() > 1) {
      delete(Consumers.Key.durable(topic, config.subscription()));
      throw ApiError.unsupported(
          "an opt_start_seq beyond the end, for a name that has been used before");
    }
    if (!opened.subjects().equals(subjects)) {
      throw ApiError.unavailable("another client has just changed the filter of the consumer");
    }
    if (kind != SubscriptionChange.Kind.OPEN) {
      gateway.jetStream.consumers.commit(
          Consumers.Key.durable(topic, config.subscription())::equals);
    }
    if (existing == null
        ? config.isPush() && config.isDurable()
        : !existing.options().equals(opened.options())) {
      gateway.links.announce(topic, config.subscription());
    }
    return describe(name, durableOf(stream, opened, streams.inspect(topic)), 1);
  }

  private List<ConsumerConfig> othersThan(
      ConsumerConfig config, String topic, Inspection.Reports status) {
    return SubscriptionState.of(status).keySet().stream()
        .filter(name -> !name.equals(config.subscription()))
        .flatMap(name -> Stream.ofNullable(configOf(Consumers.Key.durable(topic, name))))
        .toList();
  }

  /** Returns whether a push consumer has a subscriber, which would miss a change of its subject. */
  private boolean isBound(String topic, ConsumerConfig config, Inspection.Reports status) {
    SubscriptionState state = SubscriptionState.of(status).get(config.subscription());
    int members = state == null ? 0 : state.members();
    return gateway.call(
        () ->
            gateway.subscribers.matching(config.deliverSubject()).stream()
                    .anyMatch(one -> !one.isLeaving)
                // A member elsewhere may only be about to leave, so its client must be able to
                // move.
                || (!config.deliverGroup().isEmpty()
                    && members
                        > (gateway.jetStream.consumers.running(
                                    Consumers.Key.durable(topic, config.subscription()))
                                == null
                            ? 0
                            : 1)));
  }

  /** The keepers' client checks the same, but its failure would look like an outage. */
  private static void checkOrigins(
      OriginFilter given, @Nullable Definition existing, Inspection.Reports status) {
    if (existing == null && !given.isStated() && status.manifest().site().isReplicated()) {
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
        500,
        10_012,
        "the " + field + " of a consumer cannot change; delete it, or use another name");
  }

  ObjectNode info(Client client, String stream, String name) {
    return info(client, stream, name, 1);
  }

  private ObjectNode info(Client client, String stream, String name, int shares) {
    streams.requireReader(client, streams.known(stream).topic);
    Optional<JetStreamConsumer> running =
        gateway.call(
            () -> Optional.ofNullable(gateway.jetStream.consumers.find(client, stream, name)));
    if (running.orElse(null) instanceof OrderedConsumer ordered) {
      return describe(streams.known(stream), ordered, shares);
    }
    running.ifPresent(consumer -> gateway.jetStream.consumers.commit(consumer.key::equals));
    return describe(stream, load(client, stream, name), shares);
  }

  ObjectNode delete(Client client, String stream, String name) {
    String topic = streams.known(stream).topic;
    var key = new Consumers.Key(topic, name, client.service());
    if (!gateway.call(() -> gateway.jetStream.consumers.onDeleted(key::equals))) {
      Consumers.Key found = load(client, stream, name).key();
      streams.require(
          client, Permission.destroy(topic, found.name()), new Permission(Right.MANAGE, topic));
      delete(found);
      gateway.links.announce(topic, found.name());
    }
    return Json.object().put("success", true);
  }

  private void delete(Consumers.Key key) {
    gateway.jetStream.consumers.delete(
        key::equals, () -> streams.durable(key.topic()).deleteSubscription(key.name()));
  }

  /** Deletes an inactive subscription, unless it has been changed or used since a report. */
  void expire(Consumers.Key key, SubscriptionState reported) {
    SubscriptionState state = statesOf(key.topic()).get(key.name());
    if (state != null
        && state.tag() == reported.tag()
        && state.idleMs() >= reported.idleMs()
        && state.members() == 0
        && gateway.call(() -> gateway.jetStream.consumers.running(key) == null)) {
      delete(key);
    }
  }

  ObjectNode names(Client client, String stream, JsonNode request) {
    return StreamApi.page(
        "consumers", namesOf(client, stream, request), request, TextNode::valueOf);
  }

  ObjectNode list(Client client, String stream, JsonNode request) {
    List<String> names = namesOf(client, stream, request);
    return StreamApi.page(
        "consumers", names, request, name -> info(client, stream, name, names.size()));
  }

  private List<String> namesOf(Client client, String stream, JsonNode request) {
    String topic = streams.known(stream).topic;
    streams.requireReader(client, topic);
    ApiFields.CONSUMER_LIST.check(request);
    List<String> ordered = gateway.call(() -> gateway.jetStream.consumers.orderedOf(client, topic));
    return Stream.concat(
            statesOf(topic).keySet().stream().map(ConsumerConfig::nameOf), ordered.stream())
        .filter(name -> NAME.matcher(name).matches())
        .distinct()
        .sorted()
        .toList();
  }

  /** Returns the subscription of a consumer, for a client that may see the status of its stream. */
  Durable load(Client client, String name, String consumer) {
    StreamConfig stream = streams.known(name);
    streams.requireReader(client, stream.topic);
    if (!NAME.matcher(consumer).matches()) {
      throw ApiError.noConsumer();
    }
    return load(stream, List.of(consumer, Definition.EPHEMERAL_PREFIX + consumer));
  }

  /** Returns a subscription, or throws {@link ApiError} or a failure of the bus. */
  Durable load(Consumers.Key key) {
    StreamConfig stream = gateway.topics.known(key.topic());
    if (stream == null) {
      throw ApiError.noStream();
    }
    return load(stream, List.of(key.name()));
  }

  private Durable load(StreamConfig stream, List<String> names) {
    Inspection.Reports status = streams.inspect(stream.topic);
    Set<String> reported = SubscriptionState.of(status).keySet();
    // Keepers refuse to look up a name that the gateway could not consume, even an unused one.
    return names.stream()
        .filter(name -> name.length() <= MAX_NAME_CHARS)
        .filter(
            name ->
                reported.contains(name)
                    || (status.reports().size() < status.manifest().keepers().size()
                        && gateway.access.allowsItself(Permission.consume(stream.topic, name))))
        .flatMap(name -> Stream.ofNullable(findIfAny(stream.topic, name)))
        .findFirst()
        .map(found -> durableOf(stream, found, status))
        .orElseThrow(ApiError::noConsumer);
  }

  /**
   * Returns the configuration of a subscription, or null if it has none that this gateway can run.
   */
  @Nullable ConsumerConfig configOf(Consumers.Key key) {
    Definition found = findIfAny(key.topic(), key.name());
    try {
      return found == null ? null : ConsumerConfig.of(key.topic(), found);
    } catch (ApiError e) {
      return null;
    }
  }

  Map<String, SubscriptionState> statesOf(String topic) {
    return SubscriptionState.of(streams.inspect(topic));
  }

  private Durable durableOf(StreamConfig stream, Definition definition, Inspection.Reports status) {
    SubscriptionState state = SubscriptionState.of(status).get(definition.name());
    Sequences sequences = Sequences.of(status, stream.purged());
    return new Durable(
        stream,
        streams.durable(stream.topic),
        definition,
        ConsumerConfig.of(stream.topic, definition),
        sequences,
        state == null
            ? 0
            : Math.min(
                state.lag(),
                stream.purged() == 0 && stream.trimming().maxEvents() == 0
                    ? Long.MAX_VALUE
                    : sequences.countAfter(0)),
        Math.max(stream.purged(), state == null ? 0 : state.floor()));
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

  /** Returns what this gateway's consumer of a subscription knows. It does not block. */
  SubscriptionMember.Outlook outlookOf(Consumers.Key key) {
    return module.outlookOf(key.topic(), key.name());
  }

  /** Pauses or resumes the subscription's consumer here. It does not block. */
  void pause(Consumers.Key key, boolean isPaused) {
    module.pause(key.topic(), key.name(), isPaused);
  }

  /**
   * Lowers an upper bound for the messages of a consumer after a sequence. Keepers count those of
   * all subjects, so it reads them, unless they are too many.
   *
   * @param shares the number of consumers that share the limits of one request
   */
  private long matching(
      StreamConfig stream,
      ConsumerConfig config,
      Sequences sequences,
      long after,
      long bound,
      int shares) {
    if (bound == 0
        || !config.isSelectiveIn(stream)
        || sequences.countAfter(after) > MAX_COUNTED / shares
        || sequences.report().getHeld() > sequences.countAfter(0)) {
      return bound;
    }
    long first = Math.clamp(after + 1, sequences.first(), sequences.last() + 1);
    return Math.min(
        bound,
        StoredMessages.count(
            streams.durable(stream.topic),
            first,
            sequences.last(),
            config::accepts,
            MAX_COUNTED_BYTES / shares));
  }

  private ObjectNode describe(StreamConfig stream, OrderedConsumer consumer, int shares) {
    ObjectNode info = gateway.call(consumer::describe);
    long bound = info.path("num_pending").asLong();
    return !stream.isBucket() && consumer.config.isSelectiveIn(stream) && bound > 0
        ? info.put(
            "num_pending",
            matching(
                stream,
                consumer.config,
                streams.sequencesOf(stream),
                gateway.call(consumer::position),
                bound,
                shares))
        : info;
  }

  private ObjectNode describe(String stream, Durable found, int shares) {
    JetStreamConsumer.Progress local =
        gateway.call(() -> gateway.jetStream.consumers.progressOf(found));
    long lag =
        matching(found.stream, found.config, found.sequences, found.floor, found.lag, shares);
    return new JetStreamConsumer.Progress(
            local.delivered(),
            Math.max(found.floor, local.streamSequence()),
            lag == 0 ? local.delivered() : local.ackFloor(),
            local.unacknowledged(),
            local.redelivered(),
            local.waiting(),
            Math.max(0, lag - local.unacknowledged()))
        .describe(
            stream,
            found.config,
            Instant.ofEpochMilli(found.definition.generation().createdMs()),
            found.floor);
  }
}
