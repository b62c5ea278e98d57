package io.kaiku.durable.core;

import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;

/**
 * A process that runs one machine. It can be frozen, have a wrong clock, and lose what it sends to
 * some peers.
 */
abstract class SimProcess<C, T, E> {
  /** So small that the batches of a simulation make pages with several parts. */
  private static final int PART_BYTES = 4 << 10;

  final DurableWorld world;
  final PeerId id;
  final String dataCentre;
  long clockErrorMs;
  int borrowedBytes;
  Predicate<PeerId> mutedTo = peer -> false;

  /** How long a message takes to transmit. */
  ToLongFunction<DurableMessage> delayMs = message -> 0;

  /** Alters what it sends, to plant a bug. */
  UnaryOperator<DurableMessage> tamper = message -> message;

  private final Deque<In<C, DurableMessage, T>> inbox = new ArrayDeque<>();
  private final Outbox<DurableMessage, T, E> effects = new Outbox<>();
  private boolean frozen;
  private int incarnation;

  /** Resumes a frozen process. */
  private record Thaw() {}

  private record Injected(In<?, DurableMessage, ?> in) {}

  private record Delayed(PeerId to, DurableMessage message) {}

  SimProcess(DurableWorld world, String dataCentre) {
    this.world = world;
    this.id = SimPeer.numbered(world.processes.size());
    this.dataCentre = dataCentre;
    world.processes.add(this);
  }

  abstract Machine<C, DurableMessage, T, E> create(RandomGenerator random);

  abstract void onEvent(E event);

  abstract C startCommand();

  SimPeer<Object, DurableMessage, Object, Object> peer() {
    return world.net.peer(world.processes.indexOf(this));
  }

  boolean isAlive() {
    return peer().alive();
  }

  /** Returns a name that differs for each start. */
  String name() {
    return "p" + world.processes.indexOf(this) + "." + incarnation;
  }

  long clockMs(long nowMs) {
    return DurableWorld.EPOCH_MS + nowMs + clockErrorMs;
  }

  long newId() {
    return world.random.nextLong(1, Long.MAX_VALUE);
  }

  ClientConfig config() {
    return new ClientConfig(
        DurableWorld.TOPIC,
        newId(),
        dataCentre,
        world::seeds,
        DurableWorld::isSigned,
        this::clockMs,
        id::bytes,
        ClientConfig.KeeperTrust.ALL,
        bytes -> {
          borrowedBytes = bytes <= world.maxBorrowedBytes ? bytes : borrowedBytes;
          return borrowedBytes == bytes;
        });
  }

  /** Delivers a message at once, without the network. */
  void receive(PeerId from, DurableMessage message) {
    world.net.command(peer(), new Injected(new In.Received<>(from, message)));
  }

  void command(C command) {
    later(0, () -> world.net.command(peer(), command));
  }

  /** Runs an action, unless the process has been killed by then. */
  void later(long delayMs, Runnable action) {
    int current = incarnation;
    world.net.after(
        delayMs,
        () -> {
          if (incarnation == current && isAlive()) {
            action.run();
          }
        });
  }

  void start() {
    if (world.net.peers().size() == world.processes.indexOf(this)) {
      world.net.add();
    } else if (isAlive()) {
      return;
    } else {
      world.net.restart(peer());
    }
    world.net.command(peer(), startCommand());
  }

  void kill() {
    world.net.kill(peer());
  }

  void freeze() {
    frozen = true;
  }

  void thaw() {
    frozen = false;
    if (isAlive()) {
      world.net.command(peer(), new Thaw());
    }
  }

  @SuppressWarnings("unchecked") // The network gives each machine only its own commands and timers.
  Machine<Object, DurableMessage, Object, Object> spawn(RandomGenerator random) {
    incarnation++;
    inbox.clear();
    frozen = false;
    Machine<C, DurableMessage, T, E> machine = create(random);
    return (in, nowMs, out) -> {
      if (in instanceof In.Fired(Delayed delayed)) {
        out.send(delayed.to, delayed.message);
      } else if (in instanceof In.Do(Injected injected)) {
        inbox.add((In<C, DurableMessage, T>) injected.in);
      } else if (!(in instanceof In.Do(Object command) && command instanceof Thaw)) {
        inbox.add((In<C, DurableMessage, T>) in);
      }
      while (!frozen && !inbox.isEmpty()) {
        machine.handle(inbox.remove(), nowMs, effects);
        effects.drain(effect -> perform(effect, out));
      }
    };
  }

  private void perform(
      Out<DurableMessage, T, E> effect, Outbox<DurableMessage, Object, Object> out) {
    switch (effect) {
      case Out.Send(PeerId to, DurableMessage message) -> {
        long delay = delayMs.applyAsLong(message);
        if (delay > 0) {
          out.after(delay, new Delayed(to, message));
        } else if (!mutedTo.test(to)) {
          new Envelope(DurableWorld.TOPIC, tamper.apply(message))
              .split(PART_BYTES)
              .forEach(part -> out.send(to, overTheWire(part)));
        }
      }
      case Out.After(long afterMs, T timer) ->
          out.after(afterMs == 0 ? zeroDelayMs() : afterMs, timer);
      case Out.Dial(PeerId peer) -> out.dial(peer);
      case Out.Emit(E event) -> onEvent(event);
      default -> throw new AssertionError(effect);
    }
  }

  /** Returns how long a timer without a delay takes. */
  long zeroDelayMs() {
    return 0;
  }

  private static DurableMessage overTheWire(Envelope message) {
    try {
      return Objects.requireNonNull(Envelope.decode(message.encode())).message();
    } catch (MalformedException e) {
      throw new AssertionError(message.toString(), e);
    }
  }
}
