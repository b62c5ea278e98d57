package io.kaiku.streams.bus;

import io.kaiku.kernel.access.OwnedName;
import io.kaiku.node.metrics.Counters;
import io.kaiku.streams.Peer;
import io.kaiku.streams.cluster.Owner;
import io.kaiku.streams.cluster.Replicas;
import io.kaiku.streams.cluster.Scope;
import io.kaiku.streams.cluster.Term;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.cluster.TermWorker;
import io.kaiku.streams.rpc.RequestTopic;
import io.kaiku.streams.rpc.RpcSystem;
import io.kaiku.streams.rpc.ServiceRules;
import io.kaiku.streams.topic.Topic;
import io.kaiku.streams.topic.TopicRules;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;
import org.apache.pekko.Done;

/**
 * A brokerless event bus for services in one or several data centres. Each service runs a bus,
 * joins the network through the address of any other service, and publishes and subscribes to typed
 * topics.
 *
 * <pre>{@code
 * record Order(String id, long cents) {}
 *
 * try (EventBus bus =
 *     EventBus.builder()
 *         .network("shop")
 *         .listen("0.0.0.0:4001")
 *         .seeds("orders.example.org:4001")
 *         .startBlocking()) {
 *   EventTopic<Order> orders = bus.topic("orders", Codec.json(Order.class));
 *   orders.subscribe(event -> System.out.println(event.value()));
 *   orders.publish(new Order("42", 1_999));
 * }
 * }</pre>
 *
 * <p>This class is thread-safe. No method blocks unless its documentation says so. Handlers and the
 * callbacks of returned stages run on virtual threads, so they may block. Stages fail with a {@link
 * io.kaiku.streams.KaikuException}.
 */
public final class EventBus implements AutoCloseable {

  private final Peer peer;
  private final Counters counters;
  private final TopicCatalogue catalogue;

  private EventBus(Peer peer) {
    this.peer = peer;
    this.counters = peer.counters("bus");
    this.catalogue = new TopicCatalogue(peer);
  }

  /** Returns a new builder. */
  public static EventBusBuilder builder() {
    return new EventBusBuilder();
  }

  /** Returns a bus on top of a running peer. Stopping either one stops both. */
  public static EventBus of(Peer peer) {
    return new EventBus(peer);
  }

  /**
   * Returns a topic with the rules that it was given earlier, or else with the defaults, under
   * which events are signed. This does not subscribe to it.
   *
   * @throws io.kaiku.streams.KaikuException.TopicRefused if the name is empty or too long
   */
  public <T> EventTopic<T> topic(String name, Codec<T> codec) {
    return new EventTopic<>(peer.topic(name), codec, peer, counters);
  }

  /**
   * Returns a topic with the given rules, on which all its members must agree.
   *
   * @throws io.kaiku.streams.KaikuException.TopicRefused if the name or the rules are invalid, or
   *     the topic already has different rules
   */
  public <T> EventTopic<T> topic(String name, Codec<T> codec, TopicRules rules) {
    return new EventTopic<>(peer.topic(name, rules), codec, peer, counters);
  }

  /**
   * Returns a subject for requests, on which every member of the network may respond and ask.
   *
   * @see RpcSystem#requests
   */
  public <Q, R> RequestTopic<Q, R> requests(String name, Codec<Q> requests, Codec<R> responses) {
    return requests(name, requests, responses, ServiceRules.open());
  }

  /**
   * Returns a subject for requests with the given rules.
   *
   * @see RpcSystem#requests
   */
  public <Q, R> RequestTopic<Q, R> requests(
      String name, Codec<Q> requests, Codec<R> responses, ServiceRules rules) {
    return rpc().requests(name, requests, responses, rules);
  }

  /**
   * Returns a postbox, which stores messages for peers that are offline. Some peer must {@linkplain
   * EventBusBuilder#keepOrdered keep} the topic {@code <name>.postbox}. Keep the result, because it
   * caches the keys of recipients.
   *
   * @throws io.kaiku.streams.KaikuException.TopicRefused if the name is too long
   */
  public <T> Postbox<T> postbox(String name, Codec<T> codec) {
    return new Postbox<>(this, name, codec);
  }

  /**
   * Returns a table, which has the current value of each key. It must be {@linkplain
   * TopicDefinition#table declared} before it is used.
   *
   * @throws io.kaiku.streams.KaikuException.TopicRefused if the name is invalid, or is that of a
   *     topic on Kafka
   */
  public <T> Table<T> table(String name, Codec<T> codec) {
    return new Table<>(topic(name, codec).durable(), codec);
  }

  /**
   * Returns the timers that a table holds. It must be {@linkplain TopicDefinition#table declared}
   * before they are used.
   */
  public <T> Timers<T> timers(String table, Codec<T> codec) {
    return new Timers<>(table(table, codec), table(table, Codec.bytes()), codec, peer);
  }

  /** Like {@link #lead(String, Scope, Term.Work)}, with {@link Scope#network}. */
  public Owner lead(String name, Term.Work work) {
    return lead(name, Scope.network(), work);
  }

  /**
   * Makes this process a candidate for the leadership of a name, and runs some work while it leads.
   * The oldest candidate, by their own clocks, leads. It needs keepers with a catalogue.
   *
   * <pre>{@code
   * bus.lead("invoice-run", term -> {
   *   do {
   *     sendInvoices();
   *   } while (!term.awaitEnd(Duration.ofMinutes(1)));
   * });
   * }</pre>
   *
   * @param name up to 128 letters, digits and the characters {@code . _ : @ -}. All services of the
   *     network share the names.
   */
  public Owner lead(String name, Scope scope, Term.Work work) {
    return TermWorker.start(peer, new OwnedName(OwnedName.Kind.LEADER, name), scope, work);
  }

  /** Like {@link #ownKeys(String, Scope, Term.Work)}, with {@link Scope#network}. */
  public Owner ownKeys(String name, Term.Work work) {
    return ownKeys(name, Scope.network(), work);
  }

  /**
   * Shares all keys with the other processes that use a name. The keys fall into 64 buckets, and
   * the work runs for each bucket that this process owns, with a term that {@linkplain Term#covers
   * covers} its keys.
   */
  public Owner ownKeys(String name, Scope scope, Term.Work work) {
    return TermWorker.start(peer, new OwnedName(OwnedName.Kind.KEYS, name), scope, work);
  }

  /**
   * Starts to watch the peers that serve an RPC service or a request subject of a name, or that
   * have {@linkplain Replicas#join joined} it. The list fills within a round trip to each.
   */
  public Replicas replicas(String name) {
    return rpc().replicas(name);
  }

  /** Returns the entry point for creating, changing and deleting durable topics at run time. */
  public TopicCatalogue catalogue() {
    return catalogue;
  }

  /** Returns the entry point for RPC from Java interfaces, and for the address book. */
  public RpcSystem rpc() {
    return RpcSystem.of(peer);
  }

  /**
   * Returns whether this service keeps a topic, lists it in {@code kaiku.durable.topics}, or has
   * heard another service announce that it keeps it. A topic that was created at run time counts
   * once this service has used, found or listed it.
   */
  public boolean isDurable(String topic) {
    return peer.runtime().durable().isDurable(topic);
  }

  /**
   * Returns the names of the {@linkplain #isDurable durable} topics that this service keeps, has
   * settings for or uses, in their natural order. The network may have more, because keepers
   * announce only a hash of each name; {@link TopicCatalogue#list} returns all ordered topics.
   */
  public List<String> durableTopics() {
    return Stream.concat(
            peer.runtime().durableModule().configuredTopics(),
            peer.topics().stream().map(Topic::name).filter(this::isDurable))
        .distinct()
        .sorted()
        .toList();
  }

  /**
   * Returns why the store of the topics that this service keeps has failed, if it has. The service
   * then refuses their events, so its health check should fail. It reopens the store by itself,
   * after which the result is empty again. A disk or a database that does not respond for about
   * eight seconds is a failure too, but a full disk is not.
   */
  public Optional<String> storeFailure() {
    return peer.runtime().durableModule().storeFailure();
  }

  /** Returns the peer ID of this service, which subscribers see as {@link Event#from}. */
  public String id() {
    return peer.id().toString();
  }

  /** Returns the underlying peer, for substreams, raw topics and discovery. */
  public Peer peer() {
    return peer;
  }

  /**
   * Stops the bus gracefully. Running calls end, queue groups pass their work on, pending events
   * are sent, and handlers finish their buffered events, within {@code
   * kaiku.streams.shutdown-timeout}. Events that remain then are dropped and logged. A handler may
   * call this method, and is then not waited for. Idempotent.
   *
   * @return a stage that completes when the bus has stopped; it never fails
   */
  public CompletionStage<Done> stop() {
    return peer.stop();
  }

  /** Calls {@link #stop} and blocks until the bus has stopped, like {@link Peer#close}. */
  @Override
  public void close() {
    peer.close();
  }
}
