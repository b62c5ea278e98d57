package io.kaiku.node.protocol;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Observer;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.node.metrics.StateMachineMetrics;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.apache.pekko.actor.DeadLetterSuppression;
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
  private record Step<X, M>(Object life, Runnable step)
      implements Message<X, M>, DeadLetterSuppression {}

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

  private final ActorRef<Message<X, M>> self;
  private final ProtocolContext context;
  private final TimerScheduler<Message<X, M>> timers;
  private final MachineShell<X, C, M, T, E> shell;
  private final Machine<C, M, T, E> machine;
  private final Carrier<M> carrier;
  private final Observer<C, M, T, E> observer;
  private final ActivePeers<C, M, T> peers;
  private final Outbox<M, T, E> out = new Outbox<>();
  private final Deque<In<C, M, T>> inputs = new ArrayDeque<>();

  private boolean running;

  /**
   * Returns the behavior of an actor that runs a state machine inside a custom actor adapter.
   *
   * @param messageType the type of the messages that local callers send to the actor
   * @param factory creates the actor adapter, and through it the state machine and the carrier, for
   *     each incarnation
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
   * own, such as one DHT lookup. The child sends through its parent's carrier and receives the
   * responses to its own requests. It receives no inbound requests, {@code PeerUp} or {@code
   * PeerDown}.
   *
   * @param commandType the type of the child's commands
   * @param machine supplies a new state machine for each incarnation
   * @param parent the parent's carrier, usually {@link MachineModule.Life#shared}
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
    this.peers = new ActivePeers<>(context, shell, carrier, this::run, this::schedule);
    carrier.start(this);
    peers.start();
    shell.started(this);
  }

  @Override
  public Behavior<Message<X, M>> onMessage(Message<X, M> message) {
    switch (message) {
      case Asked<X, M>(X request) -> {
        peers.drainChanges(); // the caller may refer to a peer whose PeerUp is still pending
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
      peers.stop();
      carrier.stop();
      shell.stopped();
    }
    return this;
  }

  private void onRemoteMessage(PeerId from, M message, Runnable release) {
    if (!peers.acceptsSender(from)) {
      release.run();
      return;
    }
    // If sending to the peer has failed, its message shows that it is alive. Reporting it as up
    // again allows replies to be queued.
    if (peers.clearBroken(from)) {
      carrier.heard(from);
    }
    shell.received(() -> run(new In.Received<>(from, message)), release);
  }

  private void onRemoteRequest(PeerId from, long requestId, M request, Runnable handled) {
    if (peers.acceptsSender(from)) {
      run(new In.Asked<>(from, requestId, request));
    }
    handled.run();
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
                  var reason = new Reason(ErrorCode.NO_ERROR, Causes.describe(cause));
                  step(() -> run(new In.Unreachable<>(peer, reason)));
                  return null;
                });
  }

  /** Starts a timer under a unique key, because equal timers of a state machine must all fire. */
  private void schedule(long delayMs, Runnable task) {
    if (delayMs <= 0) {
      step(task);
    } else if (delayMs > SteppedAlarm.MAX_STEP_MS) {
      schedule(SteppedAlarm.MAX_STEP_MS, () -> schedule(delayMs - SteppedAlarm.MAX_STEP_MS, task));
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
    return new Reason(code, cause == null ? "the cause is unknown" : Causes.describe(cause));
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
    peers.markBroken(peer);
  }

  @Override
  public void mended(PeerId peer) {
    peers.clearBroken(peer);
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
