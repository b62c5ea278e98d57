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
import io.kaiku.node.metrics.MachineMetrics;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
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
 * One machine, one mailbox: turns what happens into {@link In}, and performs each {@link Out} on
 * the world.
 *
 * <p>Everything in the mailbox that a remote peer caused is bounded: messages by the credit of
 * their substreams, changes of peers by their {@link PeerFeed}.
 *
 * @param <X> what users tell the actor
 * @param <C> the machine's commands
 * @param <M> the machine's messages
 * @param <T> the machine's timers
 * @param <E> the machine's events
 */
public final class MachineActor<X, C, M, T, E>
    extends AbstractMatchingBehavior<MachineActor.Message<X, M>> implements Carrier.Host<M> {

  /** What the actor receives. */
  public sealed interface Message<X, M> {}

  private record Asked<X, M>(X request) implements Message<X, M> {}

  private record Incoming<X, M>(PeerId from, M message, Runnable taken) implements Message<X, M> {}

  /** Something to be done in the incarnation that has asked for it, and in none after it. */
  private record Step<X, M>(Object life, Runnable step) implements Message<X, M> {}

  /** What became of things that were sent, perhaps in an earlier life. */
  private record Carried<X, M>(PeerId peer, List<? extends CarrierEvent> events)
      implements Message<X, M> {}

  /** Gives commands to the machine; only to be used in the actor. */
  @FunctionalInterface
  public interface Driver<C> {
    /** Runs the machine on a command, after what it is working on. */
    void command(C command);
  }

  /** How long what a departed peer has left behind may take, in milliseconds. */
  private static final long DRAIN_MS = 5_000;

  /** How long a peer is waited for whose carrier {@link Carrier#resumes}, and how often dialed. */
  private static final long RESUME_MS = 15_000;

  private static final long REDIAL_MS = 1_000;

  /**
   * A connected speaker of the protocol, its newest connection, and whether the machine counts on
   * it.
   */
  private static final class Up {
    final PeerLink link;
    long epoch;
    long newest;
    boolean told = true;

    /** Whether it has lost its last connection, and is waited for. */
    boolean away;

    Up(long epoch, PeerLink link, long newest) {
      this.epoch = epoch;
      this.link = link;
      this.newest = newest;
    }
  }

  private final ActorRef<Message<X, M>> ref;
  private final ProtocolContext context;
  private final TimerScheduler<Message<X, M>> timers;
  private final MachineShell<X, C, M, T, E> shell;
  private final Machine<C, M, T, E> machine;
  private final Carrier<M> carrier;
  private final Observer<C, M, T, E> observer;
  private final PeerFeed feed;
  private final Outbox<M, T, E> out = new Outbox<>();
  private final Deque<In<C, M, T>> inputs = new ArrayDeque<>();
  private final Map<PeerId, Up> ups = new HashMap<>();

  /** Those of {@link #ups} that are gone, and of which the machine has still to hear something. */
  private final Map<PeerId, Up> departing = new HashMap<>();

  private boolean running;

  /**
   * The behavior of one incarnation.
   *
   * @param asked the class of what users tell the actor
   * @param factory builds machine, carrier and what is around them
   */
  public static <X, C, M, T, E> Behavior<X> create(
      Class<X> asked, ProtocolContext context, MachineShell.Factory<X, C, M, T, E> factory) {
    Behavior<Message<X, M>> actor =
        Behaviors.setup(
            self ->
                Behaviors.withTimers(
                    timers -> new MachineActor<X, C, M, T, E>(self, timers, context, factory)));
    return Behaviors.transformMessages(asked, actor, match -> match.match(asked, Asked<X, M>::new));
  }

  /**
   * The behavior of a {@link Children child} that runs a machine of its own, for which no peer is
   * up or down: it asks and sends by the carrier of its parent, whom peers answer and ask.
   *
   * @param commands the class of what the child is told
   * @param machine a fresh one for each incarnation
   * @param parent who carries its messages
   * @param events takes what the machine tells, and says whether it is to go on, or the child ends;
   *     called in the child
   */
  public static <C, M, T, E> Behavior<C> child(
      Class<C> commands,
      ProtocolContext context,
      Supplier<Machine<C, M, T, E>> machine,
      Carrier<M> parent,
      Predicate<E> events) {
    return MachineActor.<C, C, M, T, E>create(
        commands,
        context,
        (actor, driver) ->
            new MachineShell<>() {
              private boolean over;

              @Override
              public Machine<C, M, T, E> machine() {
                return machine.get();
              }

              @Override
              public Carrier<M> carrier() {
                return parent;
              }

              @Override
              public List<String> protocols() {
                return List.of();
              }

              @Override
              public void asked(C command) {
                driver.command(command);
              }

              @Override
              public void emitted(E event) {
                over = over || !events.test(event);
              }

              @Override
              public boolean isOver() {
                return over;
              }
            });
  }

  /** The same for a machine that exchanges no messages. */
  public static <C, T, E> Behavior<C> child(
      Class<C> commands,
      ProtocolContext context,
      Supplier<Machine<C, Void, T, E>> machine,
      Predicate<E> events) {
    return child(commands, context, machine, new Carrier<>() {}, events);
  }

  private MachineActor(
      ActorContext<Message<X, M>> self,
      TimerScheduler<Message<X, M>> timers,
      ProtocolContext context,
      MachineShell.Factory<X, C, M, T, E> factory) {
    super(self);
    this.context = context;
    this.timers = timers;
    this.shell = factory.create(self, command -> run(new In.Do<>(command)));
    this.machine = shell.machine();
    this.carrier = shell.carrier();
    this.observer =
        new MachineMetrics<C, M, T, E>(context.tools().counters()).and(shell.observer());
    this.ref = self.getSelf();
    carrier.start(this);
    boolean isAlone = shell.protocols().isEmpty() && !shell.isForAll();
    this.feed = isAlone ? PeerFeed.NONE : context.swarm().feed(() -> step(this::peersChanged));
    shell.started(this);
  }

  @Override
  public Behavior<Message<X, M>> onMessage(Message<X, M> message) {
    switch (message) {
      case Asked<X, M>(X request) -> {
        peersChanged(); // for who asks may have seen peers of which we have still to hear
        shell.asked(request);
      }
      case Incoming<X, M>(PeerId from, M received, Runnable taken) ->
          incoming(from, received, taken);
      case Carried<X, M>(PeerId peer, var events) ->
          events.forEach(event -> shell.carried(peer, event));
      case Step<X, M>(var life, Runnable step) -> {
        if (life == this) {
          step.run();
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

  /**
   * A message may overtake the news that its sender is there; a sender that is gone is not heard
   * any more.
   */
  private void incoming(PeerId from, M message, Runnable taken) {
    if (!ups.containsKey(from)) {
      peersChanged();
    }
    if (ups.containsKey(from)) {
      heard(from);
      shell.received(() -> run(new In.Received<>(from, message)), taken);
    } else {
      context.tools().counters().count("message.of_departed_peer");
      taken.run();
    }
  }

  /**
   * A peer that we could not reach any more reaches us: it is there, and what we say to it waits.
   */
  private void heard(PeerId peer) {
    Up up = ups.get(peer);
    if (up != null && !up.told) {
      mended(peer);
      carrier.heard(peer);
    }
  }

  private void peersChanged() {
    for (PeerState state : feed.drain()) {
      PeerId peer = state.peer();
      Up known = ups.get(peer);
      if (known != null && isAwaited(state, known)) {
        continue;
      }
      Optional<String> protocol = state.connected() ? upBy(state) : Optional.empty();
      if (known != null && (protocol.isEmpty() || known.epoch != state.epoch())) {
        departs(peer, known);
      }
      protocol.ifPresent(best -> isThere(state, best));
    }
  }

  /** Who is back is waited for until it has shown again what it speaks. */
  private boolean isAwaited(PeerState state, Up known) {
    PeerId peer = state.peer();
    if (state.left().isPresent()) {
      boolean wasAway = known.away;
      End end = state.left().get();
      // Whoever supplants a connection has another one, or expects to have it soon.
      boolean transitory = end.by() == End.By.NETWORK || end.code().equals(ErrorCode.SUPPLANTED);
      known.away = transitory && carrier.resumes(peer);
      if (known.away && !wasAway) {
        redial(peer, known, known.epoch, RESUME_MS);
      }
    }
    if (known.away && state.connected() && upBy(state).isPresent()) {
      known.away = false;
      known.epoch = state.epoch();
    }
    return known.away;
  }

  private void redial(PeerId peer, Up known, long epoch, long leftMs) {
    if (!known.away || known.epoch != epoch) {
      return;
    }
    if (leftMs > 0) {
      // Who was dialed lets the other go first, or each would take a circuit of the relay.
      if (known.link.direction() == Direction.OUTBOUND || leftMs <= RESUME_MS - 2 * REDIAL_MS) {
        var unused = context.swarm().dial(peer);
      }
      after(REDIAL_MS, () -> redial(peer, known, epoch, leftMs - REDIAL_MS));
    } else {
      known.away = false;
      departs(peer, known);
    }
  }

  private void isThere(PeerState state, String protocol) {
    PeerId peer = state.peer();
    if (departing.containsKey(peer)) {
      departed(peer);
    }
    long newest = state.connections().stream().mapToLong(Connection::id).max().orElse(0);
    Up up = ups.get(peer);
    if (up == null) {
      Connection way = state.connections().getFirst();
      PeerLink link = new PeerLink(way.direction(), protocol, way.limited(), way.remoteAddress());
      ups.put(peer, new Up(state.epoch(), link, newest));
      carrier.peerUp(peer, link);
      run(new In.PeerUp<>(peer, link));
    } else if (newest > up.newest) {
      up.newest = newest;
      carrier.connectedAgain(peer);
      shell.connectedAgain(peer);
    }
  }

  /** By which protocol id a connected peer is up for the machine; empty: it is not. */
  private Optional<String> upBy(PeerState state) {
    if (shell.isForDirect() && state.connections().getFirst().relayed()) {
      return Optional.empty();
    }
    List<String> ours = shell.protocols();
    return state
        .bestOf(ours)
        .or(() -> shell.isForAll() ? ours.stream().findFirst() : Optional.empty());
  }

  /** What it has sent before it went is still handed to the machine, within a bound. */
  private void departs(PeerId peer, Up known) {
    if (departing.putIfAbsent(peer, known) == null) {
      carrier.peerDown(peer);
      Runnable last =
          () -> {
            if (departing.get(peer) == known) {
              departed(peer);
            }
          };
      carrier.drained(peer, last);
      if (departing.containsKey(peer)) {
        after(DRAIN_MS, last);
      }
    }
  }

  private void departed(PeerId peer) {
    departing.remove(peer);
    Up last = ups.remove(peer);
    if (last != null && last.told) {
      run(new In.PeerDown<>(peer));
    }
  }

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
          after(delayMs, () -> run(new In.Fired<>(timer)));
      case Out.Emit<M, T, E>(E event) -> shell.emitted(event);
      case Out.Dial<M, T, E>(PeerId peer) -> dial(peer);
      case Out.Ask<M, T, E>(PeerId to, long exchange, M question) -> ask(to, exchange, question);
      case Out.Reply<M, T, E>(long exchange, M answer) -> carrier.reply(exchange, answer);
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
                  Reason why = new Reason(ErrorCode.NO_ERROR, String.valueOf(cause.getMessage()));
                  step(() -> run(new In.Unreachable<>(peer, why)));
                  return null;
                });
  }

  /** A question may overtake the news that its peer is there; one that is gone needs no answer. */
  private void question(PeerId from, long exchange, M question, Runnable heard) {
    if (!ups.containsKey(from)) {
      peersChanged();
    }
    if (ups.containsKey(from)) {
      run(new In.Asked<>(from, exchange, question));
    } else {
      context.tools().counters().count("message.of_departed_peer");
    }
    heard.run();
  }

  /**
   * Every timer is its own: two of the same value are both handed back, as the machine's contract
   * has it.
   */
  private void after(long delayMs, Runnable step) {
    Duration delay = Duration.ofMillis(Math.max(0, delayMs));
    timers.startSingleTimer(new Object(), new Step<>(this, step), delay);
  }

  private void ask(PeerId to, long exchange, M question) {
    var unused =
        carrier
            .ask(to, question)
            .handle(
                (answer, cause) ->
                    answer != null
                        ? new In.Answered<C, M, T>(exchange, answer)
                        : new In.Failed<C, M, T>(exchange, reasonOf(cause)))
            .thenAccept(in -> step(() -> run(in)));
  }

  private static Reason reasonOf(@Nullable Throwable given) {
    Throwable cause = given == null ? null : SwarmException.causeOf(given);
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
  public void received(PeerId from, M message, Runnable taken) {
    ref.tell(new Incoming<>(from, message, taken));
  }

  @Override
  public void asked(PeerId from, long exchange, M question, Runnable heard) {
    step(() -> question(from, exchange, question, heard));
  }

  @Override
  public void violated(PeerId from, MalformedException what) {
    step(() -> shell.violated(from, what));
  }

  @Override
  public void carried(PeerId peer, List<? extends CarrierEvent> events) {
    ref.tell(new Carried<>(peer, events));
  }

  @Override
  public void broken(PeerId peer) {
    Up up = ups.get(peer);
    if (up != null && up.told) {
      up.told = false;
      run(new In.PeerDown<>(peer));
    }
  }

  @Override
  public void mended(PeerId peer) {
    Up up = ups.get(peer);
    if (up != null && !up.told) {
      up.told = true;
      run(new In.PeerUp<>(peer, up.link));
    }
  }

  @Override
  public void rerouted(PeerId peer) {
    shell.rerouted(peer);
  }

  @Override
  public void step(Runnable step) {
    ref.tell(new Step<>(this, step));
  }

  @Override
  public void stepLater(long delayMs, Runnable step) {
    step(() -> after(delayMs, step));
  }

  @Override
  public ProtocolContext context() {
    return context;
  }
}
