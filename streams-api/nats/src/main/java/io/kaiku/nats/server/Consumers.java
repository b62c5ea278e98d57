package io.kaiku.nats.server;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.durable.core.rpc.Generation;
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
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Starts the JetStream consumers of this gateway, and routes pulls and acknowledgements to them.
 */
final class Consumers implements JetStreamConsumer.Host {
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
  final RunningConsumers running;
  final StoredSubscriptions subscriptions;
  final ConsumerDeletions deletions;
  private final PushCopies copies;
  private final ConsumerSurvey survey;
  private final Context context;
  private final Subscribers subscribers;
  private final Topics topics;

  private final SequencedMap<ConsumerKey, Ended> ended = new LinkedHashMap<>();
  private final Deque<Map<?, ?>> lastOpen = new ArrayDeque<>();
  private final Deque<Stored> stored = new ArrayDeque<>();

  private record Stored(String topic, String subject, long offset, long atMs) {}

  /** What a later member at this gateway continues. See {@link SentMessages#open}. */
  private record Ended(
      Generation generation,
      JetStreamConsumer.Progress progress,
      Map<SentMessages.MessageId, Long> open) {}

  Consumers(
      Context context,
      ClientLimits clients,
      Subscribers subscribers,
      StreamApi streams,
      PushCopies copies) {
    this.context = context;
    this.subscribers = subscribers;
    this.topics = streams.topics();
    this.running = streams.running();
    this.copies = copies;
    this.subscriptions = new StoredSubscriptions(context, topics, streams);
    this.pushes = new Pushes(context, subscribers, running, copies, this::startInBackground);
    this.deletions = new ConsumerDeletions(context, running, subscriptions, pushes);
    this.survey = new ConsumerSurvey(context, clients, subscriptions, pushes, deletions);
  }

  OrderedConsumer addWatcher(
      Client client,
      String stream,
      DurableTopic<Bytes> table,
      ConsumerConfig config,
      BucketRows rows) {
    var unused =
        deletions.onDeleted(new ConsumerKey(table.name(), config.name(), client.service())::equals);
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
    var key = new ConsumerKey(topic.name(), config.name(), client.service());
    if (running.all.get(key) instanceof OrderedConsumer existing
        && existing.config.equals(config)) {
      return existing;
    }
    var unused = deletions.onDeleted(key::equals);
    running.requireRoomForOrdered(client);
    var consumer =
        new OrderedConsumer(
            context, topics, this, key, stream, config, client, topic, sequences, rows);
    running.all.put(key, consumer);
    pushes.put(key, stream, config);
    return consumer;
  }

  void tick() {
    running.limitReadAhead();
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
  CompletionStage<?> onChangedElsewhere(ConsumerKey key) {
    survey.readSoon(key.topic());
    return running.all.get(key) instanceof SubscribedConsumer consumer
        ? consumer.refresh(false).thenComposeAsync(done -> consumer.commit(), context::execute)
        : CompletableFuture.completedFuture(true);
  }

  @Override
  public boolean mayDeliver(JetStreamConsumer consumer) {
    return running.mayDeliver() && !(consumer.config.isPush() && copies.isBusy(consumer.key));
  }

  @Override
  public void onPushed(ConsumerKey key, ClientMessage message) {
    copies.onDelivered(key, message);
  }

  @Override
  public void onUnbound(ConsumerKey key) {
    context.execute(() -> pushes.bind(key));
  }

  @Override
  public void onReconfigured(JetStreamConsumer consumer) {
    pushes.put(consumer.key, consumer.stream, consumer.config);
  }

  @Override
  public void onEnded(JetStreamConsumer consumer) {
    running.all.remove(consumer.key, consumer);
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
    survey.expect(consumer.key.topic(), consumer.config);
    onUnbound(consumer.key);
  }

  /** Applies a report of the keepers on a subscription, and returns its progress here. */
  JetStreamConsumer.Progress progressOf(StoredConsumer reported) {
    ConsumerKey key = reported.key();
    if (running.all.get(key) instanceof SubscribedConsumer consumer) {
      consumer.onReport(reported);
      return consumer.progress();
    }
    pushes.put(key, reported.stream().name, reported.config());
    survey.expect(key.topic(), reported.config());
    return earlierOf(reported);
  }

  private JetStreamConsumer.Progress earlierOf(StoredConsumer found) {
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

  void onPull(Client client, String stream, String name, Command.Publish request) {
    PullQueue.Limits limits;
    try {
      limits = limitsOf(request.payload());
    } catch (ApiError e) {
      sendStatus(client, request, "400 Bad Request - " + e.getMessage());
      return;
    }
    locate(
        client,
        stream,
        name,
        (key, source) -> pull(client, key, request, source, limits),
        failure -> onPullFailed(client, request, ApiError.of(failure)));
  }

  /** Passes on the key of a consumer, and a supplier that starts it unless it runs here. */
  private void locate(
      Client client,
      String stream,
      String name,
      BiConsumer<ConsumerKey, Supplier<JetStreamConsumer>> onFound,
      Consumer<Throwable> onFailure) {
    JetStreamConsumer known = running.find(client, stream, name);
    if (known != null) {
      onFound.accept(known.key, () -> known);
      return;
    }
    client.track(
        Context.inBackground(() -> subscriptions.load(client, stream, name)),
        Client.REQUEST_WEIGHT,
        (found, failure) -> {
          if (failure == null) {
            onFound.accept(found.key(), () -> start(stream, found));
          } else {
            onFailure.accept(failure);
          }
        });
  }

  private void pull(
      Client client,
      ConsumerKey key,
      Command.Publish request,
      Supplier<JetStreamConsumer> source,
      PullQueue.Limits limits) {
    try {
      client.require(key.permission());
      JetStreamConsumer consumer = source.get();
      if (limits.noWait()) {
        expectStored(consumer);
      }
      String refusal =
          consumer.pull(client, request.reply(), subscribers.of(client, request.reply()), limits);
      if (refusal != null) {
        sendStatus(client, request, refusal);
      }
    } catch (ApiError | KaikuException e) {
      onPullFailed(client, request, ApiError.of(e));
    }
  }

  void onStored(String topic, String subject, long offset) {
    stored.addFirst(new Stored(topic, subject, offset, Context.nowMs()));
    if (stored.size() > MAX_STORED) {
      stored.removeLast();
    }
  }

  /**
   * Keepers can acknowledge a publish before a running consumer has received it. A consumer that
   * shares its subscription reads the lag instead, because the message may be another member's.
   */
  private void expectStored(JetStreamConsumer consumer) {
    long sinceMs = Math.max(consumer.createdMs, Context.nowMs() - ARRIVAL_MS);
    stored.stream()
        .takeWhile(one -> one.atMs > sinceMs)
        .filter(
            one -> one.topic.equals(consumer.key.topic()) && consumer.config.accepts(one.subject))
        .findFirst()
        .filter(
            one ->
                consumer instanceof OrderedConsumer
                    || context.durable.outlookOf(one.topic, consumer.key.name()).ownsAll())
        .ifPresent(one -> consumer.expect(one.offset, one.atMs + ARRIVAL_MS));
  }

  /** Starts the member of a subscription, unless it runs. */
  private CompletableFuture<?> startInBackground(ConsumerKey key, String stream) {
    return Context.inBackground(
        () -> {
          StoredConsumer found = subscriptions.load(key);
          return context.call(() -> start(stream, found));
        });
  }

  private JetStreamConsumer start(String stream, StoredConsumer found) {
    JetStreamConsumer consumer = running.all.get(found.key());
    if (consumer == null) {
      running.requireRoom();
      var started = new SubscribedConsumer(context, subscriptions, this, stream, found);
      Ended earlier = ended.get(found.key());
      if (earlier != null && earlier.generation.equals(started.generation)) {
        started.deliveries.open.putAll(earlier.open);
        started.deliveries.open.keySet().removeIf(id -> id.sequence() <= found.floor());
      }
      consumer = started;
      consumer.continueAfter(earlierOf(found));
      running.all.put(found.key(), consumer);
      pushes.put(found.key(), stream, found.config());
      consumer.wake();
    }
    return consumer;
  }

  private void onPullFailed(Client client, Command.Publish request, ApiError error) {
    if (error.isNotFound()) {
      subscribers.replyNoResponders(client, request.reply());
    } else if (error.isTemporary()) {
      context.report(
          "pull.delayed", 1, () -> "a pull of " + client + " must wait: " + error.getMessage());
      client.track(
          new CompletableFuture<Boolean>().completeOnTimeout(true, RETRY_MS, TimeUnit.MILLISECONDS),
          Client.REQUEST_WEIGHT,
          (done, failure) -> sendStatus(client, request, JetStreamConsumer.PULL_AGAIN));
    } else {
      client.refuse(request.subject(), error.getMessage());
      sendStatus(client, request, "409 " + error.getMessage());
    }
  }

  private void sendStatus(Client client, Command.Publish request, String status) {
    subscribers.reply(client, ClientMessage.of(request.reply(), HeaderBlock.ofStatus(status)));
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
    // If the consumer has ended while the message was handled, a new one will receive it again.
    locate(
        client,
        subject.stream(),
        subject.consumer(),
        (key, source) -> acknowledge(client, message, subject, key, source),
        failure -> subscribers.replyNoResponders(client, message.reply()));
  }

  private void acknowledge(
      Client client,
      Command.Publish message,
      AckSubject subject,
      ConsumerKey key,
      Supplier<JetStreamConsumer> source) {
    JetStreamConsumer consumer;
    try {
      client.require(key.permission());
      consumer = source.get();
    } catch (ApiError | KaikuException e) {
      client.refuse(message.subject(), Causes.describe(e));
      return;
    }
    String body = JetStreamConsumer.bodyOf(message.payload());
    boolean pulls = body.startsWith("+NXT");
    CompletionStage<?> stored = null;
    if (!consumer.config.isAcknowledged() && !pulls) {
      subscribers.replyNoResponders(client, message.reply());
    } else if (consumer.settle(subject, pulls ? "+ACK" : body)) {
      stored = pulls || message.reply().isEmpty() ? null : consumer.commit();
    } else if (!pulls) {
      // The message may be delivered again, so its acknowledgement must not be confirmed.
      context.counters.count("acknowledgement.late");
      subscribers.replyNoResponders(client, message.reply());
    }
    if (stored != null) {
      client.track(
          stored,
          Client.weightOf(message),
          (done, failure) -> {
            if (failure == null) {
              subscribers.reply(client, ClientMessage.of(message.reply(), Bytes.EMPTY));
            } else {
              subscribers.replyNoResponders(client, message.reply());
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

  void onFlowControl(Client client, String stream, String name, String subject) {
    JetStreamConsumer consumer = running.find(client, stream, name);
    if (consumer != null) {
      consumer.onFlowControl(subject);
    }
  }
}
