package io.kaiku.lab.bench.store;

import io.kaiku.app.peer.CommandFutures;
import io.kaiku.durable.actor.CatalogueClient;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.lab.bench.worker.Payload;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventBusBuilder;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.codec.Codec;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.CompletionStage;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;

/** An event bus with durable topics, which it may also keep. */
final class KaikuLog implements LogClient {
  private static final long CATALOGUE_TIMEOUT_S = 120;

  private final TopicSet topicSet;
  private final EventBus bus;
  private final List<String> keepers;
  private List<DurableTopic<Bytes>> topics = List.of();
  private boolean usesKeys;

  /** Starts a bus whose settings list the keepers at these addresses. */
  KaikuLog(EventBusBuilder builder, TopicSet topicSet, List<String> keepers) {
    this.topicSet = topicSet;
    this.keepers = keepers;
    bus = builder.startBlocking();
  }

  /** Founds a group whose leader is in this keeper's data centre, which is the first one. */
  void found(List<String> dataCentres) throws MalformedException {
    var places = new TreeMap<PeerId, String>();
    for (int i = 0; i < keepers.size(); i++) {
      places.put(Multiaddr.parse(keepers.get(i)).peerId().orElseThrow(), dataCentres.get(i));
    }
    var plan = new GroupPlan(places, dataCentres.getFirst());
    CommandFutures.await(
        catalogue().found(bus.peer().id(), plan, progress -> {}),
        "founding the group",
        CATALOGUE_TIMEOUT_S);
  }

  /** Creates the topics in this keeper's catalogue. */
  void declare() {
    for (String name : topicSet.names()) {
      CommandFutures.await(
          catalogue().declare(name, UnaryOperator.identity(), List.of()),
          "creating " + name,
          CATALOGUE_TIMEOUT_S);
    }
  }

  private CatalogueClient catalogue() {
    return bus.peer().runtime().durableModule().catalogue();
  }

  /** Returns the bytes that all open connections have sent. */
  long bytesSent() {
    return bus.peer().runtime().handle().swarm().peers().stream()
        .flatMap(peer -> peer.connections().stream())
        .mapToLong(connection -> connection.stats().bytesOut())
        .sum();
  }

  /** Returns the number of connections to the keepers that do not use the given addresses. */
  long bypasses() {
    return bus.peer().peers().toCompletableFuture().join().stream()
        .filter(peer -> keepers.stream().anyMatch(keeper -> keeper.endsWith("/" + peer.id())))
        .flatMap(
            peer -> peer.connections().stream().map(link -> link.address().withPeerId(peer.id())))
        .filter(address -> !keepers.contains(address.toString()))
        .count();
  }

  @Override
  public KaikuTables tables() {
    return new KaikuTables(bus);
  }

  TableContender contender() {
    return new TableContender(bus);
  }

  /** Gives later events the keys that a {@link KeyedReadBack} expects. */
  void useKeys() {
    usesKeys = true;
  }

  @Override
  public void createTopics() {
    topics =
        topicSet.names().stream().map(name -> bus.topic(name, Codec.bytes()).durable()).toList();
  }

  @Override
  public CompletionStage<?> publish(int topic, List<byte[]> payloads) {
    for (byte[] payload : payloads.subList(0, payloads.size() - 1)) {
      // The bus logs a failure, and the subscriber counts the event as missed.
      var unused = publishOne(topic, payload);
    }
    return publishOne(topic, payloads.getLast());
  }

  private CompletionStage<?> publishOne(int topic, byte[] payload) {
    Meta meta =
        usesKeys ? Meta.key("k" + KeyedReadBack.keyOf(Payload.sequence(payload, 0))) : Meta.none();
    return topics
        .get(topic)
        .publish(
            Bytes.wrap(payload),
            topicSet.hasIds() ? meta.header(TopicSpec.ID_HEADER, TopicSet.idOf(payload)) : meta);
  }

  @Override
  public long storedByAll(long acknowledged) {
    var statuses = topics.stream().map(DurableTopic::status).toList();
    return statuses.stream()
        .mapToLong(status -> leastEvents(status.toCompletableFuture().join()))
        .sum();
  }

  private static long leastEvents(LogStatus status) {
    return status.keepers().stream().mapToLong(LogStatus.Keeper::events).min().orElseThrow();
  }

  @Override
  public void subscribe(String name, Handler handler) {
    subscribe(name, 1, handler);
  }

  /** Subscribes with a handler that runs for several keys at a time. */
  void subscribe(String name, int concurrency, Handler handler) {
    for (int topic = 0; topic < topicSet.count(); topic++) {
      var unused = consume(topic, name, concurrency, handler);
    }
  }

  /** Subscribes to some topics, and waits until the subscriptions exist. */
  void subscribeToShare(int share, int shares, Handler handler) {
    IntStream.range(0, topicSet.count())
        .filter(topic -> topic % shares == share)
        .mapToObj(topic -> consume(topic, "idle", 1, handler))
        .toList()
        .forEach(ready -> CommandFutures.await(ready, "subscribing", CATALOGUE_TIMEOUT_S));
  }

  private CompletionStage<?> consume(int topic, String name, int concurrency, Handler handler) {
    return bus.topic(TopicSet.nameOf(topic), Codec.bytes())
        .durable()
        .consumer(name)
        .concurrency(concurrency)
        .start(
            message -> {
              Bytes payload = message.value();
              handler.on(topic, payload.array(), payload.offset(), payload.size());
            })
        .ready();
  }
}
