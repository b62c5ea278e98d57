package io.kaiku.node.swarm;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.BrowserAddresses;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.SiteAddress;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.PendingDial;
import io.kaiku.kernel.net.Transport;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.kernel.proxy.ProxyUrl;
import io.kaiku.node.protocol.PeerFeed;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.swarm.dial.AttemptError;
import io.kaiku.swarm.dial.DialCommand;
import io.kaiku.swarm.dial.DialEvent;
import io.kaiku.swarm.dial.DialFailure;
import io.kaiku.swarm.dial.DialPolicy;
import io.kaiku.swarm.dial.DialTarget;
import io.kaiku.swarm.dial.DialTimer;
import io.kaiku.swarm.dial.Dialer;
import io.kaiku.swarm.limits.RefusedException;
import io.kaiku.swarm.peers.Peerstore;
import io.kaiku.swarm.peers.Provenance;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.PostStop;
import org.apache.pekko.actor.typed.PreRestart;
import org.apache.pekko.actor.typed.Signal;
import org.apache.pekko.actor.typed.SupervisorStrategy;
import org.apache.pekko.actor.typed.javadsl.AbstractMatchingBehavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.TimerScheduler;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The actor that dials peers, by running the {@link Dialer}, and periodically prunes surplus
 * connections. It has one {@link RemotePeerActor} for each peer that stays connected.
 *
 * <p>The connections are kept in the {@link ConnectionManager}, so a restart loses only the dials
 * in progress, which fail with {@link SwarmException.Interrupted}.
 */
public final class SwarmActor extends AbstractMatchingBehavior<SwarmActor.Command> {

  /** A message to the actor. */
  public sealed interface Command {}

  record ToDialer(DialCommand command) implements Command {}

  /**
   * A request for a connection.
   *
   * @param peer the peer to connect to, or empty to accept any peer at the address
   * @param address the address to dial, or empty to use the peerstore
   * @param direct whether an existing relayed connection is not sufficient
   */
  record DialRequest(
      Optional<PeerId> peer,
      Optional<Multiaddr> address,
      boolean direct,
      CompletableFuture<Connection> result)
      implements Command {
    String target() {
      return address.map(Multiaddr::toString).orElseGet(() -> peer.orElseThrow().toString());
    }
  }

  /**
   * A task that is discarded if the actor has restarted since it was submitted, because a restarted
   * actor reuses the same dial and attempt ids.
   */
  private record Task(SwarmActor incarnation, Runnable action) implements Command {}

  private static final Logger LOG = LoggerFactory.getLogger(SwarmActor.class);
  private static final Duration SAVE_INTERVAL = Duration.ofMinutes(1);
  private static final Duration RESPAWN_DELAY = Duration.ofMillis(50);

  /**
   * The actors of new peers start after the identify timeout divided by this number, so that a peer
   * that disconnects sooner needs no actor.
   */
  private static final int SPAWN_DELAY_DIVISOR = 10;

  private final SwarmState swarm;
  private final ConnectionManager connections;
  private final SupervisorStrategy childStrategy;
  private final TimerScheduler<Command> timers;
  private final ActorRef<Command> self;
  private final PeerFeed feed;
  private final Map<PeerId, ActorRef<RemotePeerActor.Command>> children = new HashMap<>();

  /** The connected peers that have no actor yet, with their last state. */
  private final Map<PeerId, PeerState> newPeers = new HashMap<>();

  private final Dialer dialer;
  private final Outbox<Void, DialTimer, DialEvent> out = new Outbox<>();
  private final Map<Long, CompletableFuture<Connection>> results = new HashMap<>();
  private final Map<Long, PendingDial> attempts = new HashMap<>();
  private final Map<Long, Connection> established = new HashMap<>();
  private long lastTicket;

  /**
   * Returns the behavior of the actor.
   *
   * @param childStrategy supervises the actors of remote peers
   */
  public static Behavior<Command> create(SwarmState swarm, SupervisorStrategy childStrategy) {
    return Behaviors.setup(
        actor ->
            Behaviors.withTimers(timers -> new SwarmActor(actor, timers, swarm, childStrategy)));
  }

  private SwarmActor(
      ActorContext<Command> actor,
      TimerScheduler<Command> timers,
      SwarmState swarm,
      SupervisorStrategy childStrategy) {
    super(actor);
    this.swarm = swarm;
    this.connections = swarm.connections();
    this.childStrategy = childStrategy;
    this.timers = timers;
    this.self = actor.getSelf();
    SwarmSettings settings = swarm.settings;
    this.dialer =
        new Dialer(
            swarm.self().id(),
            settings.dial(),
            settings.dialPolicy(),
            swarm.beliefs,
            settings.isProxied());
    timers.startTimerWithFixedDelay(new Task(this, swarm::saveBeliefs), SAVE_INTERVAL);
    timers.startTimerWithFixedDelay(new Task(this, this::prune), settings.pruning().silence());
    swarm.pendingDials.forEach(self::tell);
    this.feed = connections.feed(() -> execute(this::drainPeerChanges));
  }

  @Override
  public Behavior<Command> onMessage(Command command) {
    switch (command) {
      case DialRequest request -> onDialRequest(request);
      case ToDialer(DialCommand forwarded) -> command(forwarded);
      case Task(SwarmActor incarnation, Runnable action) -> {
        if (incarnation == this) {
          action.run();
        }
      }
    }
    return this;
  }

  @Override
  public Behavior<Command> onSignal(Signal signal) {
    if (signal instanceof PreRestart || signal instanceof PostStop) {
      feed.close();
      attempts.values().forEach(PendingDial::cancel);
      List<CompletableFuture<Connection>> waiting = List.copyOf(results.values());
      results.clear();
      waiting.forEach(
          result -> result.completeExceptionally(new SwarmException.Interrupted("a dial")));
    }
    return this;
  }

  /** Runs a task in this actor, unless the actor restarts first. Thread-safe. */
  private void execute(Runnable action) {
    self.tell(new Task(this, action));
  }

  private void prune() {
    swarm.admission().updateGauges();
    swarm.tools.counters().count("connection.pruned", connections.prune(nowMs()));
  }

  private long nowMs() {
    return swarm.tools.clock().nowMs();
  }

  // Methods that handle changes to the connections and protocols of remote peers.

  private void drainPeerChanges() {
    feed.drain().forEach(this::onPeerChanged);
  }

  private void onPeerChanged(PeerState state) {
    state.connections().stream()
        .filter(connection -> connection.direction() == Direction.INBOUND)
        .findFirst()
        .ifPresent(this::onInboundConnection);
    ActorRef<RemotePeerActor.Command> child = children.get(state.peer());
    if (child != null) {
      child.tell(new RemotePeerActor.Changed(state));
    } else if (!state.connected()) {
      newPeers.remove(state.peer());
    } else if (state.connections().size() > 1) {
      spawn(newPeers.getOrDefault(state.peer(), state));
    } else if (newPeers.put(state.peer(), state) == null
        && !timers.isTimerActive(RemotePeerActor.class)) {
      timers.startSingleTimer(
          RemotePeerActor.class,
          new Task(this, () -> List.copyOf(newPeers.values()).forEach(this::spawn)),
          swarm.settings.identifyTimeout().dividedBy(SPAWN_DELAY_DIVISOR));
    }
  }

  private void spawn(PeerState earlier) {
    PeerId peer = earlier.peer();
    newPeers.remove(peer);
    Behavior<RemotePeerActor.Command> supervised =
        Behaviors.supervise(RemotePeerActor.create(swarm, earlier)).onFailure(childStrategy);
    ActorRef<RemotePeerActor.Command> child = getContext().spawn(supervised, "remote-" + peer);
    getContext().watchWith(child, new Task(this, () -> onChildStopped(peer)));
    children.put(peer, child);
  }

  /**
   * Handles the termination of a remote peer's actor. If that peer is connected (the actor was
   * killed, or the peer reconnected while it was stopping), a new actor is spawned after a delay,
   * which prevents a tight restart loop.
   */
  private void onChildStopped(PeerId peer) {
    children.remove(peer);
    if (connections.peer(peer).isPresent()) {
      Task respawn = new Task(this, () -> connections.peer(peer).ifPresent(this::onPeerChanged));
      timers.startSingleTimer(peer, respawn, RESPAWN_DELAY);
    }
  }

  // Methods that pass dial requests and the outcomes of attempts to the Dialer state machine.

  private void onDialRequest(DialRequest request) {
    // Another dial may have succeeded while this request was in the mailbox.
    Optional<Connection> existing = swarm.existingConnection(request);
    if (existing.isPresent()) {
      request.result().complete(existing.get());
      return;
    }
    long ticket = ++lastTicket;
    results.put(ticket, request.result());
    var unused =
        request
            .result()
            .whenComplete(
                (connection, cause) -> {
                  if (cause != null) {
                    execute(() -> cancel(ticket));
                  }
                });
    request
        .address()
        .ifPresentOrElse(
            address -> command(DialCommand.Dial.address(ticket, address)),
            () -> dialFromPeerstore(ticket, request.peer().orElseThrow()));
  }

  /**
   * Dials the known addresses of a peer. Relay addresses are skipped if it is already connected.
   */
  private void dialFromPeerstore(long ticket, PeerId peer) {
    boolean connected = connections.preferred(peer).isPresent();
    DialPolicy policy = swarm.settings.dialPolicy();
    var unused =
        swarm
            .peerstore()
            .ask(
                (peerstore, nowMs) ->
                    new DialCommand.Dial(
                        ticket,
                        new DialTarget.Peer(peer),
                        policy.resolve(peer, dialable(peerstore, peer, nowMs)).stream()
                            .filter(at -> !connected || at.scope() != AddressScope.RELAYED)
                            .toList(),
                        peerstore.ownAddresses(peer, nowMs),
                        false))
            .exceptionally(cause -> DialCommand.Dial.peer(ticket, peer, List.of()))
            .thenAccept(this::submit);
  }

  /** Omits what a peer of another site advertises, but not the addresses that the user has set. */
  private List<Multiaddr> dialable(Peerstore peerstore, PeerId peer, long nowMs) {
    return Stream.concat(
            SiteAddress.dialable(peerstore.addresses(peer, nowMs), swarm.homeSite).stream(),
            peerstore.ownAddresses(peer, nowMs).stream())
        .distinct()
        .toList();
  }

  private void cancel(long ticket) {
    if (results.remove(ticket) != null) {
      command(new DialCommand.Cancel(ticket));
    }
  }

  /** Notifies the dialer of an inbound connection. It learns of outbound ones from its attempts. */
  private void onInboundConnection(Connection connection) {
    boolean indirect = connection.limited() || connection.relayed();
    run(
        new In.PeerUp<>(
            connection.remotePeer(),
            new PeerLink(connection.direction(), "", indirect, connection.remoteAddress())));
  }

  /** Passes a command to the dialer through the mailbox. Thread-safe. */
  private void submit(DialCommand command) {
    execute(() -> command(command));
  }

  private void command(DialCommand command) {
    run(new In.Do<>(command));
  }

  private void run(In<DialCommand, Void, DialTimer> in) {
    dialer.handle(in, nowMs(), out);
    out.drain(this::perform);
  }

  // Methods that perform the effects that the Dialer state machine produces.

  private void perform(Out<Void, DialTimer, DialEvent> effect) {
    switch (effect) {
      case Out.After<Void, DialTimer, DialEvent>(long delayMs, DialTimer timer) -> {
        Task fire = new Task(this, () -> run(new In.Fired<>(timer)));
        timers.startSingleTimer(new Object(), fire, Duration.ofMillis(delayMs));
      }
      case Out.Emit<Void, DialTimer, DialEvent>(DialEvent event) -> onEvent(event);
      case Out.Drop<Void, DialTimer, DialEvent>(PeerId peer, Reason reason) ->
          swarm.swarmFor("swarm").disconnect(peer, reason);
      default ->
          throw new AssertionError(
              "the dialer produced an effect that SwarmActor does not handle: " + effect);
    }
  }

  private void onEvent(DialEvent event) {
    switch (event) {
      case DialEvent.Resolve(long resolution, Multiaddr name, int maxAddresses) ->
          resolve(resolution, name, maxAddresses);
      case DialEvent.StartAttempt(long attempt, Multiaddr address, Optional<PeerId> expected) ->
          startAttempt(attempt, address, expected);
      case DialEvent.StopAttempt(long attempt) -> {
        PendingDial pending = attempts.get(attempt);
        if (pending != null) {
          pending.cancel();
        }
      }
      case DialEvent.CloseConnection(long attempt) -> {
        Connection late = established.remove(attempt);
        if (late != null && !swarm.admission().arrivals.wasUsed(late)) {
          connections.close(
              late, new Reason(ErrorCode.SUPPLANTED, "another connection was established first"));
        }
      }
      case DialEvent.KeepConnection(long attempt, PeerId peer) -> established.remove(attempt);
      case DialEvent.Succeeded(List<Long> tickets, PeerId peer, OptionalLong attempt) ->
          onDialSucceeded(tickets, peer, attempt);
      case DialEvent.Failed(List<Long> tickets, var failure) -> {
        swarm.tools.counters().count("dial.failed." + failure.kind());
        for (long ticket : tickets) {
          takeResult(ticket).completeExceptionally(new SwarmException.DialFailed(failure));
        }
      }
      case DialEvent.WrongPeer(PeerId expected, Multiaddr address, Optional<PeerId> actual) -> {
        swarm.tools.counters().count("dial.wrong_peer");
        swarm.peerstore().update((peerstore, nowMs) -> peerstore.remove(expected, address));
      }
    }
  }

  private void resolve(long resolution, Multiaddr name, int maxAddresses) {
    var unused =
        swarm
            .settings
            .names()
            .resolve(name, maxAddresses)
            .<DialCommand>thenApply(addresses -> new DialCommand.Resolved(resolution, addresses))
            .exceptionally(
                cause -> {
                  String detail = Causes.describe(cause);
                  return new DialCommand.ResolveFailed(resolution, detail);
                })
            .thenAccept(this::submit);
  }

  private String unsupportedReason(Multiaddr address) {
    if (swarm.settings.isProxied()) {
      return "a proxy carries only TCP, and cannot look up dnsaddr or SRV records; use a TCP,"
          + " WebSocket, /onion3 or /garlic32 address";
    }
    if (BrowserAddresses.contains(address)) {
      return "this address is for browsers; dial a TCP or QUIC address of that peer";
    }
    return address.scope() == AddressScope.OVERLAY
        ? "Tor and I2P addresses are reachable only through a proxy; set " + ProxyUrl.SETTING
        : DialFailure.AddressFailure.UNSUPPORTED;
  }

  private void startAttempt(long attempt, Multiaddr address, Optional<PeerId> expected) {
    Optional<Transport> transport =
        swarm.transports.stream().filter(candidate -> candidate.dials(address)).findFirst();
    if (transport.isEmpty()) {
      String detail = unsupportedReason(address);
      submit(DialCommand.AttemptFailed.of(attempt, AttemptError.UNSUPPORTED, detail));
      return;
    }
    try {
      swarm.admission().checkAllowed(address, expected);
    } catch (RefusedException e) {
      submit(DialCommand.AttemptFailed.of(attempt, AttemptError.NOT_ALLOWED, e.reason().detail()));
      return;
    }
    if (swarm.self().listenAddresses().contains(address.withoutPeerId())) {
      AttemptError error = expected.isPresent() ? AttemptError.WRONG_PEER : AttemptError.SELF;
      String detail = "this peer itself listens there";
      Optional<PeerId> actual = Optional.of(swarm.self().id());
      submit(new DialCommand.AttemptFailed(attempt, error, detail, actual));
      return;
    }
    if (LOG.isDebugEnabled()) {
      expected.stream()
          .flatMap(peer -> swarm.beliefs.why(peer).reversed().stream())
          .filter(decision -> decision.what().contains(address + " "))
          .findFirst()
          .ifPresent(decision -> LOG.debug("to reach {}, {}", expected.get(), decision));
    }
    Dial dial = swarm.settings.resumesSessions() ? Dial.to(address).resuming() : Dial.to(address);
    PendingDial pending = transport.get().dial(expected.map(dial::expecting).orElse(dial));
    attempts.put(attempt, pending);
    var unused =
        pending
            .early()
            .thenCompose(swarm.admission()::admitOutbound)
            .whenComplete(
                (connection, cause) -> execute(() -> onAttemptEnded(attempt, connection, cause)));
  }

  /**
   * Reports the outcome of a connection attempt to the dialer. If it succeeded, the connection has
   * already passed the access rules and resource limits.
   */
  private void onAttemptEnded(
      long attempt, @Nullable Connection connection, @Nullable Throwable cause) {
    attempts.remove(attempt);
    if (connection != null) {
      established.put(attempt, connection);
      swarm.peerstore().update((store, nowMs) -> addDialedAddress(store, connection, nowMs));
      command(new DialCommand.Established(attempt, connection.remotePeer()));
    } else if (cause != null) {
      command(toFailure(attempt, SwarmException.causeOf(cause)));
    }
  }

  /**
   * Adds the address of a successful direct dial to the peerstore. The peerstore actor also records
   * such addresses, but misses a remote peer that rejects the connection and disconnects at once.
   */
  private static void addDialedAddress(Peerstore store, Connection connection, long nowMs) {
    if (!connection.relayed()) {
      Multiaddr address = connection.remoteAddress();
      store.add(connection.remotePeer(), List.of(address), Provenance.CONNECTION, nowMs);
    }
  }

  private static DialCommand toFailure(long attempt, Throwable cause) {
    AttemptError error =
        switch (cause) {
          case TransportException.PeerIdMismatch e -> AttemptError.WRONG_PEER;
          case TransportException.DialTimeout e -> AttemptError.TIMEOUT;
          case TransportException.HandshakeFailed e -> AttemptError.HANDSHAKE;
          case TransportException.NoCommonSecurity e -> AttemptError.HANDSHAKE;
          case TransportException.Unsupported e -> AttemptError.UNSUPPORTED;
          case SwarmException.NotAllowed e -> AttemptError.NOT_ALLOWED;
          case TransportException.Refused e when e.hasNoRoute() -> AttemptError.NO_ROUTE;
          default -> AttemptError.UNREACHABLE;
        };
    String detail =
        cause instanceof SwarmException.NotAllowed notAllowed
            ? notAllowed.reason().detail()
            : Causes.describe(cause);
    Optional<PeerId> actual =
        cause instanceof TransportException.PeerIdMismatch mismatch
            ? Optional.of(mismatch.actual())
            : Optional.empty();
    return new DialCommand.AttemptFailed(attempt, error, detail, actual);
  }

  private void onDialSucceeded(List<Long> tickets, PeerId peer, OptionalLong attempt) {
    Connection dialed = attempt.isPresent() ? established.remove(attempt.getAsLong()) : null;
    Connection connection = dialed != null ? dialed : connections.preferred(peer).orElse(null);
    for (long ticket : tickets) {
      if (connection != null) {
        takeResult(ticket).complete(connection);
      } else {
        takeResult(ticket).completeExceptionally(new SwarmException.NotConnected(peer));
      }
    }
  }

  /**
   * Removes and returns the future of a dial request. It is removed before it is completed, so that
   * its failure is not mistaken for a cancellation by the caller.
   */
  private CompletableFuture<Connection> takeResult(long ticket) {
    CompletableFuture<Connection> result = results.remove(ticket);
    return result == null ? new CompletableFuture<>() : result;
  }
}
