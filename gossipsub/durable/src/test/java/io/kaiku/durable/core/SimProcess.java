package io.kaiku.durable.core;

import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.simkit.DurableHistoryChecker;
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
  final int index;
  final PeerId id;
  final String dataCentre;

  /** The topic that it uses, or that the tests observe. */
  String topic = DurableWorld.TOPIC;

  long sentBytes;
  long clockErrorMs;
  int borrowedBytes;
  int lostStores;
  Predicate<PeerId> mutedTo = peer -> false;

  /** The messages that it receives without any effect. */
  Predicate<DurableMessage> ignores = message -> false;

  /** How long a message takes to transmit. */
  ToLongFunction<DurableMessage> delayMs = message -> 0;

  /** How long a received message occupies it. Later ones wait for that. */
  ToLongFunction<DurableMessage> serviceMs = message -> 0;

  /** Alters what it sends, to plant a bug. */
  UnaryOperator<DurableMessage> tamper = message -> message;

  private final Deque<In<C, Envelope, T>> inbox = new ArrayDeque<>();
  private final Outbox<Envelope, T, E> effects = new Outbox<>();
  private boolean frozen;
  private int incarnation;
  private long busyUntilMs;
  private long suspendedUntilMs;

  /** Resumes a frozen process. */
  private record Thaw() {}

  private record Injected(In<?, Envelope, ?> in) {}

  private record Delayed(PeerId to, Envelope message) {}

  SimProcess(DurableWorld world, String dataCentre) {
    this.world = world;
    this.index = world.processes.size();
    this.id = SimPeer.numbered(index);
    this.dataCentre = dataCentre;
    world.processes.add(this);
  }

  abstract Machine<C, Envelope, T, E> create(RandomGenerator random);

  abstract void onEvent(E event);

  abstract C startCommand();

  SimPeer<Object, Envelope, Object, Object> peer() {
    return world.net.peer(index);
  }

  boolean isAlive() {
    return peer().alive();
  }

  /** Returns a name that differs for each start. */
  String name() {
    return "p" + index + "." + incarnation;
  }

  long clockMs(long nowMs) {
    return DurableWorld.EPOCH_MS + nowMs + clockErrorMs;
  }

  DurableHistoryChecker checker() {
    return world.checkerOf(topic);
  }

  MessageAuthor author() {
    return new MessageAuthor(
        id.bytes(), Bytes.EMPTY, signed -> DurableWorld.sign(id.bytes(), signed), 1);
  }

  long newId() {
    return world.random.nextLong(1, Long.MAX_VALUE);
  }

  ClientConfig config() {
    return new ClientConfig(
        topic,
        newId(),
        dataCentre,
        world::seeds,
        DurableWorld::isSigned,
        this::clockMs,
        id::bytes,
        new ClientConfig.KeeperTrust() {
          @Override
          public void onStoreLost(PeerId keeper) {
            lostStores++;
          }

          @Override
          public boolean isCatalogueOnly(PeerId seed) {
            return world.processOf(seed) instanceof SimKeeper keeper
                && keeper.order == SimKeeper.Order.UNLISTED;
          }
        },
        bytes -> {
          borrowedBytes = bytes <= world.maxBorrowedBytes ? bytes : borrowedBytes;
          return borrowedBytes == bytes;
        });
  }

  /** Returns a machine that runs a client of the topic. */
  @SuppressWarnings("unchecked") // The other inputs contain no message.
  Machine<C, Envelope, T, E> onTopic(Machine<C, DurableMessage, T, E> client) {
    var own = new Outbox<DurableMessage, T, E>();
    return (in, nowMs, out) -> {
      client.handle(
          in instanceof In.Received(PeerId from, Envelope envelope)
              ? new In.Received<>(from, envelope.message())
              : (In<C, DurableMessage, T>) (In<C, ?, T>) in,
          nowMs,
          own);
      own.drain(
          effect -> {
            switch (effect) {
              case Out.Send(PeerId to, DurableMessage message) ->
                  out.send(
                      to,
                      new Envelope(
                          message instanceof DurableMessage.Manage
                                  || message instanceof DurableMessage.Renew
                              ? Envelope.GROUP
                              : topic,
                          message));
              case Out.After(long afterMs, T timer) -> out.after(afterMs, timer);
              case Out.Dial(PeerId peer) -> out.dial(peer);
              case Out.Emit(E event) -> out.emit(event);
              default -> throw new AssertionError(effect);
            }
          });
    };
  }

  /** Delivers a message at once, without the network. */
  void receive(PeerId from, DurableMessage message) {
    receive(from, topic, message);
  }

  void receive(PeerId from, String name, DurableMessage message) {
    world.net.command(peer(), new Injected(new In.Received<>(from, new Envelope(name, message))));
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
          if (incarnation != current || !isAlive()) {
            return;
          }
          if (world.net.nowMs() < suspendedUntilMs) {
            later(suspendedUntilMs - world.net.nowMs(), action);
          } else {
            action.run();
          }
        });
  }

  /** Freezes the process together with its later actions, so that a long time costs no steps. */
  void suspend(long durationMs) {
    freeze();
    suspendedUntilMs = world.net.nowMs() + durationMs;
    later(durationMs, this::thaw);
  }

  void start() {
    if (world.net.peers().size() == index) {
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

  boolean isFrozen() {
    return frozen;
  }

  void thaw() {
    frozen = false;
    if (isAlive()) {
      world.net.command(peer(), new Thaw());
    }
  }

  @SuppressWarnings("unchecked") // The network gives each machine only its own commands and timers.
  Machine<Object, Envelope, Object, Object> spawn(RandomGenerator random) {
    incarnation++;
    inbox.clear();
    frozen = false;
    Machine<C, Envelope, T, E> machine = create(random);
    return (in, nowMs, out) -> {
      if (in instanceof In.Fired(Delayed delayed)) {
        out.send(delayed.to, delayed.message);
      } else if (in instanceof In.Received(PeerId from, Envelope envelope)
          && ignores.test(envelope.message())) {
        return;
      } else if (in instanceof In.Received(PeerId from, Envelope envelope)
          && (busyUntilMs > nowMs || serviceMs.applyAsLong(envelope.message()) > 0)) {
        busyUntilMs = Math.max(busyUntilMs, nowMs) + serviceMs.applyAsLong(envelope.message());
        out.after(busyUntilMs - nowMs, new Injected(in));
      } else if (in instanceof In.Fired(Injected served)) {
        inbox.add((In<C, Envelope, T>) served.in);
      } else if (in instanceof In.Do(Injected injected)) {
        inbox.add((In<C, Envelope, T>) injected.in);
      } else if (!(in instanceof In.Do(Object command) && command instanceof Thaw)) {
        inbox.add((In<C, Envelope, T>) in);
      }
      while (!frozen && !inbox.isEmpty()) {
        machine.handle(inbox.remove(), nowMs, effects);
        effects.drain(effect -> perform(effect, out));
      }
    };
  }

  private void perform(Out<Envelope, T, E> effect, Outbox<Envelope, Object, Object> out) {
    switch (effect) {
      case Out.Send(PeerId to, Envelope(String name, DurableMessage message)) -> {
        long delay = delayMs.applyAsLong(message);
        if (delay > 0) {
          out.after(delay, new Delayed(to, new Envelope(name, message)));
        } else if (!mutedTo.test(to)) {
          new Envelope(name, tamper.apply(message))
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

  private Envelope overTheWire(Envelope message) {
    if (!world.encodesMessages) {
      return message;
    }
    Bytes encoded = message.encode();
    sentBytes += encoded.size();
    try {
      return Objects.requireNonNull(Envelope.decode(encoded));
    } catch (MalformedException e) {
      throw new AssertionError(message.toString(), e);
    }
  }
}
