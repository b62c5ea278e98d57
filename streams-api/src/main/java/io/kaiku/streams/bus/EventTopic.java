package io.kaiku.streams.bus;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.text.ContentTypes;
import io.kaiku.node.metrics.Counters;
import io.kaiku.services.Services;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.codec.CodecException;
import io.kaiku.streams.internal.flow.ObservedFuture;
import io.kaiku.streams.internal.observe.OperationPoint;
import io.kaiku.streams.internal.observe.RunningOperation;
import io.kaiku.streams.internal.spi.ContentTypeDecoder;
import io.kaiku.streams.internal.spi.KryoLayout;
import io.kaiku.streams.observe.BusObserver.Kind;
import io.kaiku.streams.topic.Handed;
import io.kaiku.streams.topic.NumberedPublisher;
import io.kaiku.streams.topic.PublishGate;
import io.kaiku.streams.topic.Subscription;
import io.kaiku.streams.topic.Topic;
import io.kaiku.streams.topic.TopicPeers;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.apache.pekko.Done;
import org.apache.pekko.NotUsed;
import org.apache.pekko.japi.Pair;
import org.apache.pekko.stream.javadsl.Sink;
import org.jspecify.annotations.Nullable;

/**
 * A topic of typed events, obtained from {@link EventBus#topic}.
 *
 * <pre>{@code
 * EventTopic<Order> orders = bus.topic("orders", Codec.json(Order.class));
 * orders.subscribe(event -> ship(event.value()));
 * orders.publish(new Order("42", 1_999)).thenAccept(System.out::println);
 * }</pre>
 *
 * <p>A subscriber receives each publisher's events in the order of publication, and once. Events
 * that it misses during an outage are fetched from the memory of other services, which keep them
 * for a minute. If that fails, it is notified of their number. There is no order between publishers
 * or across a publisher's restart, and events are not stored for services that subscribe later,
 * unless the topic is {@linkplain #durable durable}.
 *
 * <p>Peers of other libp2p implementations can take part. They exchange plain gossipsub messages
 * whose payload is exactly the codec's output, at best effort. So do topics that are unsigned or
 * have their own message IDs.
 *
 * <p>This class is thread-safe, and only {@link #publish} blocks.
 *
 * @param <T> the event type
 */
public final class EventTopic<T> {
  /** The content type and the layout. */
  private static final int MAX_TYPE_HEADERS = 3;

  private static final Duration DEFAULT_READY_TIMEOUT = Duration.ofMinutes(1);

  private final Topic topic;
  private final Codec<T> codec;
  private final Peer peer;
  private final Counters counters;
  private final NumberedPublisher<Published> publisher;

  /** The encoded header with the codec's content type; empty if the codec has none of its own. */
  private final Bytes contentType;

  /** The encoded headers of a {@link KryoLayout}, which every numbered event needs, or nothing. */
  private final Bytes layout;

  private final OperationPoint publishing;
  private volatile @Nullable DurableTopic<T> stored;

  EventTopic(Topic topic, Codec<T> codec, Peer peer, Counters counters) {
    this.topic = topic;
    this.codec = codec;
    this.peer = peer;
    this.counters = counters;
    this.publishing = peer.runtime().observations().point(Kind.PUBLISH, topic.name(), "");
    this.publisher = new NumberedPublisher<>(topic, this::toPublished);
    String type = Objects.requireNonNullElse(codec.contentType(), "");
    this.contentType =
        type.isEmpty() || type.equals(ContentTypes.BYTES)
            ? Bytes.EMPTY
            : new EventAttributes("", "", Map.of(ContentTypes.HEADER, type)).encode();
    this.layout = new EventAttributes("", "", KryoLayout.of(codec).headers()).encode();
  }

  /** Returns the name of the topic. */
  public String name() {
    return topic.name();
  }

  /** Returns the underlying topic, with raw payloads and peer IDs. */
  public Topic raw() {
    return topic;
  }

  /**
   * Returns a view of this topic that publishes only to the running subscribers, even if the topic
   * is durable. Its events are never stored.
   */
  public EventTopic<T> live() {
    return new EventTopic<>(topic.live(), codec, peer, counters);
  }

  /**
   * Publishes an event to the subscribers in this service and in others. The event is encoded on
   * the calling thread. It is sent at once if the topic is idle, and otherwise within a
   * millisecond, or three in a flood, in one signed batch with the events that follow. If no other
   * service subscribes, the stage succeeds and the event is kept for 10 seconds for the first that
   * does.
   *
   * <p>If the topic is durable, the event is stored as by {@link DurableTopic#publish(Object)}, and
   * the stage fails in the same ways. A service that is still joining its network holds its events
   * until it knows that.
   *
   * <p>While too many events are in flight, this method blocks for up to {@code
   * kaiku.streams.publish.max-block}, so a plain loop cannot overrun the network. A failure is
   * logged if the caller ignores the stage.
   *
   * @return a stage that completes with the recipients, or with the position of a stored event. It
   *     fails with {@link KaikuException.CodecFailed}, or as described at {@link Topic#publish}.
   */
  public CompletionStage<Published> publish(T event) {
    return publish(event, Meta.none(), true);
  }

  /**
   * Publishes an event like {@link #publish(Object)}, with a key, a subject or headers. The stage
   * fails with {@link KaikuException.PublishRefused} if the topic has only plain events, as with
   * {@code ordered = off}, because only event streams can carry them.
   */
  public CompletionStage<Published> publish(T event, Meta meta) {
    return publish(event, meta, true);
  }

  /**
   * Publishes like {@link #publish(Object, Meta)}, but never blocks. The caller must limit the
   * number of incomplete stages.
   */
  public CompletionStage<Published> publishInTurn(T event, Meta meta) {
    return publish(event, meta, false);
  }

  /**
   * Returns a sink that publishes its elements, with back-pressure at 1,024 events in flight. It
   * fails with the first event that cannot be published.
   */
  public Sink<T, CompletionStage<Done>> sink() {
    return sink(event -> Meta.none());
  }

  /** Returns a sink like {@link #sink()} that gives each event its key, ID, subject or headers. */
  public Sink<T, CompletionStage<Done>> sink(Function<? super T, Meta> meta) {
    return new PublishFlows<T, Published>(this::publishInTurn).sink(meta);
  }

  /**
   * Returns a flow that publishes an event for each element, and then emits the element with the
   * result. It keeps their order, and applies back-pressure at 1,024 events in flight. It fails as
   * soon as an event cannot be published, by which time later ones may have been published.
   *
   * @param <E> the type of the elements
   * @param event returns the event of an element
   * @param meta returns the key, ID, subject or headers of that event
   */
  public <E> org.apache.pekko.stream.javadsl.Flow<E, Pair<E, Published>, NotUsed> flow(
      Function<? super E, ? extends T> event, Function<? super E, Meta> meta) {
    return new PublishFlows<T, Published>(this::publishInTurn).flow(event, meta);
  }

  private CompletionStage<Published> publish(T event, Meta meta, boolean blocking) {
    if (!publishing.isObserved()) {
      return send(event, meta, Map.of(), blocking);
    }
    RunningOperation operation = publishing.start(meta.headers());
    return operation.endWith(() -> send(event, meta, operation.context(), blocking));
  }

  private CompletionStage<Published> send(
      T event, Meta meta, Map<String, String> context, boolean blocking) {
    Batch.Entry entry;
    try {
      entry = encode(event, meta);
    } catch (KaikuException.CodecFailed e) {
      ObservedFuture<Published> failed = new ObservedFuture<>();
      failed.fail(e, topic::complain);
      return failed;
    }
    Bytes optional = optionalFor(meta, context);
    if (PublishGate.isKnownLive(topic)) {
      return publisher.publish(entry, optional, blocking, meta.isTraced());
    }
    return PublishGate.publish(
        topic,
        entry.size(),
        blocking,
        (isDurable, mayBlock) ->
            isDurable
                ? store(entry, optional, mayBlock)
                : publisher.publish(entry, optional, mayBlock, meta.isTraced()));
  }

  private CompletionStage<Published> store(Batch.Entry entry, Bytes optional, boolean blocking) {
    DurableTopic<T> log = stored;
    if (log == null) {
      try {
        log = durable();
      } catch (KaikuException.TopicRefused e) {
        var failed = new ObservedFuture<Published>();
        failed.fail(e, topic::complain);
        return failed;
      }
      stored = log;
    }
    return log.publishEncoded(entry, optional, blocking);
  }

  /** Encodes an event, or throws {@link KaikuException.CodecFailed}. */
  Batch.Entry encode(T event, Meta meta) {
    Bytes attributes = layout.isEmpty() || !isOrdered() ? meta.encoded() : withLayout(meta);
    try {
      Bytes payload = Objects.requireNonNull(codec.encode(event), "the codec returned null");
      if (codec instanceof ContentTypeDecoder<?> decoder) {
        Map<String, String> needed = decoder.headersFor(payload, meta.headers());
        attributes = needed.isEmpty() ? attributes : meta.headers(needed).encoded();
      }
      return new Batch.Entry(attributes, payload);
    } catch (RuntimeException e) {
      throw new KaikuException.CodecFailed(
          name(),
          "this peer",
          e,
          "the event was not published, so change it or the publisher's codec");
    }
  }

  private Bytes withLayout(Meta meta) {
    Bytes attributes = meta.encoded().concat(layout);
    if (meta.headers().size() + MAX_TYPE_HEADERS > Meta.MAX_HEADERS
        || attributes.size() > EventAttributes.MAX_BYTES) {
      throw new KaikuException.CodecFailed(
          name(),
          "this peer",
          new CodecException("its headers leave no room for those that declare its Kryo classes"),
          "the event was not published, so give it fewer or shorter headers");
    }
    return attributes;
  }

  /**
   * Returns the attributes to add to an event if they fit: its content type, and the context of its
   * trace. A header that is added replaces one of the same name.
   */
  Bytes optionalFor(Meta meta, Map<String, String> context) {
    Bytes type = contentTypeFor(meta);
    return context.isEmpty()
            || meta.headers().size() + MAX_TYPE_HEADERS + context.size() > Meta.MAX_HEADERS
        ? type
        : type.concat(new EventAttributes("", "", context).encode());
  }

  private Bytes contentTypeFor(Meta meta) {
    if (meta.headers().size() == Meta.MAX_HEADERS
        || meta.headers().containsKey(ContentTypes.HEADER)) {
      return Bytes.EMPTY;
    }
    return layout.isEmpty() || !isOrdered() ? contentType : Bytes.EMPTY;
  }

  /**
   * Returns the durable form of this topic, whose events keepers store. This does not contact them.
   *
   * @throws KaikuException.TopicRefused if the topic is unsigned or has only plain events, or its
   *     name is too long or ends in {@code .dead}
   */
  public DurableTopic<T> durable() {
    publisher.retainRules();
    peer.runtime().durableModule().lists().warnIfUndeclared(name());
    return new DurableTopic<>(live(), codec, peer, counters);
  }

  /** Creates the result of a batch once the data centres of its recipients are resolved. */
  private CompletionStage<Published> toPublished(Handed handed, long startNanos) {
    return peer.dataCentres(handed)
        .thenApply(
            dataCentres ->
                new Published(
                    toStrings(handed.received()),
                    toStrings(handed.sent()),
                    dataCentres,
                    TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos)));
  }

  private static List<String> toStrings(List<PeerId> peers) {
    var ids = new String[peers.size()];
    Arrays.setAll(ids, i -> peers.get(i).toString());
    return List.of(ids);
  }

  /**
   * Subscribes a handler, as {@link #consumer()} does without options. The handler also receives
   * the events that this service publishes.
   *
   * @throws KaikuException.TopicRefused if the service is at its limit of topics
   */
  public Subscription subscribe(EventHandler<T> handler) {
    Objects.requireNonNull(handler, "handler");
    return consumer().start(message -> handler.on(((ReceivedMessage<T>) message).event()));
  }

  /**
   * Returns a builder for a subscription that receives keys, subjects and headers, and can filter
   * by subject.
   */
  public ConsumerBuilder<T> consumer() {
    return new ConsumerBuilder<>(this);
  }

  /** Waits like {@link #ready(int, Duration)} for one peer, with a timeout of one minute. */
  public CompletionStage<TopicPeers> ready() {
    return ready(1, DEFAULT_READY_TIMEOUT);
  }

  /**
   * Waits until at least this many connected services subscribe to the topic. If this service
   * subscribes too, it also waits until its mesh has formed.
   *
   * @return a stage that fails with {@link KaikuException.NotReady} after the timeout, or with
   *     {@link KaikuException.Stopped} if the bus stops first
   */
  public CompletionStage<TopicPeers> ready(int peers, Duration timeout) {
    return topic.ready(peers, timeout);
  }

  EventDecoder<T> newDecoder() {
    return new EventDecoder<>(name(), codec, peer, counters);
  }

  OperationPoint publishing() {
    return publishing;
  }

  Services services() {
    return peer.runtime().services();
  }

  /**
   * Returns whether the topic's rules allow event streams, and so keys, subjects, headers and queue
   * groups.
   */
  public boolean isOrdered() {
    return publisher.isOrdered();
  }

  String whyNoBatches() {
    return publisher.rules().whyNoBatches();
  }

  Peer peer() {
    return peer;
  }

  boolean hasUplink() {
    return peer.runtime().isDevice();
  }

  Counters counters() {
    return counters;
  }
}
