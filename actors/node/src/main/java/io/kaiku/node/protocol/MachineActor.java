package io.kaiku.node.protocol;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Observer;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.node.metrics.StateMachineMetrics;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.PostStop;
import org.apache.pekko.actor.typed.PreRestart;
import org.apache.pekko.actor.typed.Signal;
import org.apache.pekko.actor.typed.javadsl.AbstractMatchingBehavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.TimerScheduler;
import org.jspecify.annotations.Nullable;

/**
 * The actor that runs a {@link Machine}. It turns commands, messages, timers and peer changes into
 * {@link In} values, and performs each {@link Out} that the state machine produces.
 *
 * <p>Remote peers cannot grow the mailbox without bound: their messages are limited by the
 * flow-control credit of their substreams, and their connection changes are coalesced by a {@link
 * PeerFeed}.
 *
 * <p>Most protocols extend {@link MachineModule} and use this class only for {@link #child}.
 *
 * @param <X> the type of the messages that local callers send to the actor
 * @param <C> the state machine's command type
 * @param <M> the state machine's message type
 * @param <T> the state machine's timer type
 * @param <E> the state machine's event type
 */
public final class MachineActor<X, C, M, T, E>
    extends AbstractMatchingBehavior<MachineActor.Message<X, M>> implements Carrier.Host<M> {

  /** The internal message protocol of the actor. Callers send values of type {@code X} instead. */
  public sealed interface Message<X, M> {}

  /** A message from a local caller. */
  private record Asked<X, M>(X request) implements Message<X, M> {}

  /** A one-way message from a remote peer; {@code taken} releases its flow-control credit. */
  private record Incoming<X, M>(PeerId from, M message, Runnable taken) implements Message<X, M> {}

  /**
   * A task that is discarded if the actor has restarted since it was submitted. {@code life}
   * identifies the actor instance that submitted it.
   */
  private record Step<X, M>(Object life, Runnable step) implements Message<X, M> {}

  /**
   * The delivery outcomes of sent messages, which may have been sent before the actor restarted.
   */
  private record Carried<X, M>(PeerId peer, List<? extends CarrierEvent> events)
      implements Message<X, M> {}

  /**
   * Passes commands to the state machine. Use it only in the actor, and not before {@link
   * MachineShell#started}.
   */
  @FunctionalInterface
  public interface Driver<C> {
    /**
     * Runs the state machine on a command: immediately, or after the current step if the state
     * machine is running.
     */
    void command(C command);
  }

  /** How long PeerDown is delayed for the remaining messages of a disconnected peer. */
  private static final long DRAIN_TIMEOUT_MS = 5_000;

  /**
   * How long PeerDown is delayed for a disconnected peer if the protocol handler {@linkplain
   * Carrier#resumes can continue on a new connection}.
   */
  private static final long RESUME_TIMEOUT_MS = 15_000;

  private static final long REDIAL_INTERVAL_MS = 1_000;

  /** A remote peer for which the state machine has received PeerUp. */
  private static final class ActivePeer {
    final PeerLink link;
    long epoch;
    long newestConnectionId;

    /**
     * Whether the protocol handler has reported the peer as broken, so that the state machine sees
     * it as down.
     */
    boolean broken;

    /** Whether the peer has lost its last connection and is being redialed. */
    boolean suspended;

    ActivePeer(long epoch, PeerLink link, long newestConnectionId) {
      this.epoch = epoch;
      this.link = link;
      this.newestConnectionId = newestConnectionId;
    }
  }

  private final ActorRef<Message<X, M>> self;
  private final ProtocolContext context;
  private final TimerScheduler<Message<X, M>> timers;
  private final MachineShell<X, C, M, T, E> shell;
  private final Machine<C, M, T, E> machine;
  private final Carrier<M> carrier;
  private final Observer<C, M, T, E> observer;
  private final PeerFeed feed;
  private final Outbox<M, T, E> out = new Outbox<>();
  private final Deque<In<C, M, T>> inputs = new ArrayDeque<>();
  private final Map<PeerId, ActivePeer> peers = new HashMap<>();

  /**
   * The entries of {@link #peers} that have disconnected, but whose last messages are still
   * arriving.
   */
  private final Map<PeerId, ActivePeer> draining = new HashMap<>();

  private boolean running;

  /**
   * Returns the behavior of an actor that runs a state machine inside a custom actor adapter.
   *
   * @param messageType the type of the messages that local callers send to the actor
   * @param factory creates the actor adapter, and through it the state machine and the protocol
   *     handler, for each incarnation
   */
  public static <X, C, M, T, E> Behavior<X> create(
      Class<X> messageType, ProtocolContext context, MachineShell.Factory<X, C, M, T, E> factory) {
    return MachineActor.<X, C, M, T, E>behavior(
        messageType,
        context,
        incarnation -> factory.create(incarnation.actor(), incarnation.driver()));
  }

  static <X, C, M, T, E> Behavior<X> behavior(
      Class<X> messageType,
      ProtocolContext context,
      Function<Incarnation<C, M>, MachineShell<X, C, M, T, E>> newShell) {
    Behavior<Message<X, M>> behavior =
        Behaviors.setup(
            actor ->
                Behaviors.withTimers(
                    timers -> new MachineActor<X, C, M, T, E>(actor, timers, context, newShell)));
    return Behaviors.transformMessages(
        messageType, behavior, match -> match.match(messageType, Asked<X, M>::new));
  }

  /**
   * Returns the behavior of a {@linkplain Children child actor} that runs a state machine of its
   * own, such as one DHT lookup. The child sends through its parent's protocol handler and receives
   * the responses to its own requests. It receives no inbound requests, {@code PeerUp} or {@code
   * PeerDown}.
   *
   * @param commandType the type of the child's commands
   * @param machine supplies a new state machine for each incarnation
   * @param parent the parent's protocol handler, usually {@link MachineModule.Life#shared}
   * @param events called in the child for each event of the state machine; returns false to stop
   *     the child
   */
  public static <C, M, T, E> Behavior<C> child(
      Class<C> commandType,
      ProtocolContext context,
      Supplier<Machine<C, M, T, E>> machine,
      Carrier<M> parent,
      Predicate<E> events) {
    return MachineActor.<C, C, M, T, E>behavior(
        commandType,
        context,
        incarnation ->
            new StateMachineAdapter<C, M, T, E>(incarnation) {
              private boolean finished;

              @Override
              public Machine<C, M, T, E> machine() {
                return machine.get();
              }

              @Override
              public Carrier<M> carrier() {
                return parent;
              }

              @Override
              public void emitted(E event) {
                finished = finished || !events.test(event);
              }

              @Override
              public boolean isOver() {
                return finished;
              }
            });
  }

  /**
   * Returns the behavior of a child actor whose state machine exchanges no messages with remote
   * peers.
   */
  public static <C, T, E> Behavior<C> child(
      Class<C> commandType,
      ProtocolContext context,
      Supplier<Machine<C, Void, T, E>> machine,
      Predicate<E> events) {
    return child(commandType, context, machine, new Carrier<>() {}, events);
  }

  private MachineActor(
      ActorContext<Message<X, M>> actor,
      TimerScheduler<Message<X, M>> timers,
      ProtocolContext context,
      Function<Incarnation<C, M>, MachineShell<X, C, M, T, E>> newShell) {
    super(actor);
    this.self = actor.getSelf();
    this.context = context;
    this.timers = timers;
    this.shell =
        newShell.apply(new Incarnation<C, M>(actor, this, command -> run(new In.Do<>(command))));
    this.machine = shell.machine();
    this.carrier = shell.carrier();
    this.observer =
        new StateMachineMetrics<C, M, T, E>(context.tools().counters()).and(shell.observer());
    carrier.start(this);
    boolean tracksPeers = !shell.protocols().isEmpty() || shell.isForAll();
    this.feed =
        tracksPeers ? context.swarm().feed(() -> step(this::drainPeerChanges)) : PeerFeed.NONE;
    shell.started(this);
  }

  @Override
  public Behavior<Message<X, M>> onMessage(Message<X, M> message) {
    switch (message) {
      case Asked<X, M>(X request) -> {
        drainPeerChanges(); // the caller may refer to a peer whose PeerUp is still pending
        shell.asked(request);
      }
      case Incoming<X, M>(PeerId from, M received, Runnable release) ->
          onRemoteMessage(from, received, release);
      case Carried<X, M>(PeerId peer, var events) ->
          events.forEach(event -> shell.carried(peer, event));
      case Step<X, M>(var incarnation, Runnable task) -> {
        if (incarnation == this) {
          task.run();
        }
      }
    }
    return shell.isOver() ? Behaviors.stopped() : this;
  }

  @Override
  public Behavior<Message<X, M>> onSignal(Signal signal) {
    if (signal instanceof PreRestart || signal instanceof PostStop) {
      feed.close();
      carrier.stop();
      shell.stopped();
    }
    return this;
  }

  private void onRemoteMessage(PeerId from, M message, Runnable release) {
    ActivePeer sender = findSender(from);
    if (sender == null) {
      release.run();
      return;
    }
    if (sender.broken) {
      // The peer was reported as down because sending to it failed. Its message shows that it is
      // alive, so report it as up again, which allows replies to be queued.
      mended(from);
      carrier.heard(from);
    }
    shell.received(() -> run(new In.Received<>(from, message)), release);
  }

  private void onRemoteRequest(PeerId from, long requestId, M request, Runnable handled) {
    if (findSender(from) != null) {
      run(new In.Asked<>(from, requestId, request));
    }
    handled.run();
  }

  /**
   * Returns the state that is kept for the sender of a message. If the sender is down, counts the
   * message as dropped and returns null. A message can overtake the notification that its sender
   * has connected, so pending peer changes are processed before giving up.
   */
  private @Nullable ActivePeer findSender(PeerId from) {
    ActivePeer sender = peers.get(from);
    if (sender == null) {
      drainPeerChanges();
      sender = peers.get(from);
    }
    if (sender == null) {
      context.tools().counters().count("message.of_departed_peer");
    }
    return sender;
  }

  private void drainPeerChanges() {
    for (PeerState state : feed.drain()) {
      PeerId peer = state.peer();
      ActivePeer active = peers.get(peer);
      if (active != null && updateSuspension(state, active)) {
        continue;
      }
      Optional<String> protocol = state.connected() ? selectProtocol(state) : Optional.empty();
      if (active != null && (protocol.isEmpty() || active.epoch != state.epoch())) {
        startDraining(peer, active);
      }
      protocol.ifPresent(selected -> onPeerAvailable(state, selected));
    }
  }

  /**
   * Suspends a peer whose connection was lost, that is, redials it and delays its PeerDown, if the
   * protocol handler can continue on a new connection. A reconnected peer stays suspended until its
   * protocols are known again.
   *
   * @return whether the peer is suspended now
   */
  private boolean updateSuspension(PeerState state, ActivePeer active) {
    PeerId peer = state.peer();
    if (state.left().isPresent()) {
      boolean wasSuspended = active.suspended;
      End end = state.left().get();
      // A remote peer that closes a connection with the error code SUPPLANTED has another
      // connection to this peer, or expects to have one soon.
      boolean temporary = end.by() == End.By.NETWORK || end.code().equals(ErrorCode.SUPPLANTED);
      active.suspended = temporary && carrier.resumes(peer);
      if (active.suspended && !wasSuspended) {
        redial(peer, active, active.epoch, RESUME_TIMEOUT_MS);
      }
    }
    if (active.suspended && state.connected() && selectProtocol(state).isPresent()) {
      active.suspended = false;
      active.epoch = state.epoch();
    }
    return active.suspended;
  }

  private void redial(PeerId peer, ActivePeer active, long epoch, long remainingMs) {
    if (!active.suspended || active.epoch != epoch) {
      return;
    }
    if (remainingMs > 0) {
      // The side that dialed the lost connection redials first. If both sides redialed at once, a
      // relayed connection would be replaced by two circuits on the relay.
      if (active.link.direction() == Direction.OUTBOUND
          || remainingMs <= RESUME_TIMEOUT_MS - 2 * REDIAL_INTERVAL_MS) {
        var unused = context.swarm().dial(peer);
      }
      schedule(
          REDIAL_INTERVAL_MS, () -> redial(peer, active, epoch, remainingMs - REDIAL_INTERVAL_MS));
    } else {
      active.suspended = false;
      startDraining(peer, active);
    }
  }

  private void onPeerAvailable(PeerState state, String protocol) {
    PeerId peer = state.peer();
    if (draining.containsKey(peer)) {
      removePeer(peer);
    }
    long newestId = state.connections().stream().mapToLong(Connection::id).max().orElse(0);
    ActivePeer active = peers.get(peer);
    if (active == null) {
      Connection preferred = state.connections().getFirst();
      PeerLink link =
          new PeerLink(
              preferred.direction(), protocol, preferred.limited(), preferred.remoteAddress());
      peers.put(peer, new ActivePeer(state.epoch(), link, newestId));
      carrier.peerUp(peer, link);
      run(new In.PeerUp<>(peer, link));
    } else if (newestId > active.newestConnectionId) {
      active.newestConnectionId = newestId;
      carrier.connectedAgain(peer);
      shell.connectedAgain(peer);
    }
  }

  /**
   * Returns the protocol id to use with a connected peer, or empty if the state machine ignores it.
   */
  private Optional<String> selectProtocol(PeerState state) {
    if (shell.isForDirect() && state.connections().getFirst().relayed()) {
      return Optional.empty();
    }
    List<String> ours = shell.protocols();
    return state
        .bestOf(ours)
        .or(() -> shell.isForAll() ? ours.stream().findFirst() : Optional.empty());
  }

  /**
   * Removes a peer once the state machine has received its remaining messages, or after a timeout.
   */
  private void startDraining(PeerId peer, ActivePeer active) {
    if (draining.putIfAbsent(peer, active) == null) {
      carrier.peerDown(peer);
      Runnable remove =
          () -> {
            if (draining.get(peer) == active) {
              removePeer(peer);
            }
          };
      carrier.drained(peer, remove);
      if (draining.containsKey(peer)) {
        schedule(DRAIN_TIMEOUT_MS, remove);
      }
    }
  }

  private void removePeer(PeerId peer) {
    draining.remove(peer);
    ActivePeer removed = peers.remove(peer);
    if (removed != null && !removed.broken) {
      run(new In.PeerDown<>(peer));
    }
  }

  /**
   * Runs the state machine on an input. If an effect causes another input, that input is queued, so
   * the state machine is never called reentrantly.
   */
  private void run(In<C, M, T> in) {
    inputs.add(in);
    if (running) {
      return;
    }
    running = true;
    try {
      for (In<C, M, T> next = inputs.poll(); next != null; next = inputs.poll()) {
        long nowMs = context.tools().clock().nowMs();
        machine.handle(next, nowMs, out);
        observer.saw(next, out.effects(), nowMs);
        out.drain(this::perform);
        carrier.handOver();
      }
    } finally {
      running = false;
    }
  }

  private void perform(Out<M, T, E> effect) {
    switch (effect) {
      case Out.Send<M, T, E>(PeerId to, M message) -> carrier.send(to, message);
      case Out.After<M, T, E>(long delayMs, T timer) ->
          schedule(delayMs, () -> run(new In.Fired<>(timer)));
      case Out.Emit<M, T, E>(E event) -> shell.emitted(event);
      case Out.Dial<M, T, E>(PeerId peer) -> dial(peer);
      case Out.Ask<M, T, E>(PeerId to, long requestId, M request) ->
          sendRequest(to, requestId, request);
      case Out.Reply<M, T, E>(long requestId, M response) -> carrier.reply(requestId, response);
      case Out.Drop<M, T, E>(PeerId peer, var reason) -> context.swarm().disconnect(peer, reason);
    }
  }

  private void dial(PeerId peer) {
    var unused =
        context
            .swarm()
            .dial(peer)
            .exceptionally(
                cause -> {
                  var reason = new Reason(ErrorCode.NO_ERROR, String.valueOf(cause.getMessage()));
                  step(() -> run(new In.Unreachable<>(peer, reason)));
                  return null;
                });
  }

  /** Starts a timer under a unique key, because equal timers of a state machine must all fire. */
  private void schedule(long delayMs, Runnable task) {
    if (delayMs <= 0) {
      step(task);
    } else {
      timers.startSingleTimer(new Object(), new Step<>(this, task), Duration.ofMillis(delayMs));
    }
  }

  private void sendRequest(PeerId to, long requestId, M request) {
    var unused =
        carrier
            .ask(to, request)
            .handle(
                (response, cause) ->
                    response != null
                        ? new In.Answered<C, M, T>(requestId, response)
                        : new In.Failed<C, M, T>(requestId, reasonOf(cause)))
            .thenAccept(in -> step(() -> run(in)));
  }

  private static Reason reasonOf(@Nullable Throwable failure) {
    Throwable cause = failure == null ? null : SwarmException.causeOf(failure);
    ErrorCode code =
        switch (cause) {
          case SubstreamResetException reset -> reset.code();
          case TransportException transport -> transport.code();
          case MalformedException malformed -> ErrorCode.PROTOCOL_VIOLATION;
          case null, default -> ErrorCode.NO_ERROR;
        };
    return new Reason(code, String.valueOf(cause == null ? null : cause.getMessage()));
  }

  @Override
  public void received(PeerId from, M message, Runnable release) {
    self.tell(new Incoming<>(from, message, release));
  }

  @Override
  public void asked(PeerId from, long requestId, M request, Runnable handled) {
    step(() -> onRemoteRequest(from, requestId, request, handled));
  }

  @Override
  public void violated(PeerId from, MalformedException cause) {
    step(() -> shell.violated(from, cause));
  }

  @Override
  public void carried(PeerId peer, List<? extends CarrierEvent> events) {
    self.tell(new Carried<>(peer, events));
  }

  @Override
  public void broken(PeerId peer) {
    ActivePeer active = peers.get(peer);
    if (active != null && !active.broken) {
      active.broken = true;
      run(new In.PeerDown<>(peer));
    }
  }

  @Override
  public void mended(PeerId peer) {
    ActivePeer active = peers.get(peer);
    if (active != null && active.broken) {
      active.broken = false;
      run(new In.PeerUp<>(peer, active.link));
    }
  }

  @Override
  public void rerouted(PeerId peer) {
    shell.rerouted(peer);
  }

  @Override
  public void step(Runnable task) {
    self.tell(new Step<>(this, task));
  }

  @Override
  public void stepLater(long delayMs, Runnable task) {
    step(() -> schedule(delayMs, task));
  }

  @Override
  public ProtocolContext context() {
    return context;
  }
}
