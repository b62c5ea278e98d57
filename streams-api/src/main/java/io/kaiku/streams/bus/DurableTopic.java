package io.kaiku.streams.bus;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.actor.DurableSettings;
import io.kaiku.durable.actor.TopicBackend;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.actor.BatchPublisher;
import io.kaiku.gossipsub.core.TopicConfig;
import io.kaiku.gossipsub.core.ValidationScheduler;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.node.metrics.Counters;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.NumberedEvent;
import io.kaiku.streams.internal.flow.IsolatedFuture;
import io.kaiku.streams.internal.observe.RunningOperation;
import io.kaiku.streams.topic.PublishGate;
import io.kaiku.streams.topic.TopicMessage;
import io.kaiku.streams.topic.Validator;
import io.kaiku.streams.topic.Verdict;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.pekko.Done;
import org.apache.pekko.NotUsed;
import org.apache.pekko.japi.Pair;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Sink;
import org.jspecify.annotations.Nullable;

/**
 * A topic whose events are stored by its keepers, obtained from {@link EventTopic#durable}.
 *
 * <pre>{@code
 * DurableTopic<Order> orders = bus.topic("orders", Codec.json(Order.class)).durable();
 * orders.consumer("billing").start(message -> charge(message.value()));
 * orders.publish(order, Meta.key(order.id())).toCompletableFuture().join();
 * }</pre>
 *
 * <p>An acknowledged event reaches every named subscription at least once, also one whose consumers
 * were down, unless a stated limit of the topic has deleted it. Live subscribers of the topic
 * receive each event once it is stored, in the order of its publisher.
 *
 * <p>One keeper leads, and gives each event an {@linkplain Message#offset offset}. If an event was
 * acknowledged before another with the same key was published, it is handled first, whichever
 * processes have published them. Events are {@linkplain Meta#eventId(String) deduplicated by ID}.
 * Publishing needs a majority of the keepers.
 *
 * <p>The settings below {@code kaiku.durable.topics.NAME.kafka} put a topic on Kafka instead. Its
 * brokers then take the place of the keepers, and its events are ordered within each partition.
 *
 * <p>This class is thread-safe, and only {@link #publish} blocks.
 *
 * @param <T> the event type
 * @see EventBusBuilder#keepOrdered
 * @see TopicCatalogue
 */
public final class DurableTopic<T> extends EventLog<T> {
  private final EventTopic<T> live;
  private volatile TopicBackend.@Nullable Publisher publisher;

  DurableTopic(EventTopic<T> live, Codec<T> codec, Peer peer, Counters counters) {
    super(live.name(), codec, peer, counters);
    this.live = live;
    try {
      DurableSettings.checkName(name());
    } catch (IllegalArgumentException e) {
      throw Causes.attach(
          new KaikuException.TopicRefused(
              name(), String.valueOf(e.getMessage()), "use another name"),
          e);
    }
    if (live.hasUplink()) {
      throw new KaikuException.TopicRefused(
          name(),
          "this peer has an uplink, so it cannot reach the keepers itself",
          "publish without durable(), because the uplink server stores the events of a durable"
              + " topic before it confirms them; for tables and timers, use a peer without an"
              + " uplink");
    }
    String objection = runtime.module().objectionToLists(name());
    if (objection != null) {
      throw new KaikuException.TopicRefused(
          name(), objection, "remove the lists from its rules, and use Kafka's ACLs");
    }
    TopicConfig rules = runtime.pubSub().publishConfig(name());
    if (!rules.publishesBatches() || rules.policy() != SignaturePolicy.STRICT_SIGN) {
      throw new KaikuException.TopicRefused(
          name(),
          "keepers store only signed and numbered events, but "
              + (rules.publishesBatches()
                  ? "the topic accepts unsigned ones"
                  : rules.whyNoBatches()),
          "remove that rule from the topic");
    }
  }

  @Override
  Function<NumberedEvent, Verdict> validator() {
    Validator validator = live.raw().validator().orElse(null);
    if (validator == null) {
      return super.validator();
    }
    return event ->
        event.origin().stream().author().equals(peer.id())
            ? Verdict.ACCEPT
            : CompletableFuture.completedFuture(TopicMessage.of(event))
                .thenComposeAsync(validator::judge, Thread::startVirtualThread)
                .orTimeout(ValidationScheduler.TIMEOUT_MS, TimeUnit.MILLISECONDS)
                .join();
  }

  /** Returns the {@linkplain EventTopic#live live view}. What is published there is not stored. */
  public EventTopic<T> live() {
    return live;
  }

  /**
   * Publishes an event. With its key, subject and headers, it may have the topic's {@code
   * max-data-bytes}, which is 1,020 KiB by default, and never more than 1 MiB. It is encoded on the
   * calling thread. The events that are published while the keepers sync share the next sync, so do
   * not wait for each result if throughput matters.
   *
   * <p>While too many events have no result, this method blocks for up to {@code
   * kaiku.streams.publish.max-block}. A failure is logged if the caller ignores the stage.
   *
   * @return a stage that completes once enough keepers have synced the event. That implies nothing
   *     for an earlier event whose stage has failed. It fails within 30 s with {@link
   *     DurableException.NotStored} or {@link DurableException.OutcomeUnknown}, or at once with
   *     {@link KaikuException.CodecFailed}, or with {@link KaikuException.PublishRefused} if the
   *     event is too large.
   */
  public CompletionStage<Stored> publish(T event) {
    return publish(event, Meta.none());
  }

  /** Publishes an event like {@link #publish(Object)}, with a key, a subject or headers. */
  public CompletionStage<Stored> publish(T event, Meta meta) {
    return publish(event, meta, runtime.config().maxBlockMs());
  }

  /**
   * Publishes like {@link #publish(Object, Meta)}, but never blocks. The caller must limit the
   * number of incomplete stages.
   */
  public CompletionStage<Stored> publishInTurn(T event, Meta meta) {
    return publish(event, meta, -1);
  }

  /**
   * Publishes a {@linkplain Message#isTombstone tombstone}, which says that a key has no value any
   * longer. A {@link Table} or a compacted topic on Kafka then forgets the key. It blocks and fails
   * like {@link #publish(Object)}.
   *
   * @throws KaikuException.Misconfigured if the metadata has no key
   */
  public CompletionStage<Stored> publishTombstone(Meta meta) {
    if (meta.key().isEmpty()) {
      throw new KaikuException.Misconfigured("key", "a tombstone has no key", "use Meta.key");
    }
    var raw = new EventTopic<>(live.raw(), Codec.bytes(), peer, counters);
    return new DurableTopic<>(raw, Codec.bytes(), peer, counters)
        .publish(Bytes.EMPTY, meta.header(TopicSpec.TOMBSTONE_HEADER, "true"));
  }

  /**
   * Returns a sink that publishes its elements, with back-pressure at 1,024 events in flight. It
   * fails with the first event that is not acknowledged.
   */
  public Sink<T, CompletionStage<Done>> sink() {
    return sink(event -> Meta.none());
  }

  /** Returns a sink like {@link #sink()} that gives each event its key, ID, subject or headers. */
  public Sink<T, CompletionStage<Done>> sink(Function<? super T, Meta> meta) {
    return new PublishFlows<T, Stored>(this::publishInTurn).sink(meta);
  }

  /**
   * Returns a flow that publishes an event for each element, and then emits the element with the
   * result. It keeps their order, and applies back-pressure at 1,024 events in flight. It fails as
   * soon as an event is not acknowledged, by which time later ones may have been published.
   *
   * <p>A stream that consumes another topic should acknowledge each message after this flow. A
   * crash then loses nothing, and an ordered topic stores an event with an ID only once.
   *
   * @param <E> the type of the elements
   * @param event returns the event of an element
   * @param meta returns the key, ID, subject or headers of that event
   */
  public <E> Flow<E, Pair<E, Stored>, NotUsed> flow(
      Function<? super E, ? extends T> event, Function<? super E, Meta> meta) {
    return new PublishFlows<T, Stored>(this::publishInTurn).flow(event, meta);
  }

  /**
   * Returns the dead letters of all subscriptions. The subject of each is the name of its
   * subscription. A consumer of dead letters retries without a limit.
   */
  public EventLog<DeadLetter> deadLetters() {
    return new EventLog<>(
        DeadLetterRecord.topicFor(name()),
        DeadLetter.codec(name(), DeadLetterRecord::event),
        peer,
        counters);
  }

  /**
   * Returns a builder for a consumer of the dead letters of one subscription. Its own subscription
   * has the same name.
   */
  public DurableConsumerBuilder<DeadLetter> deadLetters(String subscription) {
    return deadLetters().consumer(subscription).subject(subscription);
  }

  /**
   * Has the events of dead letters handled again, each only by the subscription that gave it up,
   * with a new count of attempts. Later events of their keys may have been handled meanwhile. A
   * dead letter is retried at most once, so this call can be repeated. It needs the right to manage
   * the topic.
   *
   * <p>Up to 1,024 retries can wait for the consumers of a subscription. Beyond that, the stage
   * waits for as long as the consumers make progress.
   *
   * @param letters messages from {@link #deadLetters()}
   * @return the state of each, once the keepers have stored the request
   */
  public CompletionStage<List<DeadLetter.State>> retryDeadLetters(
      List<? extends Message<DeadLetter>> letters) {
    return new Interventions(this).apply(Interventions.LetterAction.RETRY, letters);
  }

  /**
   * Resolves dead letters without a retry, so that they and their events can expire. An open dead
   * letter {@linkplain TopicDefinition#withAutoMaxAge keeps} its event and all later ones. This
   * call can be repeated, and needs the right to manage the topic.
   *
   * @param letters messages from {@link #deadLetters()}
   * @return the state of each, once the keepers have stored the request
   */
  public CompletionStage<List<DeadLetter.State>> discardDeadLetters(
      List<? extends Message<DeadLetter>> letters) {
    return new Interventions(this).apply(Interventions.LetterAction.DISCARD, letters);
  }

  /**
   * Returns the state of each of some messages from {@link #deadLetters()}. It needs a majority of
   * the keepers.
   */
  public CompletionStage<List<DeadLetter.State>> deadLetterStates(
      List<? extends Message<DeadLetter>> letters) {
    return new Interventions(this).apply(Interventions.LetterAction.READ, letters);
  }

  private CompletionStage<Stored> publish(T event, Meta meta, long maxBlockMs) {
    RunningOperation operation = live.publishing().start(meta.headers());
    return operation.endWith(
        () ->
            publish(() -> entryOf(event, meta, operation.context()), this::publisher, maxBlockMs));
  }

  /** Publishes a write of a {@link Table}. Without a value, it is a tombstone. */
  <R> CompletionStage<R> write(@Nullable T value, Meta meta, Function<Stored, R> convert) {
    RunningOperation operation = live.publishing().start(meta.headers());
    Supplier<Batch.Entry> event =
        value != null
            ? () -> entryOf(value, meta, operation.context())
            : () ->
                checked(
                    () ->
                        new Batch.Entry(
                            meta.header(TopicSpec.TOMBSTONE_HEADER, "true").encoded(), Bytes.EMPTY),
                    Bytes.EMPTY);
    Result<R> result =
        new Result<>(convert) {
          @Override
          public boolean needsTable() {
            return true;
          }
        };
    return operation.endWith(
        () -> publish(event, this::publisher, runtime.config().maxBlockMs(), result));
  }

  /** Returns whether {@link #relay} can take several events. It cannot before its first use. */
  boolean relaysRuns() {
    return publisher instanceof TopicBackend.RunPublisher runs && runs.takesRuns();
  }

  /**
   * Publishes the first of some events that were observed when they entered an outbox, with those
   * that can be stored in the same step, and returns their results. It never blocks.
   */
  List<? extends CompletionStage<Stored>> relay(List<Batch.Entry> entries) {
    if (!(publisher instanceof TopicBackend.RunPublisher runs)) {
      return List.of(publish(entries::getFirst, this::publisher, -1));
    }
    List<Batch.Entry> run = entries.subList(0, runs.runLengthOf(entries));
    var results = run.stream().map(entry -> new Result<Stored>(stored -> stored)).toList();
    runs.publishRun(run, results);
    return results;
  }

  /** Stores an event of {@link EventTopic#publish}, which has already encoded and observed it. */
  CompletionStage<Published> publishEncoded(Batch.Entry given, Bytes optional, boolean blocking) {
    long startNanos = System.nanoTime();
    return publish(
        () -> checked(() -> given, optional),
        this::publisher,
        blocking ? runtime.config().maxBlockMs() : -1,
        new Result<>(
            stored ->
                new Published(
                    List.of(),
                    List.of(),
                    Collections.emptySortedSet(),
                    TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos),
                    Optional.of(stored))));
  }

  private TopicBackend.Publisher publisher() {
    TopicBackend.Publisher current = publisher;
    if (current == null) {
      current = backend.publisher(name(), runtime.pubSub());
      publisher = current;
    }
    return current;
  }

  /** Publishes an event. A failure to create it, or its publisher, fails the stage. */
  CompletionStage<Stored> publish(
      Supplier<Batch.Entry> event, Supplier<TopicBackend.Publisher> destination, long maxBlockMs) {
    var result = new Result<Stored>(stored -> stored);
    if (!PublishGate.isHolding(live.raw())) {
      return publish(event, destination, maxBlockMs, result);
    }
    // Earlier events of EventTopic.publish are still held, so this one queues behind them.
    try {
      Batch.Entry entry = event.get();
      PublishGate.Sender<Boolean> sender =
          (isDurable, mayBlock) -> {
            var unused = publish(() -> entry, destination, mayBlock ? maxBlockMs : -1, result);
            return CompletableFuture.completedFuture(true);
          };
      var unused =
          PublishGate.publish(live.raw(), entry.size(), maxBlockMs >= 0, sender)
              .whenComplete(
                  (sent, failure) -> {
                    if (failure != null) {
                      result.fail(
                          new DurableException.NotStored(name(), Causes.describe(failure)),
                          live.raw()::complain);
                    }
                  });
    } catch (KaikuException e) {
      result.fail(e, live.raw()::complain);
    }
    return result;
  }

  private <R> CompletionStage<R> publish(
      Supplier<Batch.Entry> event,
      Supplier<TopicBackend.Publisher> destination,
      long maxBlockMs,
      Result<R> result) {
    try {
      Batch.Entry entry = event.get();
      destination.get().publish(entry, maxBlockMs, result);
    } catch (KaikuException e) {
      result.fail(e, live.raw()::complain);
    } catch (DurableFailure e) {
      result.fail(
          new DurableException.NotStored(name(), String.valueOf(e.getMessage())),
          live.raw()::complain);
    }
    return result;
  }

  /** Encodes an event, and checks that this peer can publish it. */
  Batch.Entry entryOf(T event, Meta meta, Map<String, String> context) {
    return checked(() -> live.encode(event, meta), live.optionalFor(meta, context));
  }

  private Batch.Entry checked(Supplier<Batch.Entry> event, Bytes optional) {
    TopicConfig rules = runtime.pubSub().publishConfig(name());
    Denial denial = rules.access().checkPublisher(runtime.pubSub().authorizer(), name(), peer.id());
    // The event can wait for the first policy, as it waits for its keepers.
    if (denial != null && !denial.isTemporary()) {
      throw new DurableException.NotStored(
          name(),
          denial.kind() == Denial.Kind.UNLISTED
              ? "this peer is not among the publishers of the topic"
              : denial.text(),
          true);
    }
    Batch.Entry given = event.get();
    String refusal =
        given.size() > Manifest.MAX_EVENT_BYTES
            ? "the event has "
                + given.size()
                + " bytes, but a durable topic allows "
                + Manifest.MAX_EVENT_BYTES
                + ": split it"
            : rules.refusalOf(Authorizer.LISTS_ONLY, name(), peer.id(), given.size());
    if (refusal != null) {
      throw new KaikuException.PublishRefused(name(), refusal);
    }
    Batch.Entry typed = BatchPublisher.withOptional(rules, given, optional);
    return typed.size() <= Manifest.MAX_EVENT_BYTES ? typed : given;
  }

  private class Result<R> extends IsolatedFuture<R> implements TopicBackend.Outcome {
    private final Function<Stored, R> convert;

    Result(Function<Stored, R> convert) {
      this.convert = convert;
    }

    @Override
    public void onStored(StreamId stream, int index, Receipt receipt) {
      try {
        succeed(convert.apply(new Stored(stream, index, receipt)));
      } catch (DurableException e) {
        reject(e, live.raw()::complain);
      }
    }

    @Override
    public void onFailed(DurableFailure failure) {
      runtime.durability().onNotStored(name());
      reject(failureOf("publishing an event", failure), live.raw()::complain);
    }
  }
}
