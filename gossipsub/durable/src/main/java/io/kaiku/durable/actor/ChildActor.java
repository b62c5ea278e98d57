package io.kaiku.durable.actor;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.Incarnation;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.StateMachineAdapter;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import org.apache.pekko.actor.typed.Behavior;
import org.jspecify.annotations.Nullable;

/**
 * A child of the {@link RoutingActor} that runs one machine. This object outlives the restarts of
 * the actor, each of which creates a new machine. The abstract methods are called in the actor.
 *
 * <p>Inputs wait in a queue instead of the mailbox, so that their flow-control credit can be
 * returned when the actor ends.
 */
abstract class ChildActor<C, M, T, E> {
  /** Beyond this, messages are dropped. Flow control does not limit those of local machines. */
  private static final int MAX_QUEUED = 65_536;

  private volatile @Nullable Adapter current;
  private volatile boolean finished;

  private record Input<C, M, T>(In<C, M, T> in, Runnable release) {}

  /** Creates the machine of a new incarnation. */
  abstract Machine<C, M, T, E> createMachine(ProtocolContext context);

  /** Gives a new machine its first commands. */
  abstract void onStart();

  abstract void onEvent(E event);

  /** Handles the end of an incarnation, also if another follows. */
  abstract void onStop();

  /** Runs the machine on a command. Call it in the actor. */
  final void command(C command) {
    Objects.requireNonNull(current).asked(new In.Do<>(command));
  }

  /**
   * Returns an executor for the present incarnation. Its tasks are discarded if that has ended, or
   * if there is none.
   */
  final Executor actor() {
    Adapter adapter = current;
    return adapter == null ? task -> {} : adapter::run;
  }

  /** Runs a task after a delay, unless the incarnation ends first. Call it in the actor. */
  final void schedule(long delayMs, Runnable task) {
    Objects.requireNonNull(current).runLater(delayMs, task);
  }

  /**
   * Passes an input to the machine, or drops it if none is running, and then runs {@code release}.
   */
  final void offer(In<C, M, T> in, Runnable release) {
    Adapter adapter = current;
    if (adapter == null || !adapter.enqueue(new Input<>(in, release))) {
      release.run();
    }
  }

  final boolean isFinished() {
    return finished;
  }

  /** Stops the actor for good. */
  void finish() {
    finished = true;
    actor().execute(() -> {});
  }

  @SuppressWarnings("unchecked") // The actor receives only the inputs of its own machine.
  final Behavior<In<C, M, T>> behavior(ProtocolContext context, BiConsumer<PeerId, M> sender) {
    var type = (Class<In<C, M, T>>) (Class<?>) In.class;
    return Incarnation.<In<C, M, T>, In<C, M, T>, M, T, E>behavior(
        type, context, incarnation -> new Adapter(incarnation, sender));
  }

  /** Passes each input to the machine as a command of the actor. */
  private final class Adapter extends StateMachineAdapter<In<C, M, T>, M, T, E> {
    private final BiConsumer<PeerId, M> sender;
    private final Deque<Input<C, M, T>> inbox = new ArrayDeque<>();
    private boolean closed;

    Adapter(Incarnation<In<C, M, T>, M> incarnation, BiConsumer<PeerId, M> sender) {
      super(incarnation);
      this.sender = sender;
      onStart(this::begin);
      onStop(this::end);
    }

    private void begin() {
      current = this;
      if (finished) {
        execute(() -> {});
        return;
      }
      try {
        ChildActor.this.onStart();
      } catch (RuntimeException | Error e) {
        end(); // The actor is not notified of a failure in its start.
        throw e;
      }
    }

    private void end() {
      current = null;
      synchronized (this) {
        closed = true;
      }
      inbox.forEach(input -> input.release.run());
      ChildActor.this.onStop();
    }

    void run(Runnable task) {
      execute(task);
    }

    void runLater(long delayMs, Runnable task) {
      schedule(delayMs, task);
    }

    synchronized boolean enqueue(Input<C, M, T> input) {
      if (closed || inbox.size() >= MAX_QUEUED) {
        return false;
      }
      inbox.add(input);
      if (inbox.size() == 1) {
        execute(this::drain);
      }
      return true;
    }

    /** Handles what is queued now. An input leaves the queue afterwards, so a crash releases it. */
    private void drain() {
      List<Input<C, M, T>> inputs;
      synchronized (this) {
        inputs = List.copyOf(inbox);
      }
      inputs.forEach(input -> asked(input.in));
      synchronized (this) {
        inputs.forEach(input -> inbox.remove());
        if (!inbox.isEmpty()) {
          execute(this::drain);
        }
      }
      inputs.forEach(input -> input.release.run());
    }

    @Override
    @SuppressWarnings("unchecked") // Only In.Do has a value of the command type.
    public Machine<In<C, M, T>, M, T, E> machine() {
      Machine<C, M, T, E> machine = createMachine(context);
      return (in, nowMs, out) ->
          machine.handle(
              in instanceof In.Do(In<C, M, T> wrapped) ? wrapped : (In<C, M, T>) (In<?, M, T>) in,
              nowMs,
              out);
    }

    @Override
    public Carrier<M> carrier() {
      return new Carrier<>() {
        @Override
        public void send(PeerId to, M message) {
          sender.accept(to, message);
        }
      };
    }

    @Override
    public void emitted(E event) {
      onEvent(event);
    }

    @Override
    public boolean isOver() {
      return finished;
    }
  }
}
