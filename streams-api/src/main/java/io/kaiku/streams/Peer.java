package io.kaiku.streams;

import io.kaiku.discovery.mdns.actor.MdnsModule;
import io.kaiku.discovery.pex.actor.PeerExchangeModule;
import io.kaiku.discovery.rendezvous.actor.RendezvousModule;
import io.kaiku.gossipsub.actor.GossipsubModule;
import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.identify.actor.IdentifyModule;
import io.kaiku.identify.actor.PingModule;
import io.kaiku.identify.core.IdentifyEvent.Identified;
import io.kaiku.identify.core.IdentifyMessage;
import io.kaiku.kademlia.actor.KademliaModule;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.StreamThreads;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.streams.datagram.DatagramProtocols;
import io.kaiku.streams.datagram.PeerDatagrams;
import io.kaiku.streams.internal.AddressParser;
import io.kaiku.streams.internal.StreamsConfig;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.flow.Blocking;
import io.kaiku.streams.overlay.OverlayMonitor;
import io.kaiku.streams.topic.Handed;
import io.kaiku.streams.topic.Router;
import io.kaiku.streams.topic.Topic;
import io.kaiku.streams.topic.TopicRules;
import io.kaiku.streams.topic.Topics;
import io.kaiku.swarm.peers.Provenance;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.apache.pekko.Done;
import org.apache.pekko.NotUsed;
import org.apache.pekko.actor.ExtendedActorSystem;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.dispatch.MonitorableThreadFactory;
import org.apache.pekko.stream.Attributes;
import org.apache.pekko.stream.Materializer;
import org.apache.pekko.stream.SystemMaterializer;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One peer of a libp2p network: an identity that opens and accepts substreams, takes part in topics
 * and knows other peers. Thread-safe; nothing blocks but what says so. Stages fail with {@link
 * KaikuException}, and what follows on them runs on virtual threads, so it may block.
 */
public final class Peer implements AutoCloseable {

  private static final Logger LOG = LoggerFactory.getLogger(Peer.class);

  /** A substream that is opened for a stream which has ended meanwhile must be ended, too. */
  private static final Attributes RUN_EVEN_IF_CANCELLED =
      Attributes.apply(Attributes.nestedMaterializationCancellationPolicyPropagateToNested());

  /** How long it takes to hear of the peers that a seed knows, and of their topics. */
  private static final long ACQUAINTANCE_MS = 3_000;

  /** Those that have something of one name, at most. */
  private static final int MAX_FOUND = 20;

  private final SharedRuntime ground;
  private final PeerHandle handle;
  private final Protocols protocols;
  private final ReloadableSettings settings;
  private final SeedDialer seeds;

  /** The direct peers of gossipsub, which are kept connected as seeds are. */
  private final SeedDialer direct;

  private final RemotePeerView peers;
  private final Topics topics;
  private final DataCentreResolver labels;
  private final SortedMap<String, Dht> dhts = new TreeMap<>();
  private final DatagramProtocols datagrams;
  private final Routing<PeerId> routing;
  private final OverlayMonitor overlay;
  private final long closeMs;
  private final DataCentreMetrics dataCentres;
  private final List<Runnable> gauges = new ArrayList<>();
  private final Map<String, Counters> counters = new ConcurrentHashMap<>();
  private final AtomicBoolean stopping = new AtomicBoolean();
  private final CompletableFuture<Done> ended = new CompletableFuture<>();

  /** The protocols of a peer. */
  record Protocols(
      IdentifyModule identify,
      PingModule ping,
      PeerExchangeModule peers,
      GossipsubModule gossipsub,
      SortedMap<String, KademliaModule> dhts,
      Optional<MdnsModule> lan,
      Optional<RendezvousModule> rendezvous,
      Reach.Modules reach) {
    List<ProtocolModule<?>> all() {
      List<ProtocolModule<?>> all = new ArrayList<>(List.of(identify, ping, peers, gossipsub));
      all.addAll(dhts.values());
      lan.ifPresent(all::add);
      rendezvous.ifPresent(all::add);
      all.addAll(reach.all());
      return all;
    }
  }

  Peer(
      SharedRuntime ground,
      PeerHandle handle,
      Protocols protocols,
      List<List<Multiaddr>> seeds,
      ReloadableSettings settings,
      StreamsConfig config,
      UnaryOperator<Routing<PeerId>> routing,
      String name) {
    this.ground = ground;
    this.handle = handle;
    this.protocols = protocols;
    this.settings = settings;
    this.seeds = SeedDialer.start(handle, config, seeds);
    this.peers = new RemotePeerView(handle);
    this.labels = new DataCentreResolver(handle, protocols.peers(), config.labelsMs());
    PubSub pubSub = protocols.gossipsub().pubSub(handle);
    pubSub.setDataCentres(labels::others);
    this.topics = new Topics(pubSub, Metrics.peerTag(id()), config, counters("bus"));
    protocols.dhts().forEach((named, module) -> dhts.put(named, new Dht(module, handle)));
    this.datagrams = new DatagramProtocols(handle.swarm(), counters("datagrams"));
    this.routing =
        routing.apply(
            peer ->
                Source.from(dhts.values())
                    .flatMapMerge(MAX_FOUND, dht -> dht.findPeer(peer).onErrorComplete()));
    this.overlay =
        new OverlayMonitor(
            handle,
            pubSub,
            topics,
            new RemotePeer.Labels(
                name, protocols.peers().dataCentre(), protocols.identify().agentVersion()),
            protocols.peers().directory()::size,
            config.overlay());
    this.direct =
        SeedDialer.start(
            handle, config, pubSub.settings().direct().stream().map(List::of).toList());
    this.closeMs = config.closeMs();
    this.dataCentres = new DataCentreMetrics(handle, labels);
    gauges.addAll(reach().gauges());
    gauges.add(
        Metrics.gauge(
            MetricNames.DHT_SERVERS,
            Map.of("peer", Metrics.peerTag(id())),
            () ->
                protocols.dhts().values().stream()
                    .mapToInt(KademliaModule::routingTableSize)
                    .sum()));
    expectPeers();
  }

  /** Begins to describe a peer. */
  public static PeerBuilder builder() {
    return new PeerBuilder();
  }

  /** Who this is. */
  public PeerId id() {
    return handle.id();
  }

  /** Where others can dial this peer, each address ending in its PeerId. */
  public List<Multiaddr> addresses() {
    return handle.self().advertisedAddresses().stream()
        .map(address -> address.withPeerId(id()))
        .toList();
  }

  /** Where others reach this peer, and how: its NAT, its relays, the holes that it has punched. */
  public Reach reach() {
    return new Reach(protocols.reach(), handle);
  }

  /**
   * The ActorSystem it lives in, for running streams. They may block, unless it is one that the
   * peer was given.
   */
  public ActorSystem<?> system() {
    return ground.system();
  }

  /**
   * Connects to a peer, whose address is known or can be found, unless it is connected. Completes
   * when the peer has let us in, as do the other methods of this name.
   */
  public CompletionStage<PeerId> connect(PeerId peer) {
    return connected(found(peer, () -> handle.swarm().dial(peer)), peer.toString());
  }

  /** Tries again wherever somebody says that the peer is, if it could not be reached. */
  private <T> CompletionStage<T> found(PeerId peer, Supplier<CompletionStage<T>> attempt) {
    CompletionStage<T> first = attempt.get();
    return first.exceptionallyCompose(
        cause ->
            isUnreachable(cause)
                ? routing
                    .find(peer)
                    .onErrorComplete()
                    .filter(located -> !located.addresses().isEmpty())
                    .mapAsync(1, located -> attempted(attempt, located))
                    .mapConcat(ended -> ended)
                    .concat(Source.single(first))
                    .runWith(Sink.head(), system())
                    .thenCompose(Function.identity())
                : first);
  }

  /** Goes there; nothing if the peer cannot be reached there either. */
  private <T> CompletionStage<List<CompletionStage<T>>> attempted(
      Supplier<CompletionStage<T>> attempt, Located located) {
    remember(located);
    CompletionStage<T> next = attempt.get();
    return next.handle(
        (reached, failure) ->
            failure != null && isUnreachable(failure) ? List.of() : List.of(next));
  }

  private void remember(Located located) {
    handle
        .peerstore()
        .update(
            (store, nowMs) ->
                store.add(located.peer(), located.addresses(), Provenance.PEER_EXCHANGE, nowMs));
  }

  private static boolean isUnreachable(Throwable cause) {
    return SwarmException.causeOf(cause) instanceof SwarmException.DialFailed;
  }

  /**
   * Where a peer can be dialed, as whatever exists finds it: the addresses that are known, the
   * local network, the DHT. {@link #connect} and {@link #open} do this by themselves.
   */
  public Source<Located, NotUsed> find(PeerId peer) {
    Routing<PeerId> book =
        sought ->
            located(
                sought,
                "address book",
                handle.peerstore().ask((store, nowMs) -> store.addresses(sought, nowMs)));
    Routing<PeerId> lan =
        sought ->
            located(
                sought,
                "lan",
                CompletableFuture.completedFuture(
                    protocols.lan().map(found -> found.addresses(sought)).orElse(List.of())));
    return book.parallel(lan).parallel(routing).find(peer);
  }

  /** Who is on the local network now, if the peer looks there ({@link PeerBuilder#lan}). */
  public List<Located> lan() {
    return protocols.lan().stream()
        .flatMap(
            found ->
                found.peers().stream().map(peer -> new Located(peer, found.addresses(peer), "lan")))
        .toList();
  }

  private static Source<Located, NotUsed> located(
      PeerId peer, String by, CompletionStage<List<Multiaddr>> addresses) {
    return Source.completionStage(addresses)
        .filterNot(List::isEmpty)
        .map(found -> new Located(peer, found, by))
        .mapMaterializedValue(asked -> NotUsed.getInstance());
  }

  /**
   * Finds the DHT providers of a name or a CID ({@link Dht#provide}). A CID is looked up both as
   * {@link Dht#contentKey} and as {@link Dht#keyOf}.
   */
  public Source<Located, NotUsed> find(String name) {
    var keys = Stream.of(Dht.contentKey(name), Dht.keyOf(name)).distinct().toList();
    return Source.from(dhts.values())
        .mapConcat(dht -> keys.stream().map(key -> dht.findProviders(key, MAX_FOUND)).toList())
        .flatMapMerge(MAX_FOUND, providers -> providers.onErrorComplete());
  }

  /** Connects to whoever answers at an address; if it ends in {@code /p2p/…}, only to that peer. */
  public CompletionStage<PeerId> connect(Multiaddr address) {
    return connected(handle.swarm().dial(address), address.toString());
  }

  /** The same for an address as people write it: a multiaddr, or {@code host:port}. */
  public CompletionStage<PeerId> connect(String address) {
    return connected(handle.swarm().dial(AddressParser.dialAddresses("connect", address)), address);
  }

  /** Closes all connections to a peer. */
  public void disconnect(PeerId peer) {
    disconnect(peer, ErrorCode.NO_ERROR);
  }

  /**
   * Closes all connections to a peer, and tells it why.
   *
   * @param code as that of {@link PeerSubstream#reset}
   */
  public void disconnect(PeerId peer, ErrorCode code) {
    handle.swarm().disconnect(peer, new Reason(code, "the user asked for it"));
  }

  /**
   * Keeps the connections to a peer when there are too many and some are closed ({@code
   * kaiku.swarm.connections}), as those to seeds are kept, until the registration is closed.
   */
  public Registration protect(PeerId peer) {
    return handle.swarm().protect(peer)::close;
  }

  /**
   * Completes when a first seed is connected; fails when each of them has failed once, or no other
   * peer was given as one.
   */
  public CompletionStage<PeerId> seeded() {
    return ApiFutures.translated(seeds.first(), KaikuException.Unreachable::new);
  }

  /** Puts other peers in the place of the seeds; who is connected stays so. */
  public void seeds(String... addresses) {
    seeds.replace(
        Arrays.stream(addresses)
            .map(address -> AddressParser.dialAddresses("seeds", address))
            .toList());
  }

  /** The settings below {@code kaiku} that it runs with, as JSON writes their values. */
  public SortedMap<String, String> settings() {
    return settings.holding();
  }

  /**
   * Reads {@code application.conf} again, or the file that the system property {@code config.file}
   * names, and has the limits and the lists of the gater hold that it has, and the members that
   * their files have.
   *
   * @return the settings below {@code kaiku} that are others than those that the peer runs with,
   *     and whether they hold now or after a restart
   * @throws KaikuException.Misconfigured if one cannot work; then nothing has changed
   */
  public SortedMap<String, Boolean> reload() {
    return settings.reload(
        changed -> {
          handle.reloadMembers();
          handle.reload(changed);
        });
  }

  /**
   * Opens a substream, dialing the peer if it is not connected. If there is one protocol to choose
   * from, and the peer has told that it speaks it, nobody waits for its consent: a refusal then
   * ends the substream with {@code PROTOCOL_NEGOTIATION_FAILED}.
   *
   * @param protocols from most to least wanted, at least one
   */
  public CompletionStage<PeerSubstream> open(PeerId peer, String... protocols) {
    List<String> wanted = List.of(protocols);
    return ApiFutures.translated(
        found(peer, () -> handle.swarm().open(peer, wanted)).thenApply(PeerSubstream::new),
        cause -> new KaikuException.SubstreamFailed(peer, wanted, cause));
  }

  /**
   * {@link #open} also where a relay leads to the peer that limits time and bytes, as most do: 128
   * KiB each way and two minutes, after which the substream is reset.
   */
  public CompletionStage<PeerSubstream> openLimited(PeerId peer, String... protocols) {
    List<String> wanted = List.of(protocols);
    return ApiFutures.translated(
        found(peer, () -> handle.swarm().dial(peer))
            .thenCompose(way -> handle.swarm().openConnected(peer, wanted))
            .thenApply(PeerSubstream::new),
        cause -> new KaikuException.SubstreamFailed(peer, wanted, cause));
  }

  /** {@link #open} as a flow that opens a substream whenever it is run. */
  public Flow<ByteString, ByteString, CompletionStage<PeerSubstream>> flow(
      PeerId peer, String... protocols) {
    return Flow.fromMaterializer(
            (materializer, attributes) -> {
              CompletionStage<PeerSubstream> opened = open(peer, protocols);
              return Flow.completionStageFlow(opened.thenApply(PeerSubstream::flow))
                  .addAttributes(RUN_EVEN_IF_CANCELLED)
                  .mapMaterializedValue(unused -> opened);
            })
        .mapMaterializedValue(stage -> stage.thenCompose(Function.identity()));
  }

  /**
   * Serves a protocol with a flow for each inbound substream: it gets what the remote peer sends,
   * and what it emits is sent.
   *
   * @param handler makes the flow for the peer at the other end; what it throws, or the flow fails
   *     with, resets the substream and is logged, unless that is a {@link SubstreamResetException}
   * @throws KaikuException.AlreadyServed if the protocol is served already
   */
  public Registration handle(
      String protocol, Function<PeerId, Flow<ByteString, ByteString, ?>> handler) {
    Materializer materializer = SystemMaterializer.get(system()).materializer();
    LogThrottle complaints = new LogThrottle(); // for a remote peer may cause as many as it likes
    Consumer<Throwable> failed =
        cause -> {
          if (!(cause instanceof SubstreamResetException)
              && complaints.record(1, System.currentTimeMillis()) > 0) {
            LOG.warn("a flow of {} failed; the substream is reset", protocol, cause);
          }
        };
    return accept(
        substream -> {
          Flow<ByteString, ByteString, ?> flow = handler.apply(substream.peer());
          NotUsed unused = substream.flow(failed).join(flow).run(materializer);
        },
        protocol);
  }

  /**
   * Takes the inbound substreams of protocols as they are. The handler is called on a virtual
   * thread, and what it throws resets the substream.
   *
   * @throws KaikuException.AlreadyServed if one of the protocols is served already
   */
  public Registration accept(Consumer<PeerSubstream> handler, String... protocols) {
    List<String> served = Arrays.asList(protocols.clone());
    try {
      return handle
              .swarm()
              .handle(served, substream -> ApiFutures.aside(() -> accept(handler, substream)))
          ::close;
    } catch (IllegalStateException e) {
      throw new KaikuException.AlreadyServed(served, e);
    }
  }

  /**
   * Opens a way for datagrams of a protocol to a peer, which is dialed if it is not connected.
   *
   * @return a way that ends with {@code PROTOCOL_NEGOTIATION_FAILED} if the peer takes none of this
   *     protocol
   */
  public CompletionStage<PeerDatagrams> openDatagrams(PeerId peer, String protocol) {
    List<String> control = List.of(DatagramProtocols.CONTROL);
    return ApiFutures.translated(
        found(peer, () -> handle.swarm().open(peer, control))
            .thenApply(opened -> datagrams.begin(opened, protocol)),
        cause -> new KaikuException.SubstreamFailed(peer, control, cause));
  }

  /**
   * Takes the datagrams of a protocol: the handler is called on a virtual thread for each way that
   * another peer opens, and may also send by it.
   *
   * @throws KaikuException.AlreadyServed if the protocol is served already
   */
  public Registration acceptDatagrams(Consumer<PeerDatagrams> handler, String protocol) {
    try {
      return datagrams.serve(protocol, handler)::close;
    } catch (IllegalStateException e) {
      throw new KaikuException.AlreadyServed(List.of(protocol), e);
    }
  }

  private static void accept(Consumer<PeerSubstream> handler, Substream substream) {
    try {
      handler.accept(new PeerSubstream(substream));
    } catch (RuntimeException | Error thrown) {
      LOG.warn("a handler of {} threw; the substream is reset", substream.protocol(), thrown);
      substream.reset(ErrorCode.NO_ERROR);
    }
  }

  /** A topic with the rules of {@code kaiku.gossipsub.topic}, or those it was given before. */
  public Topic topic(String name) {
    return topics.get(name);
  }

  /**
   * A topic with these rules, on which all its peers must agree.
   *
   * <p>The rules outlive subscriptions. Once more than {@code
   * kaiku.gossipsub.limits.peer.max-topics} unused topics have rules, those of the least recently
   * used are released: the returned object still applies them, but {@link #topic(String)} no longer
   * finds them.
   *
   * @throws KaikuException.TopicRefused if it has other rules already
   */
  public Topic topic(String name, TopicRules rules) {
    return topics.get(name, rules);
  }

  /** What gossipsub thinks of other peers. */
  public Router router() {
    return topics.router();
  }

  /**
   * Returns the topics of this peer, sorted by name: those with a subscription or a registration,
   * and the most recent of those that have rules, were published to, or were only looked up. Any
   * other topic is released when its last subscription or registration is closed.
   */
  public List<Topic> topics() {
    return topics.all();
  }

  /**
   * Reads the files of network keys and of members again, which otherwise is done some seconds
   * after they change, and closes the connections of those who may not connect any more. Blocks.
   *
   * @throws KaikuException.Misconfigured if one cannot be used; then what it said before still
   *     holds
   */
  public void reloadMembers() {
    try {
      handle.reloadMembers();
    } catch (UnusableFileException e) {
      throw KaikuException.Misconfigured.of(e);
    }
  }

  /**
   * The DHT that it takes part in.
   *
   * @throws KaikuException.Misconfigured if it takes part in none
   */
  public Dht dht() {
    return dht("");
  }

  /**
   * One of those that stand below {@code kaiku.dht.more}.
   *
   * @throws KaikuException.Misconfigured if there is none of this name, or it is off
   */
  public Dht dht(String name) {
    Dht named = dhts.get(name);
    if (named == null) {
      throw name.isEmpty()
          ? new KaikuException.Misconfigured(
              "kaiku.dht.mode", "this peer takes part in no DHT", "set it to client or server")
          : new KaikuException.Misconfigured(
              "kaiku.dht.more." + name,
              "this peer takes part in no DHT of the name " + name,
              "add it, with a mode and a protocol");
    }
    return named;
  }

  /** The whole overlay, as its members tell of it. */
  public OverlayMonitor overlay() {
    return overlay;
  }

  /** Counters in Kamon, tagged with this peer and {@code module}, which end with the peer. */
  public Counters counters(String module) {
    return counters.computeIfAbsent(module, name -> Metrics.events(Metrics.peerTag(id()), name));
  }

  /**
   * Pings a peer, which is dialed if it is not connected.
   *
   * @param interval from the end of one ping to the beginning of the next
   * @param each told of every round trip, or of the reason or of the reason why there was none; on
   *     a virtual thread
   * @return when all are over, failed pings included
   */
  public CompletionStage<PingSummary> ping(
      PeerId peer, int count, Duration interval, Consumer<PingResult> each) {
    List<Duration> roundTrips = new ArrayList<>();
    Consumer<PingModule.Result> heard =
        result -> {
          switch (result) {
            case PingModule.Result.Pong(Duration roundTrip) -> {
              roundTrips.add(roundTrip);
              each.accept(new PingResult.Pong(roundTrip));
            }
            case PingModule.Result.Failed(String reason) ->
                each.accept(new PingResult.Failed(reason));
          }
        };
    return ApiFutures.translated(
        protocols
            .ping()
            .ping(handle, peer, count, interval, heard)
            .thenApply(over -> PingSummary.of(roundTrips, count)),
        cause -> new KaikuException.Unanswered("kaiku.ping.deadline", "ping to " + peer, cause));
  }

  /** Asks a peer who it is, dialing it if it is not connected. */
  public CompletionStage<Identification> identify(PeerId peer) {
    return ApiFutures.translated(
        connect(peer)
            .thenCompose(found -> protocols.identify().identify(handle, found))
            .thenApply(Peer::identification),
        cause ->
            new KaikuException.Unanswered("kaiku.identify.deadline", "identify to " + peer, cause));
  }

  /** All other peers that are known, connected or not. */
  public CompletionStage<List<RemotePeer>> peers() {
    return peers.all();
  }

  /** The data centre that a peer says it runs in, signed; empty if it is not known. */
  public String dataCentre(PeerId peer) {
    return labels.of(peer);
  }

  /**
   * The data centres of several peers. Of those that have just connected it waits for what they
   * say, up to {@code kaiku.streams.publish.labels}; those that say nothing are left out.
   */
  public CompletionStage<SortedSet<String>> dataCentres(Collection<PeerId> peers) {
    return labels.of(peers);
  }

  /** The data centres that a message has reached, directly or through others. */
  public CompletionStage<SortedSet<String>> dataCentres(Handed message) {
    return labels
        .of(message.received())
        .thenApply(
            direct -> {
              SortedSet<String> all = new TreeSet<>(direct);
              all.addAll(message.beyond());
              return all;
            });
  }

  /**
   * Tells of peers that connect and disconnect, those connected now first; one call at a time, on a
   * virtual thread.
   */
  public Registration onPeers(Consumer<PeerChange> listener) {
    return peers.watch(listener);
  }

  /**
   * Stops in order: events on their way are handed over within a bound, then protocols say goodbye
   * and connections are closed, and with them the substreams that this peer has opened: wait for
   * what they are still to send. Idempotent.
   */
  public CompletionStage<Done> stop() {
    if (stopping.compareAndSet(false, true)) {
      overlay.stop();
      var unused =
          topics
              .drain(Thread.currentThread(), closeMs)
              .thenCompose(
                  drained -> {
                    seeds.stop();
                    direct.stop();
                    datagrams.stop();
                    return handle.stop();
                  })
              .handle((done, failure) -> done)
              .thenCompose(
                  done -> {
                    labels.stop();
                    return ground.release();
                  })
              .whenComplete(
                  (done, failure) -> {
                    counters.values().forEach(Counters::remove);
                    topics.hide();
                    dataCentres.close();
                    gauges.forEach(Runnable::run);
                    ApiFutures.aside(() -> ended.complete(Done.getInstance()));
                  });
    }
    return ended.copy();
  }

  /** Completes when the peer has stopped, exceptionally if that was not asked for. */
  public CompletionStage<Done> stopped() {
    return ApiFutures.translated(
        handle.stopped(), cause -> new KaikuException.Stopped(String.valueOf(cause.getMessage())));
  }

  /**
   * {@link #stop}, and waits for it; but not on a thread of the peer's own streams, connections or
   * ActorSystem, which end with it.
   */
  @Override
  public void close() {
    CompletionStage<Done> stopped = stop();
    if (!endsWithPeer(Thread.currentThread())) {
      var unused = Blocking.join(stopped);
    }
  }

  /** Returns whether stopping waits for this thread, which therefore cannot wait for the stop. */
  private boolean endsWithPeer(Thread thread) {
    if (thread.isVirtual()) {
      return thread.getName().equals(StreamThreads.NAME);
    }
    if (thread.getClass().getSimpleName().equals("FastThreadLocalThread")) {
      return thread.getName().startsWith("kaiku-"); // one of our Netty event loops
    }
    // An ActorSystem installs its own exception handler on every thread that it creates.
    return ground.ownsSystem()
        && system().classicSystem() instanceof ExtendedActorSystem classic
        && classic.threadFactory() instanceof MonitorableThreadFactory threads
        && threads.exceptionHandler().equals(thread.getUncaughtExceptionHandler());
  }

  private CompletionStage<PeerId> connected(CompletionStage<Connection> dialed, String whom) {
    return ApiFutures.translated(
        dialed.thenCompose(this::letIn), cause -> new KaikuException.Unreachable(whom, cause));
  }

  /** Waits until the other side has said who it is, for a refusal comes after the handshake. */
  private CompletionStage<PeerId> letIn(Connection dialed) {
    PeerId peer = dialed.remotePeer();
    if (handle.swarm().peer(peer).filter(PeerState::identified).isPresent()) {
      return CompletableFuture.completedStage(peer);
    }
    return protocols
        .identify()
        .identify(handle, peer)
        .thenApply(said -> peer)
        .exceptionallyCompose(silent -> dialed.ping().thenApply(roundTrip -> peer))
        .exceptionallyCompose(
            closed ->
                handle.swarm().peer(peer).stream()
                    .flatMap(state -> state.connections().stream())
                    .filter(way -> way.id() != dialed.id()) // as when both dial at the same time
                    .findFirst()
                    .map(way -> way.ping().thenApply(roundTrip -> peer))
                    .orElse(CompletableFuture.failedStage(closed)));
  }

  /**
   * While a peer looks for its network, what nobody hears waits for the peers that are to come: a
   * moment after the first seed has answered, or when none does, those that are there are all.
   */
  private void expectPeers() {
    topics.expectPeers(true);
    Runnable over = () -> topics.expectPeers(false);
    var unused =
        seeds
            .first()
            .whenComplete(
                (seed, failure) -> {
                  if (failure == null) {
                    var unusedAlarm = handle.tools().alarms().in(ACQUAINTANCE_MS, over);
                  } else {
                    over.run();
                  }
                });
  }

  private static Identification identification(Identified said) {
    IdentifyMessage message = said.message();
    return new Identification(
        said.peer(),
        Objects.requireNonNullElse(message.agentVersion(), ""),
        Objects.requireNonNullElse(message.protocolVersion(), ""),
        message.protocols(),
        said.addresses(),
        new Identification.Observed(
            Optional.ofNullable(message.observedAddress()), message.signedPeerRecord() != null));
  }
}
