package io.kaiku.streams;

import io.kaiku.identify.actor.PingModule;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.SiteAddress;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.Slot;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.protocol.ProtocolInUseException;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.swarm.Authorizers;
import io.kaiku.node.swarm.Tolls;
import io.kaiku.shaping.MeteredSubstream;
import io.kaiku.streams.datagram.PeerDatagrams;
import io.kaiku.streams.internal.AddressParser;
import io.kaiku.streams.internal.ReloadableSettings;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.flow.Blocking;
import io.kaiku.streams.internal.flow.ContextFuture;
import io.kaiku.streams.internal.peer.PeerRuntime;
import io.kaiku.streams.overlay.OverlayMonitor;
import io.kaiku.streams.topic.Handed;
import io.kaiku.streams.topic.Router;
import io.kaiku.streams.topic.Topic;
import io.kaiku.streams.topic.TopicRules;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.apache.pekko.Done;
import org.apache.pekko.NotUsed;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.stream.Attributes;
import org.apache.pekko.stream.Materializer;
import org.apache.pekko.stream.SystemMaterializer;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A libp2p peer: an identity that opens and accepts substreams, exchanges datagrams, publishes and
 * subscribes to topics, and discovers other peers. If you only need typed events, {@code EventBus}
 * is simpler.
 *
 * <pre>{@code
 * try (Peer server = Peer.builder().listen("127.0.0.1:0").startBlocking();
 *     Peer client = Peer.builder().startBlocking()) {
 *   server.handle("/echo/1.0.0", remote -> Flow.of(ByteString.class));
 *   client.connect(server.addresses().getFirst()).toCompletableFuture().join();
 *
 *   ByteString reply =
 *       Source.single(ByteString.fromString("hello"))
 *           .via(client.flow(server.id(), "/echo/1.0.0"))
 *           .runFold(ByteString.emptyByteString(), ByteString::concat, client.system())
 *           .toCompletableFuture()
 *           .join();
 * }
 * }</pre>
 *
 * <h2>Threading</h2>
 *
 * <p>This class is thread-safe. No method blocks unless its documentation says so. Handlers,
 * listeners and the callbacks of returned stages run on virtual threads, never on an event loop or
 * in an actor, so they may block and may close the peer.
 *
 * <h2>Errors</h2>
 *
 * <p>Returned stages fail with a {@link KaikuException}, whose message gives the cause and the
 * remedy.
 */
public final class Peer implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Peer.class);

  /** Runs a nested flow even if its stream has ended, so that the new substream is closed. */
  private static final Attributes RUN_EVEN_IF_CANCELLED =
      Attributes.apply(Attributes.nestedMaterializationCancellationPolicyPropagateToNested());

  private final PeerRuntime runtime;
  private final PeerHandle handle;
  private final ReloadableSettings settings;
  private final StartPlan plan;
  private final PeerRuntime.Options started;
  private final SortedMap<String, Dht> dhts = new TreeMap<>();
  private final PeerFinder finder;
  private final PeerConnector connector;
  private final RemotePeerView remotePeers;
  private final Reach reach;

  Peer(
      PeerRuntime runtime,
      ReloadableSettings settings,
      StartPlan plan,
      PeerRuntime.Options started,
      UnaryOperator<Routing<PeerId>> routing) {
    this.runtime = runtime;
    this.handle = runtime.handle();
    this.settings = settings;
    this.plan = plan;
    this.started = started;
    runtime.durableModule().keptTopics().forEach(runtime.assumedNames()::checkTopic);
    runtime.protocols().dhts().forEach((name, module) -> dhts.put(name, new Dht(module, handle)));
    this.finder = new PeerFinder(runtime, dhts.values(), routing);
    this.connector = new PeerConnector(runtime, finder.routing());
    this.remotePeers = new RemotePeerView(handle);
    this.reach = new Reach(runtime);
    Standby.addGauges(runtime);
    runtime.startServices(
        connector::dial, () -> runtime.seeds().first().thenCompose(this::connect));
  }

  /** Returns a new builder. */
  public static PeerBuilder builder() {
    return new PeerBuilder();
  }

  /**
   * Returns the running parts of this peer. It is for Kaiku's own modules, and is not API.
   *
   * @hidden
   */
  @SuppressWarnings("InvalidBlockTag") // Javadoc allows the tag hidden on a method.
  public PeerRuntime runtime() {
    return runtime;
  }

  /** Returns the ID of this peer, which is derived from its public key. */
  public PeerId id() {
    return handle.id();
  }

  /**
   * Returns the addresses that this peer advertises, each ending in {@code /p2p/} and its ID. The
   * list changes as the peer learns its public addresses and obtains relay reservations.
   */
  public List<Multiaddr> addresses() {
    return handle.self().advertisedAddresses().stream()
        .filter(address -> !SiteAddress.is(address))
        .map(address -> address.withPeerId(id()))
        .toList();
  }

  /** Returns the state of NAT traversal: reachability, relays and hole punches. */
  public Reach reach() {
    return reach;
  }

  /**
   * Returns the {@linkplain PeerBuilder#standby standbys} of the network, with one element for each
   * of their roles. This peer's own roles come first. Of the other standbys, at most eight are
   * listed for each role and state, and one that has died is listed for up to 15 minutes.
   */
  public List<Standby> standbys() {
    return Standby.all(runtime);
  }

  /**
   * Returns the ActorSystem of this peer, for running Pekko streams. If the peer created the
   * system, streams run on virtual threads and may block. If it was passed to {@link
   * PeerBuilder#system}, its own dispatchers apply.
   */
  public ActorSystem<?> system() {
    return runtime.system();
  }

  /**
   * Connects to a peer, unless it is connected already. If none of its known addresses works, the
   * peer is looked up with the {@linkplain PeerBuilder#routing routing}.
   *
   * @return a stage that completes with the peer's ID when it has accepted the connection, or fails
   *     with {@link KaikuException.Unreachable}
   */
  public CompletionStage<PeerId> connect(PeerId peer) {
    return connector.connect(connector.dial(peer), peer.toString());
  }

  /**
   * Connects to the peer at an address. If the address ends in {@code /p2p/…}, only that peer is
   * accepted.
   *
   * @return a stage that completes with the peer's ID when it has accepted the connection, or fails
   *     with {@link KaikuException.Unreachable}
   */
  public CompletionStage<PeerId> connect(Multiaddr address) {
    return connector.connect(handle.swarm().dial(address), address.toString());
  }

  /**
   * Connects like {@link #connect(Multiaddr)} to a multiaddr or to {@code host:port}, for which
   * both TCP and QUIC are tried.
   *
   * @throws KaikuException.Misconfigured if the address is malformed
   */
  public CompletionStage<PeerId> connect(String address) {
    return connector.connect(
        handle.swarm().dial(AddressParser.dialAddresses("connect", address)), address);
  }

  /** Closes all connections to a peer. This does not prevent it from connecting again. */
  public void disconnect(PeerId peer) {
    disconnect(peer, ErrorCode.NO_ERROR);
  }

  /**
   * Closes all connections to a peer, and sends it an error code.
   *
   * @param code a libp2p or application code, as for {@link PeerSubstream#reset}
   */
  public void disconnect(PeerId peer, ErrorCode code) {
    handle.swarm().disconnect(peer, new Reason(code, "disconnected by the application"));
  }

  /**
   * Reports that the host has changed networks. Connections that no longer work are closed within
   * about a second, instead of at their keep-alive timeout, and {@linkplain #openResumable
   * resumable substreams} continue on new ones. While there are such substreams, the peer detects a
   * new local address by itself.
   */
  public void networkChanged() {
    runtime.resumption().networkChanged();
  }

  /**
   * Exempts a peer from connection pruning ({@code kaiku.swarm.connections}) until the registration
   * is closed. Seeds are protected automatically.
   */
  public Registration protect(PeerId peer) {
    return handle.swarm().protect(peer)::close;
  }

  /**
   * Returns a stage that completes with the ID of the first seed that is connected. It fails with
   * {@link KaikuException.Unreachable} if every seed has failed once, or if no other peer is a
   * seed. Seeds are redialed regardless.
   */
  public CompletionStage<PeerId> seeded() {
    return ApiFutures.translated(runtime.seeds().first(), KaikuException.Unreachable::new);
  }

  /**
   * Replaces the seeds. Open connections are not closed.
   *
   * @param addresses as for {@link PeerBuilder#seeds}
   * @throws KaikuException.Misconfigured if an address is malformed
   */
  public void seeds(String... addresses) {
    runtime
        .seeds()
        .replace(
            Arrays.stream(addresses)
                .map(address -> AddressParser.dialAddresses("seeds", address))
                .toList());
  }

  /**
   * Looks up the addresses of a peer in the peerstore, on the local network and with the
   * {@linkplain PeerBuilder#routing routing}, concurrently. You need not call this before {@link
   * #connect} or {@link #open}.
   *
   * @return a source that performs a new lookup each time it is run
   */
  public Source<Located, NotUsed> find(PeerId peer) {
    return finder.findPeer(peer);
  }

  /**
   * Finds the DHT providers of a name or a CID ({@link Dht#provide}). A CID is looked up both as
   * {@link Dht#contentKey} and as {@link Dht#keyOf}.
   *
   * @return a source that performs a new lookup each time it is run, and emits up to 20 providers
   *     per key and DHT
   */
  public Source<Located, NotUsed> find(String name) {
    return finder.findProviders(name);
  }

  /** Returns the peers found by mDNS. It is empty unless {@link PeerBuilder#lan} is enabled. */
  public List<Located> lan() {
    return finder.lanPeers();
  }

  /** Returns a snapshot of all other known peers, whether or not they are connected. */
  public CompletionStage<List<RemotePeer>> peers() {
    return remotePeers.all();
  }

  /**
   * Notifies a listener when peers connect and disconnect, starting with those that are connected
   * now. It is called on a virtual thread, one change at a time. Its exceptions are logged.
   */
  public Registration onPeers(Consumer<PeerChange> listener) {
    return remotePeers.watch(listener);
  }

  /**
   * Opens a substream, and first connects to the peer if necessary.
   *
   * <p>If there is a single protocol to propose and the remote peer has advertised it, the stage
   * completes without waiting for the negotiation. A rejection then resets the substream with
   * {@code PROTOCOL_NEGOTIATION_FAILED}.
   *
   * @param protocols one or more protocol IDs, the preferred one first
   * @return a stage that fails with {@link KaikuException.SubstreamFailed} if the peer is
   *     unreachable, supports none of the protocols, or has only a {@linkplain #openLimited
   *     limited} connection
   */
  public CompletionStage<PeerSubstream> open(PeerId peer, String... protocols) {
    return connector.open(peer, List.of(protocols), PeerSubstream::new);
  }

  /**
   * Opens a substream like {@link #open} for a protocol whose requests may safely arrive twice, and
   * which the peer is known to serve. It waits for no negotiation, and on a resumed QUIC session
   * not even for the handshake, so the first response takes one round trip. An attacker can replay
   * what is sent before that response. If the peer rejects the protocol or the handshake fails, the
   * substream is reset.
   *
   * @return a stage that fails with {@link KaikuException.SubstreamFailed} if the peer is
   *     unreachable
   */
  public CompletionStage<PeerSubstream> openIdempotent(PeerId peer, String protocol) {
    return connector.openIdempotent(peer, protocol);
  }

  /**
   * Opens a substream like {@link #open}, but also accepts a relayed connection with limits. Most
   * relays allow 128 KiB in each direction and two minutes, after which the substream is reset.
   */
  public CompletionStage<PeerSubstream> openLimited(PeerId peer, String... protocols) {
    return connector.openLimited(peer, List.of(protocols));
  }

  /**
   * Opens a substream that outlives its connection, to a peer that has called {@link
   * #acceptResumable}. It moves from a relayed connection to a direct one, and continues after a
   * change of network or a lost connection without losing or repeating a byte. It fails if there is
   * no connection for {@code kaiku.resume.timeout}, or if either peer restarts.
   *
   * @return a stage that completes when the remote peer has accepted the substream, or fails with
   *     {@link KaikuException.SubstreamFailed}
   * @throws IllegalArgumentException if the protocol ID is empty or has more than 1,024 bytes
   */
  public CompletionStage<PeerSubstream> openResumable(PeerId peer, String protocol) {
    return ApiFutures.translated(
        runtime.resumption().streams().open(peer, protocol).thenApply(PeerSubstream::new),
        cause ->
            new KaikuException.SubstreamFailed(
                peer,
                List.of(protocol),
                cause,
                "check that the peer serves exactly this protocol with acceptResumable"));
  }

  /**
   * Returns a flow that {@linkplain #open opens} a new substream each time it is run, and then
   * behaves like {@link PeerSubstream#flow()}. It materialises to that substream.
   */
  public Flow<ByteString, ByteString, CompletionStage<PeerSubstream>> flow(
      PeerId peer, String... protocols) {
    return Flow.fromMaterializer(
            (materializer, attributes) -> {
              CompletionStage<PeerSubstream> opened = open(peer, protocols);
              return Flow.completionStageFlow(opened.thenApply(PeerSubstream::flow))
                  .addAttributes(RUN_EVEN_IF_CANCELLED)
                  .mapMaterializedValue(unused -> opened);
            })
        .mapMaterializedValue(stage -> ContextFuture.of(stage.thenCompose(Function.identity())));
  }

  /**
   * Serves a protocol with one Pekko flow per inbound substream. The flow receives the remote
   * peer's bytes, and its output is sent back.
   *
   * <p>If the handler throws or the flow fails, the substream is reset and the failure is logged.
   * To reset with an error code and without a log line, fail the flow with a {@link
   * SubstreamResetException}.
   *
   * @param handler creates the flow for the given remote peer, on a virtual thread
   * @throws KaikuException.AlreadyServed if the protocol already has a handler
   */
  public Registration handle(
      String protocol, Function<PeerId, Flow<ByteString, ByteString, ?>> handler) {
    Materializer materializer = SystemMaterializer.get(system()).materializer();
    LogThrottle failureLog = new LogThrottle(); // A remote peer can cause failures at will.
    Consumer<Throwable> onFailure =
        cause -> {
          if (!(cause instanceof SubstreamResetException) && failureLog.isDue()) {
            LOG.warn("a flow of {} failed; the substream is reset", protocol, cause);
          }
        };
    return accept(
        substream -> {
          Flow<ByteString, ByteString, ?> flow = handler.apply(substream.peer());
          NotUsed unused = substream.flow(onFailure).join(flow).run(materializer);
        },
        protocol);
  }

  /**
   * Serves protocols with a handler that receives each inbound substream, on a new virtual thread.
   * If the handler throws, the substream is reset and the failure is logged.
   *
   * @throws KaikuException.AlreadyServed if one of the protocols already has a handler
   */
  public Registration accept(Consumer<PeerSubstream> handler, String... protocols) {
    List<String> served = Arrays.asList(protocols.clone());
    try {
      return handle.swarm().handle(served, admitting(handler))::close;
    } catch (ProtocolInUseException e) {
      throw new KaikuException.AlreadyServed(served, e);
    }
  }

  /**
   * Serves protocols like {@link #accept}, but to peers that call {@link #openResumable}. A
   * protocol can have a handler of each kind.
   *
   * @throws KaikuException.AlreadyServed if one of the protocols already has a handler of this kind
   */
  public Registration acceptResumable(Consumer<PeerSubstream> handler, String... protocols) {
    List<String> served = List.of(protocols);
    if (served.stream().anyMatch(protocol -> Tolls.isGuarded(runtime.handle().swarm(), protocol))) {
      throw new KaikuException.Misconfigured(
          "acceptResumable",
          "one of " + served + " is sold, and a resumable substream cannot be paid for",
          "serve it with accept or handle");
    }
    try {
      return runtime.resumption().streams().handle(served, admitting(handler))::close;
    } catch (ProtocolInUseException e) {
      throw new KaikuException.AlreadyServed(served, e);
    }
  }

  /**
   * Returns a handler that passes the admitted substreams to the application, each on a thread of
   * its own.
   */
  private Consumer<Substream> admitting(Consumer<PeerSubstream> handler) {
    return substream ->
        MeteredSubstream.admit(
            runtime.protocols().traffic(),
            handle.tools(),
            substream,
            admitted -> ApiFutures.runCallback(() -> serve(handler, admitted)));
  }

  private static void serve(Consumer<PeerSubstream> handler, Substream substream) {
    try {
      handler.accept(new PeerSubstream(substream));
    } catch (RuntimeException | Error thrown) {
      LOG.warn("a handler of {} threw; the substream is reset", substream.protocol(), thrown);
      substream.reset(ErrorCode.NO_ERROR);
    }
  }

  /**
   * Opens a datagram flow, and first connects to the peer if necessary. It uses QUIC if both peers
   * have it, even if they are connected in another way. If the remote peer accepts datagrams but
   * not for this protocol, the flow ends with {@code PROTOCOL_NEGOTIATION_FAILED}.
   *
   * @return a stage that fails with {@link KaikuException.SubstreamFailed} if the peer is
   *     unreachable or accepts no datagrams
   */
  public CompletionStage<PeerDatagrams> openDatagrams(PeerId peer, String protocol) {
    return connector.openForDatagrams(peer, control -> runtime.datagrams().open(control, protocol));
  }

  /**
   * Accepts datagram flows for a protocol. The handler is called on a new virtual thread for each
   * flow that a remote peer opens, and can also send on it. If the handler throws, the flow is
   * reset.
   *
   * @throws KaikuException.AlreadyServed if the protocol already has a datagram handler
   */
  public Registration acceptDatagrams(Consumer<PeerDatagrams> handler, String protocol) {
    try {
      return runtime.datagrams().serve(protocol, handler)::close;
    } catch (ProtocolInUseException e) {
      throw new KaikuException.AlreadyServed(List.of(protocol), e);
    }
  }

  /**
   * Returns the reference through which you send commands to a module that was added with {@link
   * PeerBuilder#protocol}. It stays valid when the module's actor is restarted.
   *
   * @throws IllegalArgumentException if this peer was not started with this module instance
   */
  public <X> Slot<X> protocol(ProtocolModule<X> module) {
    return handle.protocol(module);
  }

  /**
   * Returns a topic with the rules that it was given earlier, or else with the defaults of {@code
   * kaiku.gossipsub.topic}. This does not join the topic.
   *
   * @throws KaikuException.TopicRefused if the name is empty or too long
   */
  public Topic topic(String name) {
    runtime.assumedNames().checkTopic(name);
    return runtime.topics().get(name);
  }

  /**
   * Returns a topic with the given rules, on which all its peers must agree.
   *
   * <p>The rules outlive subscriptions. Once more than {@code
   * kaiku.gossipsub.limits.peer.max-topics} unused topics have rules, those of the least recently
   * used are released: the returned object still applies them, but {@link #topic(String)} no longer
   * finds them.
   *
   * @throws KaikuException.TopicRefused if the name or the rules are invalid, or the topic already
   *     has different rules
   */
  public Topic topic(String name, TopicRules rules) {
    runtime.assumedNames().checkTopic(name);
    return runtime.topics().get(name, rules);
  }

  /**
   * Returns the topics of this peer, sorted by name: those with a subscription or a registration,
   * and the most recent of those that have rules, were published to, or were only looked up. Any
   * other topic is released when its last subscription or registration is closed.
   */
  public List<Topic> topics() {
    return runtime.topics().all();
  }

  /** Returns the gossipsub router, which exposes peer scores. */
  public Router router() {
    return runtime.topics().router();
  }

  /**
   * Returns the default DHT.
   *
   * @throws KaikuException.Misconfigured if the DHT is disabled
   * @see PeerBuilder#dht()
   */
  public Dht dht() {
    return dht("");
  }

  /**
   * Returns an additional DHT that is configured under {@code kaiku.dht.instances}.
   *
   * @throws KaikuException.Misconfigured if no enabled DHT has this name
   */
  public Dht dht(String name) {
    Dht dht = dhts.get(name);
    if (dht == null) {
      throw name.isEmpty()
          ? new KaikuException.Misconfigured(
              "kaiku.dht.mode", "this peer takes part in no DHT", "set it to client or server")
          : new KaikuException.Misconfigured(
              "kaiku.dht.instances." + name,
              "this peer takes part in no DHT named " + name,
              "add it, with a mode and a protocol");
    }
    return dht;
  }

  /** Returns the monitor that shows the peers, connections and topics of the whole network. */
  public OverlayMonitor overlay() {
    return runtime.overlay();
  }

  /**
   * Returns counters that are exported through Kamon, tagged with this peer and the given module.
   * They are removed when the peer stops.
   */
  public Counters counters(String module) {
    return runtime.counters(module);
  }

  /**
   * Pings a peer, and first connects to it if necessary.
   *
   * @param count the number of pings
   * @param interval the pause between the end of one ping and the start of the next
   * @param onResult receives the outcome of each ping, on a virtual thread
   * @return a stage that completes after the last ping, even if some pings failed
   */
  public CompletionStage<PingSummary> ping(
      PeerId peer, int count, Duration interval, Consumer<PingResult> onResult) {
    List<Duration> roundTrips = new ArrayList<>();
    Consumer<PingModule.Result> collector =
        result -> {
          switch (result) {
            case PingModule.Result.Pong(Duration roundTrip) -> {
              roundTrips.add(roundTrip);
              onResult.accept(new PingResult.Pong(roundTrip));
            }
            case PingModule.Result.Failed(String reason) ->
                onResult.accept(new PingResult.Failed(reason));
          }
        };
    return ApiFutures.translated(
        runtime
            .protocols()
            .ping()
            .ping(handle, peer, count, interval, collector)
            .thenApply(done -> PingSummary.of(roundTrips, count)),
        cause -> new KaikuException.Unanswered("kaiku.ping.timeout", "ping to " + peer, cause));
  }

  /**
   * Sends an identify request to a peer, and first connects to it if necessary.
   *
   * @return a stage that fails with {@link KaikuException.Unreachable} or {@link
   *     KaikuException.Unanswered}
   */
  public CompletionStage<Identification> identify(PeerId peer) {
    return ApiFutures.translated(
        connect(peer)
            .thenCompose(id -> runtime.protocols().identify().identify(handle, id))
            .thenApply(Identification::of),
        cause ->
            new KaikuException.Unanswered("kaiku.identify.timeout", "identify to " + peer, cause));
  }

  /**
   * Returns the service name that a peer's certificate proves, or an empty string if it has none or
   * this peer uses no {@linkplain PeerBuilder#serviceCertificates certificates}.
   */
  public String service(PeerId peer) {
    return Objects.requireNonNullElse(Authorizers.of(handle.swarm()).serviceOf(peer), "");
  }

  /**
   * Returns the data centre that a peer announces in its signed metadata, or an empty string if it
   * is not known.
   */
  public String dataCentre(PeerId peer) {
    return runtime.dataCentres().of(peer);
  }

  /**
   * Returns the data centres of several peers. The stage waits up to {@code
   * kaiku.streams.publish.data-centre-timeout} for the metadata of newly connected peers, and omits
   * data centres that are still unknown then.
   */
  public CompletionStage<SortedSet<String>> dataCentres(Collection<PeerId> peers) {
    return runtime.dataCentres().of(peers);
  }

  /** Returns the data centres that have acknowledged a message, directly or through other peers. */
  public CompletionStage<SortedSet<String>> dataCentres(Handed message) {
    return dataCentres(message.received())
        .thenApply(
            direct -> {
              SortedSet<String> all = new TreeSet<>(direct);
              all.addAll(message.beyond());
              return all;
            });
  }

  /**
   * Returns the effective settings under {@code kaiku} by key, each value rendered as JSON. A
   * renamed setting is listed under its old key too. The credentials of a proxy are masked.
   */
  public SortedMap<String, String> settings() {
    return settings.effective();
  }

  /**
   * Reloads {@code application.conf}, or the file named by the system property {@code config.file},
   * and the {@linkplain #reloadMembers membership files}. Changes under {@code kaiku.swarm.limits}
   * (except {@code prefix.exempt}) and {@code kaiku.swarm.gater} take effect at once; all others
   * need a restart. Blocks while it reads the files.
   *
   * @return the changed keys, each mapped to whether the new value is now in effect
   * @throws KaikuException.Misconfigured if a file is unusable, or the peer could not start with
   *     the settings. The old settings, or the old content of that file, stay in effect, and the
   *     rest is applied
   */
  public SortedMap<String, Boolean> reload() {
    return reload(plan);
  }

  /**
   * Like {@link #reload()}, for an application whose next start will use another builder, as when
   * it derives that from the same files. The builder is checked together with the settings, except
   * for its key, and none of its choices take effect.
   */
  public SortedMap<String, Boolean> reload(PeerBuilder next) {
    return reload(next.plan());
  }

  private SortedMap<String, Boolean> reload(StartPlan next) {
    SortedMap<String, Boolean> changed;
    try {
      changed =
          settings.reload(() -> next.check(settings, started, handle.tools()), handle::reload);
    } catch (KaikuException.Misconfigured invalid) {
      try {
        reloadMembers();
      } catch (KaikuException.Misconfigured unusable) {
        invalid.addSuppressed(unusable);
      }
      throw invalid;
    }
    reloadMembers();
    return changed;
  }

  /**
   * Reloads the network key file and the members file, and disconnects peers that are no longer
   * allowed. Without this call, changes are picked up within a few seconds. Blocks while it reads
   * the files.
   *
   * @throws KaikuException.Misconfigured if a file is unusable; its old content stays in effect
   */
  public void reloadMembers() {
    try {
      handle.reloadMembers();
    } catch (UnusableFileException e) {
      throw new KaikuException.Misconfigured(e.setting(), e.problem(), e.remedy(), e);
    }
  }

  /**
   * Stops the peer gracefully. Idempotent.
   *
   * <p>First, pending publishes and subscribers get up to {@code kaiku.streams.shutdown-timeout} to
   * finish. Then the protocols shut down and all connections are closed. Outbound substreams are
   * not waited for, so wait for their {@link PeerSubstream#closed()} first if their data matters.
   *
   * @return a stage that completes when the peer has released its threads; it never fails
   */
  public CompletionStage<Done> stop() {
    return runtime.stop(false);
  }

  /**
   * Returns a stage that completes when the peer's actors have stopped. It fails with {@link
   * KaikuException.Stopped} if they stopped without a call to {@link #stop}.
   */
  public CompletionStage<Done> stopped() {
    return ApiFutures.translated(
        handle.stopped(),
        cause -> Causes.attach(new KaikuException.Stopped(Causes.describe(cause)), cause));
  }

  /**
   * Calls {@link #stop} and blocks until the peer has stopped. To avoid a deadlock, it does not
   * block on a thread that ends with the peer: an event loop, or a thread of the peer's own
   * ActorSystem or streams.
   */
  @Override
  public void close() {
    CompletionStage<Done> stopped = runtime.stop(true);
    if (!runtime.stopWaitsFor(Thread.currentThread())) {
      var unused = Blocking.join(stopped);
    }
  }
}
