package io.kaiku.node.protocol;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

/**
 * The base class for the actor adapter of a state machine whose commands are also the messages of
 * its actor. An instance is created when the actor starts or restarts, and releases its resources
 * when the actor fails or stops.
 *
 * <p>A subclass registers its listeners in its constructor, and implements {@link #machine} and
 * {@link #emitted}. By default it has no carrier and no protocol ids, so its state machine
 * exchanges no messages and receives no {@code PeerUp}. Methods must be called in the actor unless
 * noted otherwise.
 *
 * @param <C> the state machine's command type
 * @param <M> the state machine's message type
 * @param <T> the state machine's timer type
 * @param <E> the state machine's event type
 */
public abstract class StateMachineAdapter<C, M, T, E> implements MachineShell<C, C, M, T, E> {

  private static final int MAX_CHILDREN = 1_024;

  /** Gives access to the local peer's identity, swarm, peerstore, clock and counters. */
  protected final ProtocolContext context;

  private final Incarnation<C, M> incarnation;
  private final Children children;
  private final List<Runnable> startActions = new ArrayList<>(0);
  private final List<Registration> resources = new ArrayList<>(0);
  private final List<Runnable> peerDrains = new ArrayList<>(0);
  private final List<Runnable> selfChanges = new ArrayList<>(0);

  /**
   * Creates the adapter for an actor that is starting or restarting; see {@link
   * Incarnation#behavior}.
   */
  protected StateMachineAdapter(Incarnation<C, M> incarnation) {
    this.incarnation = incarnation;
    this.context = incarnation.host().context();
    this.children = new Children(incarnation.actor(), MAX_CHILDREN);
  }

  /**
   * Registers an action that runs once the state machine exists and the carrier has started. Call
   * it in the constructor.
   */
  protected final void onStart(Runnable action) {
    startActions.add(action);
  }

  /**
   * Registers a resource that is closed when the actor stops or restarts. Resources are closed in
   * the order of registration, after the carrier has stopped.
   */
  protected final void onStop(Registration resource) {
    resources.add(resource);
  }

  /**
   * Registers a listener that runs in the actor once after the start, and after each change of the
   * local peer's addresses or protocols. It runs before the state machine learns of a peer that has
   * connected since the change. Call it in the constructor.
   */
  protected final void onSelfChanged(Runnable listener) {
    var isPending = new AtomicBoolean();
    Runnable ifPending =
        () -> {
          if (isPending.getAndSet(false)) {
            listener.run();
          }
        };
    Runnable changed =
        () -> {
          isPending.set(true);
          execute(ifPending);
        };
    selfChanges.add(ifPending);
    onStart(
        () -> {
          onStop(context.self().onChange(changed));
          changed.run();
        });
  }

  /** Delivers a pending change to the {@link #onSelfChanged} listeners immediately. */
  final void applySelfChanges() {
    selfChanges.forEach(Runnable::run);
  }

  /**
   * Registers a listener that receives, in the actor, the state of every connected peer and all
   * later changes, whichever protocols the peer supports. Call it in the constructor.
   */
  protected final void onPeerChanged(Consumer<PeerState> listener) {
    onStart(
        () -> {
          PeerFeed feed = context.swarm().feed(() -> execute(this::drainPeerChanges));
          onStop(feed);
          peerDrains.add(() -> feed.drain().forEach(listener));
        });
  }

  /** Delivers pending peer changes to the {@link #onPeerChanged} listeners immediately. */
  protected final void drainPeerChanges() {
    peerDrains.forEach(Runnable::run);
  }

  /**
   * Runs the state machine on a command: immediately, or after the current step if the state
   * machine is running. Not usable in the constructor.
   */
  protected final void command(C command) {
    incarnation.driver().command(command);
  }

  /**
   * Passes a command to the state machine from any thread, unless the actor stops or restarts
   * first.
   */
  protected final void submit(C command) {
    execute(() -> command(command));
  }

  /** Runs a task in the actor, unless the actor stops or restarts first. Thread-safe. */
  protected final void execute(Runnable task) {
    host().step(task);
  }

  /** Like {@link #execute}, after a delay in milliseconds. Thread-safe. */
  protected final void schedule(long delayMs, Runnable task) {
    host().stepLater(delayMs, task);
  }

  /** Returns the interface through which a {@link Carrier} calls this actor. Thread-safe. */
  protected final Carrier.Host<M> host() {
    return incarnation.host();
  }

  /** Returns this actor's child actors, of which there can be at most 1,024. */
  protected final Children children() {
    return children;
  }

  @Override
  public Carrier<M> carrier() {
    return new Carrier<>() {};
  }

  @Override
  public List<String> protocols() {
    return List.of();
  }

  @Override
  public void asked(C command) {
    command(command);
  }

  @Override
  public void violated(PeerId peer, MalformedException cause) {
    context.tools().counters().count("malformed");
    context.tools().log().note(context.name() + ".malformed", peer, cause::getMessage);
  }

  @Override
  public final void started(Carrier.Host<M> host) {
    startActions.forEach(Runnable::run);
  }

  @Override
  public final void stopped() {
    resources.forEach(Registration::close);
  }
}
