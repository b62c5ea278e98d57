package io.kaiku.node.swarm;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Multiaddr;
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
import io.kaiku.node.SwarmConfig;
import io.kaiku.node.protocol.PeerFeed;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.swarm.dial.AttemptError;
import io.kaiku.swarm.dial.DialCommand;
import io.kaiku.swarm.dial.DialEvent;
import io.kaiku.swarm.dial.DialFailure;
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
 * Decides about connections: whom to dial and how, by the {@link Dialer}, and which to give up when
 * there are too many. Its children are the remote peers.
 *
 * <p>The connections themselves are in the {@link ConnectionManager}. A restarted swarm finds them
 * there, and has lost nothing but the dials that were under way, whose callers are told.
 */
public final class SwarmActor extends AbstractMatchingBehavior<SwarmActor.Command> {

  /** What the actor is told. */
  public sealed interface Command {}

  /**
   * Reach somebody.
   *
   * @param peer empty: whoever is at the address
   * @param address empty: one that the peerstore knows
   * @param direct whether only a connection without a relay will do
   */
  record Reach(
      Optional<PeerId> peer,
      Optional<Multiaddr> address,
      boolean direct,
      CompletableFuture<Connection> answer)
      implements Command {
    String target() {
      return address.map(Multiaddr::toString).orElseGet(() -> peer.orElseThrow().toString());
    }
  }

  /**
   * Something to be done in the incarnation that has begun it, and in none after it, whose tickets
   * and attempts have the numbers of others.
   */
  private record Step(SwarmActor life, Runnable step) implements Command {}

  private static final Logger LOG = LoggerFactory.getLogger(SwarmActor.class);

  private final SwarmState hub;
  private final SupervisorStrategy restart;
  private final TimerScheduler<Command> timers;
  private final ActorRef<Command> self;
  private final PeerFeed feed;
  private final Map<PeerId, ActorRef<RemotePeerActor.Command>> remotes = new HashMap<>();

  private final Dialer dialer;
  private final Outbox<Void, DialTimer, DialEvent> out = new Outbox<>();
  private final Map<Long, CompletableFuture<Connection>> answers = new HashMap<>();
  private final Map<Long, PendingDial> attempts = new HashMap<>();
  private final Map<Long, Connection> established = new HashMap<>();
  private long tickets;

  /**
   * The behavior of one incarnation.
   *
   * @param restart of remote peers that throw
   */
  public static Behavior<Command> create(SwarmState hub, SupervisorStrategy restart) {
    return Behaviors.setup(
        actor -> Behaviors.withTimers(timers -> new SwarmActor(actor, timers, hub, restart)));
  }

  private SwarmActor(
      ActorContext<Command> actor,
      TimerScheduler<Command> timers,
      SwarmState hub,
      SupervisorStrategy restart) {
    super(actor);
    this.hub = hub;
    this.restart = restart;
    this.timers = timers;
    this.self = actor.getSelf();
    SwarmConfig config = hub.settings().config().swarm();
    this.dialer =
        new Dialer(hub.self().id(), config.dial(), hub.settings().dialing(), hub.beliefs());
    timers.startTimerWithFixedDelay(new Step(this, hub::noteBeliefs), Duration.ofMinutes(1));

    timers.startTimerWithFixedDelay(new Step(this, this::tidy), config.connections().silence());
    hub.asked().forEach(self::tell);
    this.feed = hub.table().feed(() -> step(this::peersChanged));
  }

  @Override
  public Behavior<Command> onMessage(Command command) {
    switch (command) {
      case Reach wish -> reach(wish);

      case Step(SwarmActor life, Runnable step) -> {
        if (life == this) {
          step.run();
        }
      }
    }
    return this;
  }

  /** What was begun is cancelled, and those who wait are told. */
  @Override
  public Behavior<Command> onSignal(Signal signal) {
    if (signal instanceof PreRestart || signal instanceof PostStop) {
      feed.close();
      attempts.values().forEach(PendingDial::cancel);
      List<CompletableFuture<Connection>> waiting = List.copyOf(answers.values());
      answers.clear();
      waiting.forEach(
          answer -> answer.completeExceptionally(new SwarmException.Interrupted("a dial")));
    }
    return this;
  }

  /** Does something in this incarnation; from any thread. */
  private void step(Runnable step) {
    self.tell(new Step(this, step));
  }

  private void tidy() {

    hub.intake().showLimits();
    hub.tools().counters().count("connection.pruned", hub.table().prune(nowMs()));
  }

  private long nowMs() {
    return hub.tools().clock().nowMs();
  }

  // Remote peers.

  private void peersChanged() {
    feed.drain().forEach(this::changed);
  }

  private void changed(PeerState state) {
    state.connections().stream()
        .filter(way -> way.direction() == Direction.INBOUND)
        .findFirst()
        .ifPresent(this::cameIn);
    ActorRef<RemotePeerActor.Command> remote = remotes.get(state.peer());
    if (remote != null) {
      remote.tell(new RemotePeerActor.Changed(state));
    } else if (state.connected()) {
      spawn(state.peer());
    }
  }

  private void spawn(PeerId peer) {
    Behavior<RemotePeerActor.Command> supervised =
        Behaviors.supervise(RemotePeerActor.create(hub, peer)).onFailure(restart);
    ActorRef<RemotePeerActor.Command> remote = getContext().spawn(supervised, "remote-" + peer);
    getContext().watchWith(remote, new Step(this, () -> remoteStopped(peer)));
    remotes.put(peer, remote);
  }

  /**
   * A peer that came back while its actor stopped, or whose actor was killed, gets another; not in
   * a tight loop.
   */
  private void remoteStopped(PeerId peer) {
    remotes.remove(peer);
    if (hub.table().peer(peer).isPresent()) {
      Step again = new Step(this, () -> hub.table().peer(peer).ifPresent(this::changed));
      timers.startSingleTimer(peer, again, Duration.ofMillis(50));
    }
  }

  // Dials: what is asked of the dialer, and what it asks for.

  private void reach(Reach wish) {
    // A dial may have ended after this one was asked for, so there may be a connection by now.
    Optional<Connection> open = hub.satisfying(wish);
    if (open.isPresent()) {
      wish.answer().complete(open.get());
      return;
    }
    long ticket = ++tickets;
    answers.put(ticket, wish.answer());
    var unused =
        wish.answer()
            .whenComplete(
                (connection, cause) -> {
                  if (cause != null) {
                    step(() -> cancel(ticket));
                  }
                });
    wish.address()
        .ifPresentOrElse(
            address -> command(DialCommand.Dial.address(ticket, address)),
            () -> dialKnown(ticket, wish.peer().orElseThrow()));
  }

  /** One circuit to a peer is enough. */
  private void dialKnown(long ticket, PeerId peer) {
    boolean relayed = hub.table().preferred(peer).isPresent();
    var unused =
        hub.peerstore()
            .ask(
                (peerstore, nowMs) ->
                    new DialCommand.Dial(
                        ticket,
                        new DialTarget.Peer(peer),
                        hub
                            .settings()
                            .dialing()
                            .resolve(peer, peerstore.addresses(peer, nowMs))
                            .stream()
                            .filter(one -> !relayed || one.scope() != AddressScope.RELAYED)
                            .toList(),
                        peerstore.ownAddresses(peer, nowMs),
                        false))
            .exceptionally(cause -> DialCommand.Dial.peer(ticket, peer, List.of()))
            .thenAccept(this::later);
  }

  private void cancel(long ticket) {
    if (answers.remove(ticket) != null) {
      command(new DialCommand.Cancel(ticket));
    }
  }

  /** A connection came in; ours are attempts and answer for themselves. */
  private void cameIn(Connection way) {
    run(
        new In.PeerUp<>(
            way.remotePeer(),
            new PeerLink(
                way.direction(), "", way.limited() || way.relayed(), way.remoteAddress())));
  }

  /** Tells the dialer something when it has done what it is doing; from any thread. */
  private void later(DialCommand command) {
    step(() -> command(command));
  }

  private void command(DialCommand command) {
    run(new In.Do<>(command));
  }

  private void run(In<DialCommand, Void, DialTimer> in) {
    dialer.handle(in, nowMs(), out);
    out.drain(this::perform);
  }

  private void perform(Out<Void, DialTimer, DialEvent> effect) {
    switch (effect) {
      case Out.After<Void, DialTimer, DialEvent>(long delayMs, DialTimer timer) -> {
        Step due = new Step(this, () -> run(new In.Fired<>(timer)));
        timers.startSingleTimer(new Object(), due, Duration.ofMillis(delayMs));
      }
      case Out.Emit<Void, DialTimer, DialEvent>(DialEvent event) -> happened(event);
      case Out.Drop<Void, DialTimer, DialEvent>(PeerId peer, Reason reason) ->
          hub.as("swarm").disconnect(peer, reason);
      default -> throw new AssertionError("a dialer talks to nobody: " + effect);
    }
  }

  private void happened(DialEvent event) {
    switch (event) {
      case DialEvent.Resolve(long resolution, Multiaddr name, int most) ->
          resolve(resolution, name, most);
      case DialEvent.StopResolving stop -> {}
      case DialEvent.StartAttempt(long attempt, Multiaddr address, Optional<PeerId> expected) ->
          attempt(attempt, address, expected);
      case DialEvent.StopAttempt(long attempt) -> {
        PendingDial pending = attempts.get(attempt);
        if (pending != null) {
          pending.cancel();
        }
      }
      case DialEvent.CloseConnection(long attempt) -> {
        Connection late = established.remove(attempt);
        if (late != null) {
          Reason why = new Reason(ErrorCode.SUPPLANTED, "another connection was faster");
          hub.table().close(late, why);
        }
      }
      case DialEvent.KeepConnection(long attempt, PeerId peer) -> established.remove(attempt);
      case DialEvent.Succeeded(List<Long> winners, PeerId peer, OptionalLong attempt) ->
          succeeded(winners, peer, attempt);
      case DialEvent.Failed(List<Long> losers, var failure) -> {
        hub.tools().counters().count("dial.failed." + failure.kind());
        losers.forEach(
            ticket -> answer(ticket).completeExceptionally(new SwarmException.DialFailed(failure)));
      }
      case DialEvent.WrongPeer(PeerId expected, Multiaddr address, Optional<PeerId> actual) -> {
        hub.tools().counters().count("dial.wrong_peer");
        hub.peerstore().update((peerstore, nowMs) -> peerstore.remove(expected, address));
      }
    }
  }

  private void resolve(long resolution, Multiaddr name, int most) {
    var unused =
        hub.names()
            .resolve(name, most)
            .<DialCommand>thenApply(addresses -> new DialCommand.Resolved(resolution, addresses))
            .exceptionally(
                cause -> {
                  String why = String.valueOf(SwarmException.causeOf(cause).getMessage());
                  return new DialCommand.ResolveFailed(resolution, why);
                })
            .thenAccept(this::later);
  }

  private void attempt(long attempt, Multiaddr address, Optional<PeerId> expected) {
    Optional<Transport> transport =
        hub.transports().stream().filter(one -> one.dials(address)).findFirst();
    if (transport.isEmpty()) {
      String detail = DialFailure.AddressFailure.UNSUPPORTED;
      later(DialCommand.AttemptFailed.of(attempt, AttemptError.UNSUPPORTED, detail));
      return;
    }
    try {
      hub.intake().checkDial(address, expected);
    } catch (RefusedException why) {
      String detail = why.reason().detail();
      later(DialCommand.AttemptFailed.of(attempt, AttemptError.NOT_ALLOWED, detail));
      return;
    }
    if (hub.self().listenAddresses().contains(address.withoutPeerId())) {
      AttemptError error = expected.isPresent() ? AttemptError.WRONG_PEER : AttemptError.SELF;
      String detail = "this peer itself listens there";
      Optional<PeerId> actual = Optional.of(hub.self().id());
      later(new DialCommand.AttemptFailed(attempt, error, detail, actual));
      return;
    }
    if (LOG.isDebugEnabled()) {
      expected.stream()
          .flatMap(peer -> hub.beliefs().why(peer).reversed().stream())
          .filter(decision -> decision.what().contains(address + " "))
          .findFirst()
          .ifPresent(decision -> LOG.debug("to reach {}, {}", expected.get(), decision));
    }
    Dial to = Dial.to(address);
    PendingDial pending = transport.get().dial(expected.map(to::expecting).orElse(to));
    attempts.put(attempt, pending);
    var unused =
        pending
            .connection()
            .thenApply(hub.intake()::takeOutbound)
            .whenComplete((connection, cause) -> step(() -> attempted(attempt, connection, cause)));
  }

  /** An attempt has ended; its connection, if there is one, is in the table already. */
  private void attempted(long attempt, @Nullable Connection connection, @Nullable Throwable cause) {
    attempts.remove(attempt);
    if (connection != null) {
      established.put(attempt, connection);
      hub.peerstore().update((store, nowMs) -> remember(store, connection, nowMs));
      command(new DialCommand.Established(attempt, connection.remotePeer()));
    } else if (cause != null) {
      command(failure(attempt, SwarmException.causeOf(cause)));
    }
  }

  /** Who refuses us may be gone before the peerstore hears of it from the table. */
  private static void remember(Peerstore store, Connection connection, long nowMs) {
    if (!connection.relayed()) {
      Multiaddr there = connection.remoteAddress();
      store.add(connection.remotePeer(), List.of(there), Provenance.CONNECTION, nowMs);
    }
  }

  private static DialCommand failure(long attempt, Throwable cause) {
    AttemptError error =
        switch (cause) {
          case TransportException.PeerIdMismatch mismatch -> AttemptError.WRONG_PEER;
          case TransportException.DialTimeout late -> AttemptError.TIMEOUT;
          case TransportException.HandshakeFailed broken -> AttemptError.HANDSHAKE;
          case TransportException.NoCommonSecurity refused -> AttemptError.HANDSHAKE;
          case TransportException.Unsupported unknown -> AttemptError.UNSUPPORTED;
          case SwarmException.NotAllowed refused -> AttemptError.NOT_ALLOWED;
          case TransportException.Refused refused when refused.hasNoRoute() ->
              AttemptError.NO_ROUTE;
          default -> AttemptError.UNREACHABLE;
        };
    String detail =
        cause instanceof SwarmException.NotAllowed refused
            ? refused.reason().detail()
            : String.valueOf(cause.getMessage());
    Optional<PeerId> actual =
        cause instanceof TransportException.PeerIdMismatch mismatch
            ? Optional.of(mismatch.actual())
            : Optional.empty();
    return new DialCommand.AttemptFailed(attempt, error, detail, actual);
  }

  private void succeeded(List<Long> winners, PeerId peer, OptionalLong attempt) {
    Connection won = attempt.isPresent() ? established.remove(attempt.getAsLong()) : null;
    Connection way = won != null ? won : hub.table().preferred(peer).orElse(null);
    for (long ticket : winners) {
      if (way != null) {
        answer(ticket).complete(way);
      } else {
        answer(ticket).completeExceptionally(new SwarmException.NotConnected(peer));
      }
    }
  }

  /** Removed first, so that completing it is not taken for its caller's leaving. */
  private CompletableFuture<Connection> answer(long ticket) {
    CompletableFuture<Connection> answer = answers.remove(ticket);
    return answer == null ? new CompletableFuture<>() : answer;
  }
}
