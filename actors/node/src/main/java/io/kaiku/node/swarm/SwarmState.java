package io.kaiku.node.swarm;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.belief.Beliefs;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Circuits;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.NameResolver;
import io.kaiku.kernel.net.Transport;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.PeerSettings;
import io.kaiku.node.TransportFactory.Transports;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.protocol.Notes;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.node.protocol.Tools;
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
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongConsumer;
import java.util.function.ToLongFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The parts of a swarm, put together once per peer. Thread-safe; older than every actor.
 *
 * @param settings of the peer
 * @param tools clock, randomness, counters and logs of the swarm
 * @param self what we say of ourselves
 * @param table the connections
 * @param intake takes connections over
 * @param transports the ways out, to which protocols add theirs
 * @param names looks names up
 * @param circuits makes connections by way of relays
 * @param peerstore knows addresses
 * @param beliefs how tries have ended
 * @param upgrades says when a punch that is under way to a peer is over
 * @param actor reaches the swarm actor, whichever holds its place
 * @param asked dials that are not answered yet
 * @param dialed takes how long dials took, in nanoseconds
 * @param notDialed the same of those that failed
 */
public record SwarmState(
    PeerSettings settings,
    Tools tools,
    LocalPeer self,
    ConnectionManager table,
    ConnectionAdmission intake,
    List<Transport> transports,
    NameResolver names,
    Optional<Circuits> circuits,
    Peerbook peerstore,
    Beliefs beliefs,
    AtomicReference<Function<PeerId, CompletionStage<?>>> upgrades,
    Consumer<SwarmActor.Command> actor,
    Set<SwarmActor.Reach> asked,
    LongConsumer dialed,
    LongConsumer notDialed) {

  /** How much longer than its deadline a dial may take to be answered, before it counts as lost. */
  private static final long GRACE_MS = 1_000;

  private static final String ANY_IP4 = "/ip4/0.0.0.0/";
  private static final String ANY_IP6 = "/ip6/::/";
  private static final Logger LOG = LoggerFactory.getLogger(SwarmState.class);

  /** Puts the parts together. */
  public static SwarmState of(
      PeerSettings settings, Tools tools, Peerbook peerstore, Consumer<SwarmActor.Command> actor) {
    PeerConfig config = settings.config();
    LocalPeer self = new LocalPeer(settings.identity(), config.network(), config.announce(), tools);
    for (var module : settings.modules()) {
      self.inbound().reserve(module.name(), module.protocols());
      module.protocols().forEach(id -> self.withhold(id, module.isWithheldAtFirst()));
    }
    ConnectionManager table =
        new ConnectionManager(config.swarm().connections(), settings.dialing());
    ConnectionAdmission intake =
        new ConnectionAdmission(self, config.swarm().access(), table, tools);
    Transports transports =
        settings
            .transports()
            .create(
                settings.identity(), config.network(), config.swarm().access().membership()::keys);
    Beliefs beliefs = new Beliefs();
    tools.notes().forEach(beliefs::recall);
    return new SwarmState(
        settings,
        tools,
        self,
        table,
        intake,
        new CopyOnWriteArrayList<>(transports.all()),
        transports.names(),
        settings.transports().circuits(settings.identity(), config.network()),
        peerstore,
        beliefs,
        new AtomicReference<>(CompletableFuture::completedFuture),
        actor,
        ConcurrentHashMap.newKeySet(),
        Metrics.timer(MetricNames.DIAL, Map.of("outcome", "connected")),
        Metrics.timer(MetricNames.DIAL, Map.of("outcome", "failed")));
  }

  /** The swarm for one owner of inbound protocols. */
  public Swarm as(String owner) {
    return new Swarm(this, owner);
  }

  /** An open connection on which anything may be opened, so that none has to be dialed. */
  Optional<Connection> usable(PeerId peer) {
    return open(peer).filter(way -> !way.limited());
  }

  /** An open connection that is what somebody wishes for. */
  Optional<Connection> satisfying(SwarmActor.Reach wish) {
    return wish.peer()
        .flatMap(this::open)
        .filter(way -> !wish.direct() || !(way.relayed() || way.limited()));
  }

  /** The preferred connection, unless it or this peer is closing. */
  Optional<Connection> open(PeerId peer) {
    return table.preferred(peer).filter(way -> !intake.isClosed() && !way.isClosed());
  }

  /**
   * What is asked while the actor is being replaced is asked again of its successor; what was under
   * way in it is failed by it; and whatever goes wrong beyond that, there is a deadline.
   */
  CompletionStage<Connection> ask(SwarmActor.Reach wish) {
    SwarmException interrupted = new SwarmException.Interrupted("the dial of " + wish.target());
    if (intake.isClosed()) {
      return CompletableFuture.failedFuture(interrupted);
    }
    asked.add(wish);
    long beganNanos = System.nanoTime();
    long deadlineMs = settings.config().swarm().dial().timeout().toMillis() + GRACE_MS;
    Registration alarm =
        tools.alarms().in(deadlineMs, () -> wish.answer().completeExceptionally(interrupted));
    var unused =
        wish.answer()
            .whenComplete(
                (connection, cause) -> {
                  asked.remove(wish);
                  (cause == null ? dialed : notDialed).accept(System.nanoTime() - beganNanos);
                  alarm.close();
                });
    actor.accept(wish);
    return wish.answer();
  }

  /** A figure of all open connections together. */
  public long sum(ToLongFunction<Connection.Stats> figure) {
    return table.connections().stream().mapToLong(way -> figure.applyAsLong(way.stats())).sum();
  }

  /**
   * Binds every configured address, one after the other so that others hear of them in that order;
   * fails if one cannot be bound, and then nothing listens. The IPv6 half of a pair of wildcard
   * addresses is skipped instead, because the host may have no IPv6.
   */
  public CompletionStage<Void> listen() {
    CompletionStage<Void> bound = CompletableFuture.completedFuture(null);
    for (Multiaddr address : settings.config().listen()) {
      bound = bound.thenCompose(before -> listen(address));
    }
    return bound.thenRun(() -> self.watchInterfaces(beliefs::doubt));
  }

  private CompletionStage<Void> listen(Multiaddr address) {
    CompletionStage<Void> bound = bind(address).thenAccept(self::listening);
    if (!isOptional(address)) {
      return bound;
    }
    return bound.exceptionally(
        failure -> {
          String cause = SwarmException.causeOf(failure).getMessage();
          LOG.info("skipping the IPv6 listen address {}: {}", address, cause);
          return null;
        });
  }

  /** Returns whether an address is the IPv6 half of a pair of wildcard listen addresses. */
  private boolean isOptional(Multiaddr address) {
    String text = address.toString();
    return text.startsWith(ANY_IP6)
        && settings.config().listen().contains(Multiaddr.of(text.replace(ANY_IP6, ANY_IP4)));
  }

  private CompletionStage<Listener> bind(Multiaddr address) {
    try {
      settings.config().swarm().access().membership().check(address);
    } catch (RefusedException why) {
      return CompletableFuture.failedFuture(new TransportException.ListenFailed(address, why));
    }
    Optional<Transport> transport =
        transports.stream().filter(candidate -> candidate.listens(address)).findFirst();
    return transport.isPresent()
        ? transport.get().listen(address, intake)
        : CompletableFuture.failedFuture(new TransportException.Unsupported(address));
  }

  /**
   * Takes nothing in any more; what is connected stays so.
   *
   * @return completes when the substreams have ended that others have opened with users
   */
  public CompletionStage<Void> stopAccepting() {
    intake.close();
    self.stopListening();
    return self.inbound().drain();
  }

  /**
   * Completes when every connected peer has received what was written to it, or is gone; never
   * fails. What a peer has in its kernel only is lost when our socket closes while it still sends.
   */
  public CompletionStage<Void> received() {
    return all(table.connections(), SwarmState::received);
  }

  /** A ping joins the one in flight: only the second is surely sent after what was written. */
  private static CompletionStage<Duration> received(Connection connection) {
    return connection
        .ping()
        .thenCompose(roundTrip -> connection.ping())
        .exceptionally(gone -> Duration.ZERO);
  }

  /** Closes every connection and every transport, first those that others carry; never fails. */
  public CompletionStage<Void> closeAll() {
    List<Connection> relayed = table.connections().stream().filter(Connection::relayed).toList();
    relayed.forEach(SwarmState::close);
    return all(relayed, Connection::closed)
        .thenCompose(
            done -> {
              table.connections().forEach(SwarmState::close);
              self.inbound().close();
              return all(transports, Transport::close);
            });
  }

  private static void close(Connection connection) {
    connection.close(ErrorCode.SHUTDOWN, "the peer is stopping");
  }

  /** Keeps the beliefs for the next life of the peer, if it has a data folder. */
  void noteBeliefs() {
    Notes notes = tools.notes();
    if (!notes.equals(Notes.NONE)) {
      Map<Bytes, Bytes> changed = beliefs.notes();
      notes.forEach(
          (subject, note) -> {
            if (!changed.containsKey(subject)) {
              notes.remove(subject);
            }
            changed.remove(subject, note);
          });
      changed.forEach(notes::put);
    }
  }

  /** Fails whatever is asked and not yet answered: the peer has ended. */
  public void ended() {
    noteBeliefs();
    peerstore.close();
    for (SwarmActor.Reach pending : asked) {
      pending.answer().completeExceptionally(new SwarmException.Interrupted("a dial"));
    }
  }

  private static <X> CompletionStage<Void> all(
      List<X> things, Function<X, CompletionStage<?>> begin) {
    return CompletableFuture.allOf(
        things.stream()
            .map(thing -> begin.apply(thing).toCompletableFuture())
            .toArray(CompletableFuture[]::new));
  }
}
