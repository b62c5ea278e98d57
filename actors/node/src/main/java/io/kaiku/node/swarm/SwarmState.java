package io.kaiku.node.swarm;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.belief.Beliefs;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.Transport;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.protocol.Notes;
import io.kaiku.node.protocol.Peerbook;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.node.protocol.Tools;
import io.kaiku.swarm.dial.DialCommand;
import io.kaiku.swarm.limits.RefusedException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongConsumer;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The state of a swarm that outlives its actors, and its life cycle from listening to shutdown.
 * There is one instance per peer. Thread-safe.
 */
public final class SwarmState {

  /**
   * The time that is added to the dial timeout before a dial request that the swarm actor has not
   * completed is failed.
   */
  private static final long DIAL_GRACE_MS = 1_000;

  private static final String ANY_IP4 = "/ip4/0.0.0.0/";
  private static final String ANY_IP6 = "/ip6/::/";

  private static final Logger LOG = LoggerFactory.getLogger(SwarmState.class);

  final SwarmSettings settings;
  final Tools tools;
  final List<Transport> transports;
  final Beliefs beliefs = new Beliefs();

  /** The dial requests that have not completed. A new swarm actor starts by processing them. */
  final Set<SwarmActor.DialRequest> pendingDials = ConcurrentHashMap.newKeySet();

  /** The function that waits for the end of a hole punch to a peer; see {@link Swarm#upgraded}. */
  volatile Function<PeerId, CompletionStage<?>> awaitHolePunch = CompletableFuture::completedFuture;

  /** The address of the site whose border nodes this peer uses; see {@link Sites#setHome}. */
  volatile @Nullable Multiaddr homeSite;

  /** See {@link Tolls#openBy}. */
  final Map<String, Function<Connection, CompletionStage<Optional<Substream>>>> openers =
      new ConcurrentHashMap<>();

  private final LocalPeer self;
  private final ConnectionManager connections;
  private final ConnectionAdmission admission;
  private final Peerbook peerstore;
  private final Consumer<SwarmActor.Command> actor;
  private final LongConsumer successfulDials =
      Metrics.timer(MetricNames.DIAL, Map.of("outcome", "connected"));
  private final LongConsumer failedDials =
      Metrics.timer(MetricNames.DIAL, Map.of("outcome", "failed"));

  /**
   * Creates a swarm that is not listening yet.
   *
   * @param authenticator null if the peer has no certificate
   * @param actor sends a command to the current swarm actor
   */
  public SwarmState(
      SwarmSettings settings,
      @Nullable Authenticator authenticator,
      Tools tools,
      Peerbook peerstore,
      Consumer<SwarmActor.Command> actor) {
    this.settings = settings;
    this.tools = tools;
    this.peerstore = peerstore;
    this.actor = actor;
    this.transports = new CopyOnWriteArrayList<>(settings.transports());
    this.self = new LocalPeer(settings.identity(), settings.network(), settings.announce(), tools);
    for (ProtocolModule<?> module : settings.modules()) {
      self.inbound().reserve(module.name(), module.protocols());
      module.protocols().forEach(id -> self.withhold(id, module.isWithheldAtFirst()));
    }
    this.connections = new ConnectionManager(settings.pruning(), settings.dialPolicy());
    this.admission =
        new ConnectionAdmission(self, settings.access(), authenticator, connections, tools);
    var unused = admission.onAuthorizerChange(admission::closeUnauthenticated);
    tools.notes().forEach(beliefs::recall);
  }

  /**
   * Returns a view of the swarm that registers protocol handlers and connection tags under the name
   * of one owner, such as a module.
   */
  public Swarm swarmFor(String owner) {
    return new Swarm(this, owner);
  }

  public LocalPeer self() {
    return self;
  }

  public ConnectionManager connections() {
    return connections;
  }

  public ConnectionAdmission admission() {
    return admission;
  }

  public Peerbook peerstore() {
    return peerstore;
  }

  /** Adds the transport of a protocol module. */
  public void addTransport(Transport transport) {
    transports.add(transport);
  }

  /** Returns the preferred connection to a peer, unless it is closed or the swarm is stopping. */
  Optional<Connection> usableConnection(PeerId peer) {
    return connections.preferred(peer).filter(one -> !admission.isClosed() && !one.isClosed());
  }

  /** Returns an open connection that satisfies a dial request. */
  Optional<Connection> existingConnection(SwarmActor.DialRequest request) {
    return request
        .peer()
        .flatMap(this::usableConnection)
        .filter(one -> !request.direct() || !(one.relayed() || one.limited()));
  }

  /**
   * Passes a dial request to the swarm actor. The result always completes: an actor that stops
   * fails the requests in progress, its replacement takes over those that it has not seen, and a
   * timeout covers everything else.
   */
  CompletionStage<Connection> submit(SwarmActor.DialRequest request) {
    SwarmException interrupted = new SwarmException.Interrupted("the dial of " + request.target());
    if (admission.isClosed()) {
      return CompletableFuture.failedFuture(interrupted);
    }
    pendingDials.add(request);
    long startNanos = System.nanoTime();
    long timeoutMs = settings.dial().timeout().toMillis() + DIAL_GRACE_MS;
    Registration timer =
        tools.alarms().in(timeoutMs, () -> request.result().completeExceptionally(interrupted));
    var unused =
        request
            .result()
            .whenComplete(
                (connection, cause) -> {
                  pendingDials.remove(request);
                  long nanos = System.nanoTime() - startNanos;
                  (cause == null ? successfulDials : failedDials).accept(nanos);
                  timer.close();
                });
    actor.accept(request);
    return request.result();
  }

  /** Sums a statistic over all open connections. */
  public long sum(ToLongFunction<Connection.Stats> statistic) {
    return connections.all().stream().mapToLong(one -> statistic.applyAsLong(one.stats())).sum();
  }

  /**
   * Binds the configured addresses one after another, so that they are advertised in that order,
   * and fails at the first that cannot be bound. The IPv6 half of a pair of wildcard addresses is
   * skipped instead, because the host may have no IPv6.
   */
  public CompletionStage<Void> listen() {
    CompletionStage<Void> bound = CompletableFuture.completedFuture(null);
    for (Multiaddr address : settings.listen()) {
      bound = bound.thenCompose(previous -> listen(address));
    }
    return bound.thenRun(() -> self.watchInterfaces(beliefs::doubt));
  }

  private CompletionStage<Void> listen(Multiaddr address) {
    CompletionStage<Void> bound = bind(address).thenAccept(self::addListener);
    if (!isOptional(address)) {
      return bound;
    }
    return bound.exceptionally(
        failure -> {
          String cause = Causes.describe(failure);
          LOG.info("skipping the IPv6 listen address {}: {}", address, cause);
          return null;
        });
  }

  /**
   * Returns whether an address is an IPv6 wildcard whose IPv4 counterpart is also a listen address,
   * so that failing to bind it is tolerated.
   */
  private boolean isOptional(Multiaddr address) {
    String text = address.toString();
    return text.startsWith(ANY_IP6)
        && settings.listen().contains(Multiaddr.of(text.replace(ANY_IP6, ANY_IP4)));
  }

  private CompletionStage<Listener> bind(Multiaddr address) {
    try {
      settings.access().check(address);
    } catch (RefusedException e) {
      return CompletableFuture.failedFuture(new TransportException.ListenFailed(address, e));
    }
    Optional<Transport> transport =
        transports.stream().filter(candidate -> candidate.listens(address)).findFirst();
    return transport.isPresent()
        ? transport.get().listen(address, admission)
        : CompletableFuture.failedFuture(new TransportException.Unsupported(address));
  }

  /**
   * Closes the listeners, and rejects new connections and new inbound substreams for the
   * application. Existing connections stay open.
   *
   * @return completes when the inbound substreams that the application is serving have ended
   */
  public CompletionStage<Void> stopAccepting() {
    admission.close();
    self.stopListening();
    return self.inbound().drain();
  }

  /**
   * Returns a stage that completes, never exceptionally, when each connected peer has read
   * everything written so far or has disconnected. Without this wait, closing our socket while a
   * peer is still sending would discard the data in that peer's kernel buffer.
   */
  public CompletionStage<Void> awaitDrain() {
    return allOf(connections.all(), SwarmState::pingTwice);
  }

  /**
   * Pings twice in sequence, so that a pong proves that the peer has read all earlier data. The
   * first call may share a ping in flight that was sent before the last data.
   */
  private static CompletionStage<Duration> pingTwice(Connection connection) {
    return connection
        .ping()
        .thenCompose(roundTrip -> connection.ping())
        .exceptionally(closed -> Duration.ZERO);
  }

  /**
   * Closes all connections and transports. Relayed connections are closed first, because they run
   * over other connections. The returned stage never completes exceptionally.
   */
  public CompletionStage<Void> closeAll() {
    List<Connection> relayed = connections.all().stream().filter(Connection::relayed).toList();
    relayed.forEach(SwarmState::close);
    return allOf(relayed, Connection::closed)
        .thenCompose(
            done -> {
              connections.all().forEach(SwarmState::close);
              self.inbound().close();
              return allOf(transports, Transport::close);
            });
  }

  private static void close(Connection connection) {
    connection.close(ErrorCode.SHUTDOWN, "the peer is stopping");
  }

  /** Writes the changes of the dial statistics to the datastore, if the peer has one. */
  void saveBeliefs() {
    Notes datastore = tools.notes();
    if (!datastore.equals(Notes.NONE)) {
      Map<Bytes, Bytes> changed = beliefs.notes();
      datastore.forEach(
          (key, value) -> {
            if (!changed.containsKey(key)) {
              datastore.remove(key);
            }
            changed.remove(key, value);
          });
      changed.forEach(datastore::put);
    }
  }

  /** Saves the dial statistics and fails pending requests, after the peer's actors have stopped. */
  public void onStopped() {
    saveBeliefs();
    peerstore.close();
    for (SwarmActor.DialRequest request : pendingDials) {
      request.result().completeExceptionally(new SwarmException.Interrupted("a dial"));
    }
  }

  private static <X> CompletionStage<Void> allOf(
      List<X> items, Function<X, CompletionStage<?>> operation) {
    return CompletableFuture.allOf(
        items.stream()
            .map(item -> operation.apply(item).toCompletableFuture())
            .toArray(CompletableFuture[]::new));
  }

  void tellDialer(DialCommand command) {
    actor.accept(new SwarmActor.ToDialer(command));
  }
}
