package io.kaiku.lab.faults;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.lab.faults.HistoryEntry.Kind;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.streams.CallException;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.bus.DurableConsumerBuilder;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.MessageHandler;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.Stored;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.RequestTopic;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongConsumer;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.apache.pekko.stream.javadsl.AsPublisher;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A bus that uses only the public API, and records all that it sends and receives. It opens a topic
 * at its first use, so a case needs the keepers and the rights only for its own traffic. It also
 * runs on the class path of the newest release. Thread-safe.
 */
public final class Participant implements AutoCloseable {
  public static final String DURABLE_TOPIC = "orders";

  /** The topic that must be configured for plain events. */
  public static final String PLAIN_TOPIC = "ticks";

  public static final String NUMBERED_TOPIC = "events";

  /** The longest time for a stream of responses. */
  public static final Duration TIMEOUT = Duration.ofMinutes(2);

  /** The timeout of a call to another site, which must outlast the failure of a border node. */
  public static final Duration SITE_CALL_TIMEOUT = Duration.ofSeconds(30);

  private static final Logger LOG = LoggerFactory.getLogger(Participant.class);
  private static final Duration READY_TIMEOUT = Duration.ofMinutes(10);

  /**
   * Of so many calls without a target, one is a stream that is cancelled, and one gets an error.
   */
  private static final int CALL_CYCLE = 8;

  private static final int STREAMED_ITEMS = 3;

  public final String name;
  public final EventBus bus;

  private final Consumer<HistoryEntry> history;
  private final Map<Traffic, EventTopic<Bytes>> topics = new ConcurrentHashMap<>();
  private final Map<String, RequestTopic<Bytes, String>> subjects = new ConcurrentHashMap<>();
  private final Map<Traffic, Function<LabEvent, CompletionStage<?>>> senders =
      new ConcurrentHashMap<>();
  private final Map<Route, LabEvent> lastSent = new ConcurrentHashMap<>();
  private final CompletableFuture<Boolean> received = new CompletableFuture<>();
  private final AtomicInteger open = new AtomicInteger();
  private volatile int eventBytes;
  private volatile ToLongFunction<LabEvent> ids = event -> 0;
  private volatile String lastFailure = "";
  private volatile boolean hasKeys = true;
  private volatile boolean closing;

  // Guarded by this.
  private @Nullable DurableTopic<Bytes> durable;
  private @Nullable Feed feed;

  interface Feed {
    /** Returns the identity of the call without end. */
    Publisher<String> follow(String content);
  }

  /** A kind of traffic, and the site or entity that it is sent to, or an empty string. */
  public record Route(Traffic traffic, String target) {}

  /** Creates a participant whose events have seeded sizes and no IDs. */
  public Participant(String name, EventBus bus, Consumer<HistoryEntry> history) {
    this.name = name;
    this.bus = bus;
    this.history = history;
  }

  /** Sets the size of later events; see {@link LabEvent#content}. */
  public void setEventBytes(int size) {
    eventBytes = size;
  }

  /** Neither sends nor expects keys from now on. A topic without numbering carries none. */
  public void omitKeys() {
    hasKeys = false;
  }

  /** Sets the IDs of later durable events. An event with the ID 0 has none. */
  public void setIds(ToLongFunction<LabEvent> idOfEvent) {
    ids = idOfEvent;
  }

  /** Sets how a kind of traffic is sent that uses neither a topic nor a subject. */
  public void setSender(Traffic traffic, Function<LabEvent, CompletionStage<?>> sender) {
    senders.put(traffic, sender);
  }

  /** Returns the topic of numbered or plain events, or of jobs. */
  public EventTopic<Bytes> topic(Traffic traffic) {
    String topic =
        switch (traffic) {
          case PLAIN -> PLAIN_TOPIC;
          case JOB -> "jobs";
          default -> NUMBERED_TOPIC;
        };
    return topics.computeIfAbsent(traffic, same -> bus.topic(topic, Codec.bytes()));
  }

  public synchronized DurableTopic<Bytes> durable() {
    if (durable == null) {
      durable = bus.topic(DURABLE_TOPIC, Codec.bytes()).durable();
    }
    return durable;
  }

  /** Subscribes to live topics, and completes when their events are due. */
  public CompletionStage<?> subscribe(Traffic... live) {
    history.accept(HistoryEntry.of(name, Kind.JOINING));
    for (Traffic traffic : live) {
      var unused = topic(traffic).consumer().onMissed(onMissed(traffic)).start(handler(traffic));
    }
    return subscribers(1, live).thenRun(() -> history.accept(HistoryEntry.of(name, Kind.JOINED)));
  }

  /** Completes when each of some live topics has a number of other subscribers. */
  public CompletionStage<?> subscribers(int count, Traffic... live) {
    return CompletableFuture.allOf(
        Stream.of(live)
            .map(traffic -> topic(traffic).ready(count, READY_TIMEOUT).toCompletableFuture())
            .toArray(CompletableFuture<?>[]::new));
  }

  /** Completes with the first numbered event. */
  public CompletionStage<?> firstEvent() {
    return received;
  }

  /** Joins the queue group of {@link Traffic#GROUP} or {@link Traffic#JOB}. */
  public void joinGroup(Traffic group, int concurrency) {
    var unused =
        topic(group == Traffic.GROUP ? Traffic.NUMBERED : group)
            .consumer()
            .group("workers")
            .concurrency(concurrency)
            .onMissed(onMissed(group))
            .start(handler(group));
  }

  /** Returns the builder of a named subscription, which is to be started with {@link #handler}. */
  public DurableConsumerBuilder<Bytes> consumer(Traffic traffic, String subscription) {
    return durable().consumer(subscription).onMissed(onMissed(traffic));
  }

  /** Returns a handler that records each event. */
  public MessageHandler<Bytes> handler(Traffic traffic) {
    return message -> {
      record(Kind.HANDLED, traffic, eventOf(traffic, message), message.token(), message.offset());
      if (traffic == Traffic.NUMBERED) {
        received.complete(true);
      }
    };
  }

  /** Responds to the calls with a target, or with an empty string to those without one. */
  public void respondAs(String target) {
    var unused = subject(target).respond(request -> respond(request.value()));
    if (target.isEmpty()) {
      unused = bus.rpc().serve(Feed.class, this::follow);
    }
  }

  /** Completes when the responders for calls without a target are known. */
  public CompletionStage<?> responders() {
    return subject("")
        .ready(1, READY_TIMEOUT)
        .thenCompose(servers -> bus.rpc().service(Feed.class).ready(1, READY_TIMEOUT));
  }

  /** Sends the next item of a round without a target. */
  public CompletionStage<Optional<LabEvent>> send(Traffic traffic, int round) {
    return send(new Route(traffic, ""), round);
  }

  /**
   * Sends the next item of a round. A failure is recorded, and has an empty result. Only one thread
   * at a time may send on a route.
   */
  public CompletionStage<Optional<LabEvent>> send(Route route, int round) {
    Traffic traffic = route.traffic;
    LabEvent last = lastSent.get(route);
    var event =
        new LabEvent(
            route.target.isEmpty() ? name : name + "/" + route.target,
            round,
            last != null && last.round() == round ? last.number() + 1 : 1);
    lastSent.put(route, event);
    long id = traffic == Traffic.DURABLE ? ids.applyAsLong(event) : 0;
    record(Kind.SENT, traffic, event, id, 0);
    open.incrementAndGet();
    return transmit(traffic, event, id)
        .handle(
            (result, failure) -> {
              if (failure != null) {
                onFailure(traffic, event, failure);
              } else if (result instanceof Stored stored) {
                record(
                    stored.duplicate() ? Kind.DEDUPLICATED : Kind.ACKNOWLEDGED,
                    traffic,
                    event,
                    0,
                    stored.offset());
              } else if (traffic.isAcknowledged()) {
                record(Kind.ACKNOWLEDGED, traffic, event, 0, 0);
              }
              open.decrementAndGet();
              return failure == null ? Optional.of(event) : Optional.empty();
            });
  }

  /** Returns the number of events and calls without a result. */
  public int open() {
    return open.get();
  }

  /** Describes the latest failure of an event or a call. */
  public String lastFailure() {
    return lastFailure;
  }

  /** Replays the durable topic until it has found an event. */
  public CompletionStage<?> replayUntil(Instant since, LabEvent event) {
    return durable()
        .replay(Start.at(since))
        .following()
        .source()
        .filter(message -> LabEvent.withContent(message.value()).equals(event))
        .runWith(Sink.head(), bus.peer().system());
  }

  /** Replays and records the whole durable topic, and counts the events. */
  public CompletionStage<?> replayAll(AtomicLong count) {
    // The first and the last of the consecutive events that are not recorded yet.
    List<LabEvent> run = Collections.synchronizedList(new ArrayList<>());
    return durable()
        .replay(Start.beginning())
        .forEach(
            message -> {
              LabEvent event = eventOf(Traffic.DURABLE, message);
              if (!run.isEmpty()
                  && run.getLast()
                      .equals(new LabEvent(event.sender(), event.round(), event.number() - 1))) {
                run.set(1, event);
              } else {
                endRun(run);
                run.addAll(List.of(event, event));
              }
              count.incrementAndGet();
            })
        .whenComplete((done, failure) -> endRun(run));
  }

  /** Adds an entry to the history. */
  public void record(Kind kind, Traffic traffic, LabEvent event, long value, long offset) {
    history.accept(new HistoryEntry(name, kind, traffic, event, value, offset, System.nanoTime()));
  }

  /** Logs and records a failure, unless {@link #close} can have caused it. */
  public void onFailure(Traffic traffic, LabEvent event, Throwable failure) {
    Throwable cause = SwarmException.causeOf(failure);
    if (cause instanceof DurableException.NotStored
        || (cause instanceof CallException error && !error.mayHaveRun())) {
      record(Kind.REFUSED, traffic, event, 0, 0);
    }
    if (!closing) {
      String text = cause.toString();
      if (!text.equals(lastFailure)) { // An outage can fail thousands of events a second.
        LOG.warn("{} {} has failed: {}", traffic.label(), event, text);
      }
      lastFailure = text;
      record(Kind.FAILED, traffic, event, 0, 0);
    }
  }

  /** Closes the bus without waiting for results first. */
  @Override
  public void close() {
    closing = true;
    history.accept(HistoryEntry.of(name, Kind.CLOSING));
    bus.close();
  }

  private CompletionStage<?> transmit(Traffic traffic, LabEvent event, long id) {
    Meta keyed = hasKeys ? Meta.key(event.key()) : Meta.none();
    Meta meta = id == 0 ? keyed : keyed.eventId(Long.toString(id));
    try {
      return switch (traffic) {
        case NUMBERED, JOB -> topic(traffic).publish(event.content(eventBytes), meta);
        case PLAIN -> topic(traffic).publish(event.content(eventBytes));
        case DURABLE -> durable().publish(event.content(eventBytes), meta);
        case CALL -> call(event, event.content(eventBytes));
        default -> Objects.requireNonNull(senders.get(traffic), traffic.label()).apply(event);
      };
    } catch (RuntimeException e) {
      return CompletableFuture.failedStage(e);
    }
  }

  private RequestTopic<Bytes, String> subject(String target) {
    return subjects.computeIfAbsent(
        target,
        same ->
            bus.requests(
                target.isEmpty() ? "echo" : "echo." + target, Codec.bytes(), Codec.utf8()));
  }

  private synchronized Feed feed() {
    if (feed == null) {
      feed = bus.rpc().client(Feed.class);
    }
    return feed;
  }

  private CompletionStage<?> call(LabEvent event, Bytes content) {
    if (!event.target().isEmpty()) {
      return subject(event.target())
          .request(content, SITE_CALL_TIMEOUT)
          .thenAccept(response -> check(event, List.of(response)));
    } else if (event.number() % CALL_CYCLE == 0) {
      return Source.fromPublisher(feed().follow(content.hex()))
          .take(STREAMED_ITEMS)
          .completionTimeout(TIMEOUT)
          .runWith(Sink.seq(), bus.peer().system())
          .thenAccept(items -> check(event, items.size() == STREAMED_ITEMS ? items : List.of("")));
    }
    return subject("")
        .request(content)
        .exceptionallyCompose(
            failure ->
                SwarmException.causeOf(failure) instanceof CallException error
                        && error.code() == CallException.Code.NOT_FOUND
                    ? CompletableFuture.completedStage(error.description())
                    : CompletableFuture.failedStage(failure))
        .thenAccept(response -> check(event, List.of(response)));
  }

  /** Records a wrong response as an altered event. */
  private void check(LabEvent call, List<String> responses) {
    if (!responses.stream().allMatch(call.toString()::equals)) {
      record(Kind.HANDLED, Traffic.CALL, LabEvent.NONE, 0, 0);
    }
  }

  private String respond(Bytes content) {
    LabEvent call = LabEvent.withContent(content);
    record(Kind.HANDLED, Traffic.CALL, call, 0, 0);
    if (call.target().isEmpty() && call.number() % CALL_CYCLE == CALL_CYCLE - 1) {
      throw new CallException(CallException.Code.NOT_FOUND, call.toString());
    }
    return call.toString();
  }

  private Publisher<String> follow(String content) {
    // A finite rate, so that the stream does not fill its window before it is cancelled.
    return Source.repeat(respond(Bytes.fromHex(content)))
        .throttle(STREAMED_ITEMS, Duration.ofSeconds(1))
        .runWith(Sink.asPublisher(AsPublisher.WITHOUT_FANOUT), bus.peer().system());
  }

  private void endRun(List<LabEvent> run) {
    if (!run.isEmpty()) {
      record(Kind.REPLAYED, Traffic.DURABLE, run.getFirst(), run.getLast().number(), 0);
      run.clear();
    }
  }

  private LongConsumer onMissed(Traffic traffic) {
    return count -> record(Kind.MISSED, traffic, LabEvent.NONE, count, 0);
  }

  private LabEvent eventOf(Traffic traffic, Message<Bytes> message) {
    LabEvent event = LabEvent.withContent(message.value());
    return !hasKeys || traffic == Traffic.PLAIN || message.key().equals(event.key())
        ? event
        : LabEvent.NONE;
  }
}
