package io.kaiku.node.protocol;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Observer;
import java.util.List;
import org.apache.pekko.actor.typed.javadsl.ActorContext;

/**
 * The adapter between a state machine and its actor. The adapter holds the protocol's code that has
 * side effects. It supplies the state machine and its carrier to a {@link MachineActor}, translates
 * the messages of local callers into commands, and acts on the state machine's events. Implement it
 * only if {@link MachineModule} is not flexible enough.
 *
 * <p>A new instance is created each time the actor starts or restarts. All methods are called in
 * the actor and must not block. An exception restarts the actor.
 *
 * @param <X> the type of the messages that local callers send to the actor
 * @param <C> the state machine's command type
 * @param <M> the state machine's message type
 * @param <T> the state machine's timer type
 * @param <E> the state machine's event type
 */
public interface MachineShell<X, C, M, T, E> {

  /** Creates the protocol's state machine. Called each time the actor starts or restarts. */
  Machine<C, M, T, E> machine();

  /**
   * Creates the {@link Carrier} that sends and receives the state machine's messages. Called once.
   */
  Carrier<M> carrier();

  /**
   * Returns the protocol ids in order of preference. The state machine receives {@code PeerUp} for
   * each connected peer that supports one of them, and for no peer if the list is empty.
   */
  List<String> protocols();

  /**
   * Returns whether the state machine receives {@code PeerUp} for every connected peer, not only
   * for those known to support one of the {@link #protocols}.
   */
  default boolean isForAll() {
    return false;
  }

  /** Returns whether the state machine ignores peers that are connected only through a relay. */
  default boolean isForDirect() {
    return false;
  }

  /**
   * Reports that the carrier has moved a peer's messages to a new substream without a {@code
   * PeerDown}. The peer may have discarded the state that it received on the old substream.
   */
  default void rerouted(PeerId peer) {}

  /** Initializes this adapter. Called once, after {@link Carrier#start}. */
  default void started(Carrier.Host<M> host) {}

  /**
   * Handles a message from a local caller, usually by calling {@link MachineActor.Driver#command}.
   */
  void asked(X request);

  /** Handles an event that the state machine has emitted. */
  void emitted(E event);

  /**
   * Wraps the handling of a one-way message from a remote peer. The default implementation runs
   * {@code handle} and then {@code release}.
   *
   * @param handle runs the state machine on the message
   * @param release returns the message's flow-control credit to its sender. It must run exactly
   *     once, on any thread. Deferring it extends back-pressure to work that the message has caused
   */
  default void received(Runnable handle, Runnable release) {
    try {
      handle.run();
    } finally {
      release.run();
    }
  }

  /**
   * Reports an additional connection to a peer that is already up, which can mean that the peer has
   * restarted and lost its state.
   */
  default void connectedAgain(PeerId peer) {}

  /**
   * Reports whether a sent message was acknowledged, only written, or dropped. Called only for
   * messages whose {@code LinkCodec.Frame} is marked as confirmed.
   */
  default void carried(PeerId peer, CarrierEvent event) {}

  /** Reports a malformed message from a peer. The carrier has already dealt with the substream. */
  default void violated(PeerId peer, MalformedException cause) {}

  /** Returns whether the actor should stop. Checked after each message that the actor handles. */
  default boolean isOver() {
    return false;
  }

  /**
   * Returns an observer that receives the state machine's inputs and effects, in addition to the
   * built-in observer that counts them for metrics. Called once.
   */
  default Observer<C, M, T, E> observer() {
    return Observer.none();
  }

  /** Releases resources. Called when the actor stops or restarts, after the carrier has stopped. */
  default void stopped() {}

  /**
   * Creates a new actor adapter each time the actor starts or restarts.
   *
   * @param <X> the type of the messages that local callers send to the actor
   */
  @FunctionalInterface
  interface Factory<X, C, M, T, E> {
    /**
     * Creates an actor adapter. Called in the actor.
     *
     * @param actor spawns children; use it only in the actor
     * @param driver passes commands to the state machine, from {@link MachineShell#started} on
     */
    MachineShell<X, C, M, T, E> create(ActorContext<?> actor, MachineActor.Driver<C> driver);
  }
}
