package io.kaiku.lab.bench.soak;

import io.kaiku.kernel.error.Causes;
import io.kaiku.lab.bench.worker.CircuitCheck;
import io.kaiku.lab.faults.HistoryEntry;
import io.kaiku.lab.faults.HistoryEntry.Kind;
import io.kaiku.lab.faults.LabEvent;
import io.kaiku.lab.faults.Traffic;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.streams.CallException;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Origins;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.RequestTopic;
import java.time.Duration;
import java.time.Instant;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.pekko.stream.javadsl.AsPublisher;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A bus that uses only the public API, and records all that it sends and receives. */
final class Participant implements AutoCloseable {
  static final String DURABLE_TOPIC = "orders";
  static final String PLAIN_TOPIC = "ticks";
  static final Duration TIMEOUT = Duration.ofMinutes(2);

  private static final Logger LOG = LoggerFactory.getLogger(Participant.class);
  private static final Duration READY_TIMEOUT = Duration.ofMinutes(10);
  private static final int CONCURRENCY = 4;

  /** Of so many calls, one is a stream that its caller cancels, and one gets an error. */
  private static final int CALL_CYCLE = 8;

  private static final int STREAMED_ITEMS = 3;

  private final String name;
  private final EventBus bus;
  private final Consumer<HistoryEntry> history;
  private final EventTopic<String> numbered;
  private final EventTopic<String> plain;
  private final DurableTopic<String> durable;
  private final RequestTopic<String, String> requests;
  private final Feed feed;
  private final CompletableFuture<Boolean> received = new CompletableFuture<>();
  private final AtomicInteger open = new AtomicInteger();
  private volatile boolean closing;

  // Only one thread at a time may send.
  private final Map<Traffic, Integer> numbers = new EnumMap<>(Traffic.class);
  private int round;

  interface Feed {
    /** Returns the identity of the call without end. */
    Publisher<String> follow(String call);
  }

  Participant(String name, EventBus bus, Consumer<HistoryEntry> history) {
    this.name = name;
    this.bus = bus;
    this.history = history;
    numbered = bus.topic("events", Codec.utf8());
    plain = bus.topic(PLAIN_TOPIC, Codec.utf8());
    durable = bus.topic(DURABLE_TOPIC, Codec.utf8()).durable();
    requests = bus.requests("echo", Codec.utf8(), Codec.utf8());
    feed = bus.rpc().client(Feed.class);
  }

  /** Subscribes to the live topics, and completes when their events are due. */
  CompletionStage<?> subscribe() {
    history.accept(HistoryEntry.of(name, Kind.JOINING));
    var unused =
        numbered
            .consumer()
            .onMissed(count -> record(Kind.MISSED, Traffic.NUMBERED, LabEvent.NONE, count))
            .start(
                message -> {
                  onMessage(Traffic.NUMBERED, message);
                  received.complete(true);
                });
    unused = plain.consumer().start(message -> onMessage(Traffic.PLAIN, message));
    return numbered
        .ready(1, READY_TIMEOUT)
        .thenCompose(peers -> plain.ready(1, READY_TIMEOUT))
        .thenRun(() -> history.accept(HistoryEntry.of(name, Kind.JOINED)));
  }

  /** Completes with the first numbered event. */
  CompletionStage<?> firstEvent() {
    return received;
  }

  /** Consumes a named subscription, and completes when that exists. */
  CompletionStage<?> consume(Traffic subscription, boolean isReplicated) {
    var consumer = durable.consumer(subscription.label());
    return (isReplicated ? consumer.origins(Origins.allSites()) : consumer)
        .concurrency(CONCURRENCY)
        .onMissed(count -> record(Kind.MISSED, subscription, LabEvent.NONE, count))
        .start(message -> onMessage(subscription, message))
        .ready();
  }

  /** Responds to calls, and joins the queue group. Completes when it has a neighbour. */
  CompletionStage<?> serve() {
    var unused = requests.respond(request -> respond(request.value()));
    unused = bus.rpc().serve(Feed.class, this::follow);
    var unusedMember =
        numbered
            .consumer()
            .group("workers")
            .concurrency(CONCURRENCY)
            .onMissed(count -> record(Kind.MISSED, Traffic.GROUP, LabEvent.NONE, count))
            .start(message -> onMessage(Traffic.GROUP, message));
    return numbered.ready(1, READY_TIMEOUT);
  }

  /** Completes when subscribers and services are known. */
  CompletionStage<?> readyToSend() {
    return numbered
        .ready(1, READY_TIMEOUT)
        .thenCompose(peers -> plain.ready(1, READY_TIMEOUT))
        .thenCompose(peers -> requests.ready(1, READY_TIMEOUT))
        .thenCompose(servers -> bus.rpc().service(Feed.class).ready(1, READY_TIMEOUT));
  }

  /** Sends the next event or call of a round. A failure is recorded, and has an empty result. */
  CompletionStage<Optional<LabEvent>> send(Traffic traffic, int inRound) {
    if (round != inRound) {
      round = inRound;
      numbers.clear();
    }
    var event = new LabEvent(name, round, numbers.merge(traffic, 1, Integer::sum));
    record(Kind.SENT, traffic, event, 0);
    open.incrementAndGet();
    CompletionStage<?> result =
        switch (traffic) {
          case NUMBERED -> numbered.publish(event.content(), Meta.key(event.key()));
          case PLAIN -> plain.publish(event.content());
          case DURABLE -> durable.publish(event.content(), Meta.key(event.key()));
          case CALL -> call(event);
          default -> throw new IllegalArgumentException(traffic + " cannot be sent");
        };
    return result.handle(
        (value, failure) -> {
          onResult(traffic, event, failure);
          open.decrementAndGet();
          return failure == null ? Optional.of(event) : Optional.empty();
        });
  }

  /** Returns the number of events and calls without a result. */
  int open() {
    return open.get();
  }

  /** Replays the durable topic until it has found an event. */
  CompletionStage<?> replay(Instant since, LabEvent event) {
    return durable
        .replay(Start.at(since))
        .following()
        .source()
        .filter(message -> LabEvent.parse(message.value()).equals(event))
        .runWith(Sink.head(), bus.peer().system());
  }

  /** Creates the durable topic in some sites, and returns whether their keepers were ready. */
  CompletionStage<Boolean> declare(List<String> sites, long maxBytes) {
    TopicDefinition topic =
        TopicDefinition.of(DURABLE_TOPIC)
            .withSites(sites.toArray(String[]::new))
            .withMaxBytes(maxBytes)
            .withMaxAge(Duration.ofHours(1))
            .withDiscardOldest(true);
    return bus.catalogue()
        .declare(topic)
        .handle(
            (declared, failure) -> {
              if (failure != null) {
                LOG.info("the topic is not declared yet: {}", Causes.describe(failure));
              }
              return failure == null;
            });
  }

  /** Returns whether only border nodes connect this bus to other data centres. */
  boolean usesBorderNodes() {
    return CircuitCheck.carryAllRemoteTraffic(bus.peer());
  }

  /** Describes the keepers and the other sites that do not respond or lack events. */
  CompletionStage<String> laggingKeepers() {
    return durable
        .status()
        .thenApply(
            status ->
                Stream.concat(
                        status.keepers().stream()
                            .filter(
                                keeper ->
                                    !keeper.problem().isEmpty()
                                        || !keeper.upToDate()
                                        || keeper.behind() + keeper.unavailable() > 0),
                        status.otherSites().stream().filter(site -> site.lag() > 0))
                    .map(String::valueOf)
                    .collect(Collectors.joining(", ")))
        .exceptionally(Causes::describe);
  }

  /** Closes the bus without waiting for results first. */
  @Override
  public void close() {
    closing = true;
    history.accept(HistoryEntry.of(name, Kind.CLOSING));
    bus.close();
  }

  private CompletionStage<?> call(LabEvent event) {
    return switch (event.number() % CALL_CYCLE) {
      case 0 ->
          Source.fromPublisher(feed.follow(event.content()))
              .take(STREAMED_ITEMS)
              .completionTimeout(TIMEOUT)
              .runWith(Sink.seq(), bus.peer().system())
              .thenAccept(
                  items -> check(event, items.size() == STREAMED_ITEMS ? items : List.of("")));
      default ->
          requests
              .request(event.content())
              .exceptionallyCompose(
                  failure ->
                      SwarmException.causeOf(failure) instanceof CallException error
                              && error.code() == CallException.Code.NOT_FOUND
                          ? CompletableFuture.completedStage(error.description())
                          : CompletableFuture.failedStage(failure))
              .thenAccept(response -> check(event, List.of(response)));
    };
  }

  /** Records a wrong response as an altered event. */
  private void check(LabEvent call, List<String> responses) {
    if (!responses.stream().allMatch(call.toString()::equals)) {
      record(Kind.HANDLED, Traffic.CALL, LabEvent.NONE, 0);
    }
  }

  private String respond(String content) {
    LabEvent call = LabEvent.parse(content);
    record(Kind.HANDLED, Traffic.CALL, call, 0);
    if (call.number() % CALL_CYCLE == CALL_CYCLE - 1) {
      throw new CallException(CallException.Code.NOT_FOUND, call.toString());
    }
    return call.toString();
  }

  private Publisher<String> follow(String content) {
    // A finite rate, so that the stream does not fill its window before it is cancelled.
    return Source.repeat(respond(content))
        .throttle(STREAMED_ITEMS, Duration.ofSeconds(1))
        .runWith(Sink.asPublisher(AsPublisher.WITHOUT_FANOUT), bus.peer().system());
  }

  private void onResult(Traffic traffic, LabEvent event, @Nullable Throwable failure) {
    if (failure == null) {
      if (traffic == Traffic.DURABLE || traffic == Traffic.CALL) {
        record(Kind.ACKNOWLEDGED, traffic, event, 0);
      }
      return;
    }
    Throwable cause = SwarmException.causeOf(failure);
    if (cause instanceof DurableException.NotStored
        || (cause instanceof CallException error && !error.mayHaveRun())) {
      record(Kind.REFUSED, traffic, event, 0);
    }
    if (!closing) {
      LOG.warn("{} {} has failed: {}", traffic.label(), event, cause.toString());
      record(Kind.FAILED, traffic, event, 0);
    }
  }

  private void onMessage(Traffic traffic, Message<String> message) {
    LabEvent event = LabEvent.parse(message.value());
    boolean isIntact = traffic == Traffic.PLAIN || message.key().equals(event.key());
    record(Kind.HANDLED, traffic, isIntact ? event : LabEvent.NONE, message.token());
  }

  private void record(Kind kind, Traffic traffic, LabEvent event, long value) {
    history.accept(new HistoryEntry(name, kind, traffic, event, value));
  }
}
