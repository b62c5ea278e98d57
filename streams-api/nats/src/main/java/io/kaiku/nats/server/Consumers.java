package io.kaiku.nats.server;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.Generation;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.nats.core.AckSubject;
import io.kaiku.nats.core.ClientMessage;
import io.kaiku.nats.core.Command;
import io.kaiku.nats.core.HeaderBlock;
import io.kaiku.nats.core.PullQueue;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.DurableTopic;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The JetStream consumers that run at this gateway, and the routing of pulls and acknowledgements.
 */
final class Consumers {
  /** Half of the consumers and replays that a peer can have are left for other uses. */
  private static final int MAX_CONSUMERS = 2_048;

  private static final int MAX_ORDERED_PER_CLIENT = 256;

  /** A replay that is behind holds a few MiB, so one is allowed for each 8 MiB of the heap. */
  private static final int MAX_READING_AHEAD =
      Math.clamp(Runtime.getRuntime().maxMemory() >> 23, 16, MAX_CONSUMERS);

  private static final long STALE_MS = 2_000;

  /** How long a pull waits after a temporary failure, because clients repeat it at once. */
  private static final long RETRY_MS = 1_000;

  /** The ended consumers whose numbers it remembers. */
  private static final int MAX_ENDED = 4_096;

  /** Those of them whose unsettled deliveries it remembers too, for late acknowledgements. */
  private static final int MAX_ENDED_OPEN = 64;

  /** The latest acknowledged publishes, which a pull with {@code no_wait} must not miss. */
  private static final int MAX_STORED = 256;

  /** How long after its publish such a pull waits for a message. */
  private static final long ARRIVAL_MS = 2_000;

  final Pushes pushes;
  final PushCopies copies;
  private final ConsumerSurvey survey;
  private final Gateway gateway;
  private final ConsumerApi api;
  private final Map<Key, JetStreamConsumer> running = new HashMap<>();

  private final SequencedMap<Key, Ended> ended = new LinkedHashMap<>();
  private final Deque<Map<?, ?>> lastOpen = new ArrayDeque<>();
  private final Deque<Stored> stored = new ArrayDeque<>();
  private boolean isStopping;

  private record Stored(String topic, String subject, long offset, long atMs) {}

  /**
   * The name of an ordered consumer, or of a subscription.
   *
   * @param service the only service that knows an ordered consumer; null for a subscription
   */
  record Key(String topic, String name, @Nullable String service) {
    static Key durable(String topic, String name) {
      return new Key(topic, name, null);
    }

    Permission permission() {
      return service == null
          ? Permission.consume(topic, name)
          : new Permission(Right.SUBSCRIBE, topic);
    }
  }

  /** What a later member at this gateway continues. See {@link SentMessages#open}. */
  private record Ended(
      Generation generation,
      JetStreamConsumer.Progress progress,
      Map<SentMessages.MessageId, Long> open) {}

  Consumers(Gateway gateway, ConsumerApi api) {
    this.pushes = new Pushes(gateway, this);
    this.copies = new PushCopies(gateway, this);
    this.survey = new ConsumerSurvey(gateway, api);
    this.gateway = gateway;
    this.api = api;
  }

  OrderedConsumer addWatcher(
      Client client,
      String stream,
      DurableTopic<Bytes> table,
      ConsumerConfig config,
      BucketRows rows) {
    var unused = onDeleted(new Key(table.name(), config.name(), client.service())::equals);
    try {
      return addOrdered(client, stream, table, config, Sequences.UNKNOWN, rows);
    } catch (RuntimeException e) {
      rows.close();
      throw e;
    }
  }

  OrderedConsumer addOrdered(
      Client client,
      String stream,
      DurableTopic<Bytes> topic,
      ConsumerConfig config,
      Sequences sequences,
      @Nullable BucketRows rows) {
    var key = new Key(topic.name(), config.name(), client.service());
    if (running.get(key) instanceof OrderedConsumer existing && existing.config.equals(config)) {
      return existing;
    }
    var unused = onDeleted(key::equals);
    if (running.values().stream()
            .filter(one -> one instanceof OrderedConsumer ordered && ordered.owner.equals(client))
            .count()
        >= MAX_ORDERED_PER_CLIENT) {
      throw new ApiError(
          400,
          10_026,
          "a connection can have at most " + MAX_ORDERED_PER_CLIENT + " ordered consumers");
    }
    requireRoom();
    if (limitReadAhead() >= MAX_READING_AHEAD) {
      throw ApiError.unavailable(
          MAX_READING_AHEAD
              + " ordered consumers are catching up, which is the most for this heap");
    }
    var consumer =
        new OrderedConsumer(gateway, key, stream, config, client, topic, sequences, rows);
    running.put(key, consumer);
    pushes.put(key, stream, config);
    return consumer;
  }

  /**
   * Limits the number of ordered consumers that read ahead, and returns how many remain. It first
   * ends those that have delivered nothing for the longest time. No event is lost, because their
   * clients create them again.
   */
  int limitReadAhead() {
    List<OrderedConsumer> reading =
        running.values().stream()
            .filter(OrderedConsumer.class::isInstance)
            .map(OrderedConsumer.class::cast)
            .filter(OrderedConsumer::readsAhead)
            .sorted(Comparator.comparingLong(OrderedConsumer::takenMs))
            .toList();
    int count = reading.size();
    for (OrderedConsumer consumer : reading) {
      boolean isStale = Gateway.nowMs() - consumer.takenMs() >= STALE_MS;
      if (count > MAX_READING_AHEAD || (count == MAX_READING_AHEAD && isStale)) {
        consumer.end(JetStreamConsumer.DELETED);
        count--;
      }
    }
    return count;
  }

  /** Makes room by ending an ordered consumer whose client has gone, or throws {@link ApiError}. */
  private void requireRoom() {
    if (isStopping) {
      throw ApiError.unavailable("the gateway is stopping");
    } else if (running.size() >= MAX_CONSUMERS) {
      running.values().stream()
          .filter(one -> one instanceof OrderedConsumer ordered && ordered.isAbandoned())
          .findAny()
          .orElseThrow(
              () ->
                  ApiError.unavailable("the gateway already runs " + MAX_CONSUMERS + " consumers"))
          .end(JetStreamConsumer.DELETED);
    }
  }

  /** Returns the names of the ordered consumers that a client can see. */
  List<String> orderedOf(Client client, String topic) {
    return running.keySet().stream()
        .filter(key -> key.topic.equals(topic) && client.service().equals(key.service))
        .map(Key::name)
        .toList();
  }

  @Nullable JetStreamConsumer running(Key key) {
    return running.get(key);
  }

  void tick() {
    limitReadAhead();
    pushes.tick();
    survey.tick();
  }

  void onSubscribed(Client client, String pattern) {
    if (!pushes.onSubscribed(pattern)) {
      survey.onUnclaimed(client, pattern);
    }
  }

  /**
   * Reads a subscription that a client of another gateway has changed. The response to the commit
   * gives the member its subjects.
   */
  CompletionStage<?> onChangedElsewhere(Key key) {
    survey.readSoon(key.topic);
    return running.get(key) instanceof SubscribedConsumer consumer
        ? consumer.refresh(false).thenComposeAsync(done -> consumer.commit(), gateway::execute)
        : CompletableFuture.completedFuture(true);
  }

  void onEnded(JetStreamConsumer consumer) {
    running.remove(consumer.key, consumer);
    if (!(consumer instanceof SubscribedConsumer subscribed)) {
      pushes.remove(consumer.key);
      return;
    }
    ended.putLast(
        consumer.key,
        new Ended(subscribed.generation, consumer.progress(), subscribed.deliveries.open));
    if (!subscribed.deliveries.open.isEmpty()) {
      lastOpen.add(subscribed.deliveries.open);
      if (lastOpen.size() > MAX_ENDED_OPEN) {
        lastOpen.remove().clear();
      }
    }
    if (ended.size() > MAX_ENDED) {
      ended.pollFirstEntry();
    }
    survey.expect(consumer.key.topic, consumer.config);
    gateway.execute(() -> pushes.bind(consumer.key));
  }

  /** Ends some consumers, and returns whether there were any. */
  boolean onDeleted(Predicate<Key> isDeleted) {
    pushes.removeIf(isDeleted);
    List<JetStreamConsumer> deleted =
        running.values().stream().filter(one -> isDeleted.test(one.key)).toList();
    deleted.forEach(consumer -> consumer.end(JetStreamConsumer.DELETED));
    return !deleted.isEmpty();
  }

  /**
   * Runs a deletion at the keepers, and ends the consumers that it concerns. Their members leave
   * first, because they would log it as a failure. It blocks.
   */
  void delete(Predicate<Key> isDeleted, Supplier<CompletionStage<?>> deletion) {
    Map<SubscribedConsumer, CompletableFuture<?>> leaving = new HashMap<>();
    gateway.run(
        () ->
            running.forEach(
                (key, consumer) -> {
                  if (isDeleted.test(key) && consumer instanceof SubscribedConsumer subscribed) {
                    leaving.put(subscribed, subscribed.leave().toCompletableFuture());
                  }
                }));
    try {
      awaitBriefly(leaving.values().toArray(CompletableFuture<?>[]::new));
      var unused = Gateway.await(deletion.get());
      gateway.run(() -> onDeleted(isDeleted));
    } finally {
      gateway.run(() -> leaving.keySet().forEach(one -> one.end(JetStreamConsumer.PULL_AGAIN)));
    }
  }

  /** Waits briefly until the acknowledgements of some consumers are stored. It blocks. */
  void commit(Predicate<Key> isConcerned) {
    CompletableFuture<?>[] commits =
        gateway.call(
            () ->
                running.values().stream()
                    .filter(consumer -> isConcerned.test(consumer.key))
                    .map(consumer -> consumer.commit().toCompletableFuture())
                    .toArray(CompletableFuture<?>[]::new));
    awaitBriefly(commits);
  }

  private static void awaitBriefly(CompletableFuture<?>... futures) {
    var unused =
        Gateway.await(
            CompletableFuture.allOf(futures)
                .handle((done, failure) -> true)
                .completeOnTimeout(false, RETRY_MS, TimeUnit.MILLISECONDS));
  }

  /** Applies a report of the keepers on a subscription, and returns its progress here. */
  JetStreamConsumer.Progress progressOf(ConsumerApi.Durable reported) {
    Key key = reported.key();
    if (running.get(key) instanceof SubscribedConsumer consumer) {
      consumer.onReport(reported);
      return consumer.progress();
    }
    pushes.put(key, reported.stream().name, reported.config());
    survey.expect(key.topic, reported.config());
    return earlierOf(reported);
  }

  private JetStreamConsumer.Progress earlierOf(ConsumerApi.Durable found) {
    Ended earlier = ended.get(found.key());
    return earlier == null || !earlier.generation.equals(found.definition().generation())
        ? JetStreamConsumer.Progress.NONE
        : new JetStreamConsumer.Progress(
            earlier.progress.delivered(),
            earlier.progress.streamSequence(),
            earlier.progress.ackFloor(),
            0,
            0,
            0,
            0);
  }

  /** Returns the consumer that a client means, if it runs here. */
  @Nullable JetStreamConsumer find(Client client, String stream, String name) {
    StreamConfig known = gateway.topics.called(stream);
    if (known == null) {
      return null;
    }
    JetStreamConsumer found = running.get(new Key(known.topic, name, client.service()));
    found = found != null ? found : running.get(Key.durable(known.topic, name));
    return found != null
        ? found
        : running.get(Key.durable(known.topic, Definition.EPHEMERAL_PREFIX + name));
  }

  void onPull(Client client, String stream, String name, Command.Publish request) {
    PullQueue.Limits limits;
    try {
      limits = limitsOf(request.payload());
    } catch (ApiError e) {
      sendStatus(client, request, "400 Bad Request - " + e.getMessage());
      return;
    }
    JetStreamConsumer known = find(client, stream, name);
    if (known != null) {
      pull(client, known.key, request, () -> known, limits);
      return;
    }
    client.track(
        Gateway.inBackground(() -> api.load(client, stream, name)),
        JetStream.REQUEST_WEIGHT,
        (found, failure) -> {
          if (failure == null) {
            pull(client, found.key(), request, () -> start(stream, found), limits);
          } else {
            onPullFailed(client, request, ApiError.of(failure));
          }
        });
  }

  private void pull(
      Client client,
      Key key,
      Command.Publish request,
      Supplier<JetStreamConsumer> consumer,
      PullQueue.Limits limits) {
    try {
      requireRight(client, key);
      JetStreamConsumer running = consumer.get();
      if (limits.noWait()) {
        expectStored(running);
      }
      running.pull(client, request.reply(), limits);
    } catch (ApiError | KaikuException e) {
      onPullFailed(client, request, ApiError.of(e));
    }
  }

  void onStored(String topic, String subject, long offset) {
    stored.addFirst(new Stored(topic, subject, offset, Gateway.nowMs()));
    if (stored.size() > MAX_STORED) {
      stored.removeLast();
    }
  }

  /**
   * Keepers can acknowledge a publish before a running consumer has received it. A consumer that
   * shares its subscription reads the lag instead, because the message may be another member's.
   */
  private void expectStored(JetStreamConsumer consumer) {
    long sinceMs = Math.max(consumer.createdMs, Gateway.nowMs() - ARRIVAL_MS);
    stored.stream()
        .takeWhile(one -> one.atMs > sinceMs)
        .filter(one -> one.topic.equals(consumer.key.topic) && consumer.config.accepts(one.subject))
        .findFirst()
        .filter(one -> consumer instanceof OrderedConsumer || api.outlookOf(consumer.key).ownsAll())
        .ifPresent(one -> consumer.expect(one.offset, one.atMs + ARRIVAL_MS));
  }

  private void requireRight(Client client, Key key) {
    String denial = gateway.access.denial(client.service(), key.permission());
    if (denial != null) {
      throw ApiError.denied(denial);
    }
  }

  /** Starts the member of a subscription, unless it runs. */
  CompletableFuture<?> startInBackground(Key key, String stream) {
    return Gateway.inBackground(
        () -> {
          ConsumerApi.Durable found = api.load(key);
          return gateway.call(() -> start(stream, found));
        });
  }

  private JetStreamConsumer start(String stream, ConsumerApi.Durable found) {
    JetStreamConsumer consumer = running.get(found.key());
    if (consumer == null) {
      requireRoom();
      var started = new SubscribedConsumer(gateway, api, found.key(), stream, found);
      Ended earlier = ended.get(found.key());
      if (earlier != null && earlier.generation.equals(started.generation)) {
        started.deliveries.open.putAll(earlier.open);
        started.deliveries.open.keySet().removeIf(id -> id.sequence() <= found.floor());
      }
      consumer = started;
      consumer.continueAfter(earlierOf(found));
      running.put(found.key(), consumer);
      pushes.put(found.key(), stream, found.config());
      consumer.wake();
    }
    return consumer;
  }

  private void onPullFailed(Client client, Command.Publish request, ApiError error) {
    if (error.isNotFound()) {
      client.replyNoResponders(request.reply());
    } else if (error.isTemporary()) {
      gateway.report(
          "pull.delayed", 1, () -> "a pull of " + client + " must wait: " + error.getMessage());
      client.track(
          new CompletableFuture<Boolean>().completeOnTimeout(true, RETRY_MS, TimeUnit.MILLISECONDS),
          JetStream.REQUEST_WEIGHT,
          (done, failure) -> sendStatus(client, request, JetStreamConsumer.PULL_AGAIN));
    } else {
      client.refuse(request.subject(), error.getMessage());
      sendStatus(client, request, "409 " + error.getMessage());
    }
  }

  private static void sendStatus(Client client, Command.Publish request, String status) {
    client.reply(ClientMessage.of(request.reply(), HeaderBlock.ofStatus(status)));
  }

  /** Parses the body of a pull, which older clients leave empty or make a number. */
  private PullQueue.Limits limitsOf(Bytes body) {
    String text = body.size() < 10 ? body.utf8().strip() : "";
    JsonNode given =
        text.matches("\\d+") ? Json.object().put("batch", Long.parseLong(text)) : Json.parse(body);
    ApiFields.PULL.check(given);
    if (Json.positive(given, "idle_heartbeat") > Json.positive(given, "expires") / 2) {
      throw ApiError.invalid("heartbeat value too large");
    }
    return new PullQueue.Limits(
        Math.max(1, Json.positive(given, "batch")),
        Json.positive(given, "max_bytes"),
        Json.millis(given, "expires"),
        ConsumerConfig.limitHeartbeat(Json.millis(given, "idle_heartbeat")),
        given.path("no_wait").asBoolean());
  }

  void onAcknowledgement(Client client, Command.Publish message) {
    AckSubject subject = AckSubject.parse(message.subject());
    if (subject == null) {
      client.refuse(message.subject(), "no message has had this reply subject");
      return;
    } else if (copies.forward(client, message)) {
      return;
    }
    JetStreamConsumer known = find(client, subject.stream(), subject.consumer());
    if (known != null) {
      acknowledge(client, message, subject, known.key, () -> known);
      return;
    }
    // The consumer has ended while the message was handled. A new one will receive it again.
    client.track(
        Gateway.inBackground(() -> api.load(client, subject.stream(), subject.consumer())),
        JetStream.REQUEST_WEIGHT,
        (found, failure) -> {
          if (failure != null) {
            client.replyNoResponders(message.reply());
          } else {
            acknowledge(
                client, message, subject, found.key(), () -> start(subject.stream(), found));
          }
        });
  }

  private void acknowledge(
      Client client,
      Command.Publish message,
      AckSubject subject,
      Key key,
      Supplier<JetStreamConsumer> source) {
    JetStreamConsumer consumer;
    try {
      requireRight(client, key);
      consumer = source.get();
    } catch (ApiError | KaikuException e) {
      client.refuse(message.subject(), Causes.describe(e));
      return;
    }
    String body = bodyOf(message.payload());
    boolean pulls = body.startsWith("+NXT");
    CompletionStage<?> stored = null;
    if (!consumer.config.isAcknowledged() && !pulls) {
      client.replyNoResponders(message.reply());
    } else if (consumer.settle(subject, pulls ? "+ACK" : body)) {
      stored = pulls || message.reply().isEmpty() ? null : consumer.commit();
    } else if (!pulls) {
      // The message may be delivered again, so its acknowledgement must not be confirmed.
      gateway.counters.count("acknowledgement.late");
      client.replyNoResponders(message.reply());
    }
    if (stored != null) {
      client.track(
          stored,
          Client.weightOf(message),
          (done, failure) -> {
            if (failure == null) {
              client.reply(ClientMessage.of(message.reply(), Bytes.EMPTY));
            } else {
              client.replyNoResponders(message.reply());
            }
          });
    } else if (pulls && !message.reply().isEmpty()) {
      Bytes next = Bytes.utf8(body.substring("+NXT".length()));
      onPull(
          client,
          subject.stream(),
          subject.consumer(),
          new Command.Publish(message.subject(), message.reply(), Bytes.EMPTY, next));
    }
  }

  static String bodyOf(Bytes acknowledgement) {
    return acknowledgement.slice(0, Math.min(acknowledgement.size(), 1_024)).utf8().strip();
  }

  void onFlowControl(Client client, String stream, String name, String subject) {
    JetStreamConsumer consumer = find(client, stream, name);
    if (consumer != null) {
      consumer.onFlowControl(subject);
    }
  }

  /** Returns whether consumers may deliver, which they do not while the gateway stops. */
  boolean mayDeliver() {
    return !isStopping;
  }

  void stopDelivering() {
    isStopping = true;
  }

  boolean awaitAcknowledgements() {
    return running.values().stream().anyMatch(consumer -> consumer.progress().unacknowledged() > 0);
  }

  /** Ends all consumers. The future completes when they have left their subscriptions. */
  CompletableFuture<Void> endAll() {
    List<JetStreamConsumer> all = List.copyOf(running.values());
    all.forEach(consumer -> consumer.end("409 Server Shutdown"));
    return CompletableFuture.allOf(
        all.stream().map(consumer -> consumer.stopped).toArray(CompletableFuture<?>[]::new));
  }
}
