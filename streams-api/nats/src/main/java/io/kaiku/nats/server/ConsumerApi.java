package io.kaiku.nats.server;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.node.TextNode;
import io.kaiku.durable.core.client.SubscriptionChange;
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
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Serves JetStream's requests about consumers. One that is durable or has acknowledgements is a
 * named subscription, and any other is a replay that only this gateway knows. Its methods block.
 */
final class ConsumerApi {
  /** The most that it reads to count the pending messages of a consumer with a filter. */
  private static final long MAX_COUNTED = 100_000;

  private static final long MAX_COUNTED_BYTES = 32 << 20;

  private final Context context;
  private final Subscribers subscribers;
  private final Links links;
  private final BucketApi buckets;
  private final Consumers consumers;
  private final StreamApi streams;
  private final RunningConsumers running;
  private final StoredSubscriptions subscriptions;

  /** The workers of a group declare their consumer at once, and all but the first must find it. */
  private final Object[] creations = Stream.generate(Object::new).limit(64).toArray();

  ConsumerApi(
      Context context,
      Subscribers subscribers,
      Links links,
      BucketApi buckets,
      Consumers consumers) {
    this.context = context;
    this.subscribers = subscribers;
    this.links = links;
    this.buckets = buckets;
    this.consumers = consumers;
    this.streams = buckets.streams();
    this.running = consumers.running;
    this.subscriptions = consumers.subscriptions;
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
    if (!StoredSubscriptions.NAME.matcher(name).matches()) {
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
      if (config.subscription().length() > StoredSubscriptions.MAX_NAME_CHARS) {
        throw ApiError.invalid(
            "the name of a consumer that is not durable has up to "
                + (StoredSubscriptions.MAX_NAME_CHARS - Definition.EPHEMERAL_PREFIX.length())
                + " characters");
      }
      requireOwner(client, topic, config.subscription());
      synchronized (creations[Math.floorMod(Objects.hash(topic, name), creations.length)]) {
        return createStored(stream, found, config, request.path("action").asText(""));
      }
    }
    client.require(new Permission(Right.SUBSCRIBE, topic));
    var unusedCheck = config.firstTimeMs();
    DurableTopic<Bytes> log = streams.durable(topic);
    if (found.isBucket()) {
      BucketRows rows = buckets.rowsFor(found, config);
      return context.call(() -> consumers.addWatcher(client, stream, log, config, rows).describe());
    }
    Sequences sequences = streams.sequencesOf(found);
    // It is counted first, because a push consumer delivers as soon as it exists.
    long after = config.firstOffset(sequences.last(), found.purged()) - 1;
    long pending = matching(found, config, sequences, after, sequences.countAfter(after), 1);
    ObjectNode info =
        context.call(
            () -> consumers.addOrdered(client, stream, log, config, sequences, null).describe());
    return info.put("num_pending", Math.min(pending, info.path("num_pending").asLong()));
  }

  private void requireOwner(Client client, String topic, String name) {
    client.require(Permission.consume(topic, name), new Permission(Right.MANAGE, topic));
  }

  private ObjectNode createStored(
      String name, StreamConfig stream, ConsumerConfig config, String action) {
    String topic = stream.topic;
    Inspection.Reports status = streams.inspect(topic);
    Definition existing = subscriptions.findIfAny(topic, config.subscription());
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
          keepsFilter ? List.of() : othersThan(config, topic, status), context.names);
    }
    List<String> subjects =
        existing != null && keepsFilter && !stream.trimming().isWorkQueue()
            ? existing.subjects()
            : config.subjectsIn(stream, context.names);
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
        Context.await(
            context.durable.change(
                topic,
                new SubscriptionChange.Request(
                    kind, config.subscription(), subjects, start, config.toString(), origins)));
    // A gateway could not tell this start from one that a reset has replaced.
    if (existing == null && config.startsAfter(offset) && opened.generation().changes() > 1) {
      consumers.deletions.delete(ConsumerKey.durable(topic, config.subscription()));
      throw ApiError.unsupported(
          "an opt_start_seq beyond the end, for a name that has been used before");
    }
    if (!opened.subjects().equals(subjects)) {
      throw ApiError.unavailable("another client has just changed the filter of the consumer");
    }
    if (kind != SubscriptionChange.Kind.OPEN) {
      running.commit(ConsumerKey.durable(topic, config.subscription())::equals);
    }
    if (existing == null
        ? config.isPush() && config.isDurable()
        : !existing.options().equals(opened.options())) {
      links.announce(topic, config.subscription());
    }
    return describe(name, subscriptions.durableOf(stream, opened, streams.inspect(topic)), 1);
  }

  private List<ConsumerConfig> othersThan(
      ConsumerConfig config, String topic, Inspection.Reports status) {
    return SubscriptionState.of(status).keySet().stream()
        .filter(name -> !name.equals(config.subscription()))
        .flatMap(
            name -> Stream.ofNullable(subscriptions.configOf(ConsumerKey.durable(topic, name))))
        .toList();
  }

  /** Returns whether a push consumer has a subscriber, which would miss a change of its subject. */
  private boolean isBound(String topic, ConsumerConfig config, Inspection.Reports status) {
    SubscriptionState state = SubscriptionState.of(status).get(config.subscription());
    int members = state == null ? 0 : state.members();
    var key = ConsumerKey.durable(topic, config.subscription());
    return context.call(
        () ->
            subscribers.matching(config.deliverSubject()).stream().anyMatch(one -> !one.isLeaving)
                // A member elsewhere may only be about to leave, so its client must be able to
                // move.
                || (!config.deliverGroup().isEmpty()
                    && members > (running.all.containsKey(key) ? 1 : 0)));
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
    Optional<JetStreamConsumer> here =
        context.call(() -> Optional.ofNullable(running.find(client, stream, name)));
    if (here.orElse(null) instanceof OrderedConsumer ordered) {
      return describe(streams.known(stream), ordered, shares);
    }
    here.ifPresent(consumer -> running.commit(consumer.key::equals));
    return describe(stream, subscriptions.load(client, stream, name), shares);
  }

  ObjectNode delete(Client client, String stream, String name) {
    String topic = streams.known(stream).topic;
    var key = new ConsumerKey(topic, name, client.service());
    if (!context.call(() -> consumers.deletions.onDeleted(key::equals))) {
      ConsumerKey found = subscriptions.load(client, stream, name).key();
      client.require(Permission.destroy(topic, found.name()), new Permission(Right.MANAGE, topic));
      consumers.deletions.delete(found);
      links.announce(topic, found.name());
    }
    return Json.object().put("success", true);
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
    List<String> ordered = context.call(() -> running.orderedOf(client, topic));
    return Stream.concat(
            subscriptions.statesOf(topic).keySet().stream().map(ConsumerConfig::nameOf),
            ordered.stream())
        .filter(name -> StoredSubscriptions.NAME.matcher(name).matches())
        .distinct()
        .sorted()
        .toList();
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
        MessageSearch.count(
            streams.durable(stream.topic),
            first,
            sequences.last(),
            config::accepts,
            MAX_COUNTED_BYTES / shares));
  }

  private ObjectNode describe(StreamConfig stream, OrderedConsumer consumer, int shares) {
    ObjectNode info = context.call(consumer::describe);
    long bound = info.path("num_pending").asLong();
    return !stream.isBucket() && consumer.config.isSelectiveIn(stream) && bound > 0
        ? info.put(
            "num_pending",
            matching(
                stream,
                consumer.config,
                streams.sequencesOf(stream),
                context.call(consumer::position),
                bound,
                shares))
        : info;
  }

  private ObjectNode describe(String stream, StoredConsumer found, int shares) {
    JetStreamConsumer.Progress local = context.call(() -> consumers.progressOf(found));
    long lag =
        matching(
            found.stream(), found.config(), found.sequences(), found.floor(), found.lag(), shares);
    return new JetStreamConsumer.Progress(
            local.delivered(),
            Math.max(found.floor(), local.streamSequence()),
            lag == 0 ? local.delivered() : local.ackFloor(),
            local.unacknowledged(),
            local.redelivered(),
            local.waiting(),
            Math.max(0, lag - local.unacknowledged()))
        .describe(
            stream,
            found.config(),
            Instant.ofEpochMilli(found.definition().generation().createdMs()),
            found.floor());
  }
}
