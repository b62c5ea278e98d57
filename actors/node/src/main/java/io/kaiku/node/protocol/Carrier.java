package io.kaiku.node.protocol;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.PeerLink;
import java.util.List;
import java.util.concurrent.CompletionStage;

/**
 * A carrier, which does the stream I/O of a protocol. It opens and accepts substreams, and encodes,
 * sends and receives the messages of the protocol's state machine on them.
 *
 * <p>Most protocols use a ready-made implementation: {@link io.kaiku.node.carrier.Requests} for
 * requests and responses, or {@link io.kaiku.node.carrier.LinkCarrier} for a long-lived stream of
 * one-way messages. A state machine that exchanges no messages uses {@code new Carrier<>() {}}.
 *
 * <p>An instance belongs to one actor, and must not be reused after that actor restarts. Its
 * methods are called in that actor, except {@link #ask}, and must not block. A carrier passes what
 * happens on other threads to the actor through its {@link Host}.
 *
 * @param <M> the state machine's message type
 */
public interface Carrier<M> {

  /** Starts the carrier. Called once, before any other method. */
  default void start(Host<M> host) {}

  /**
   * Reports a connected peer that supports the protocol. Called before the state machine receives
   * {@code PeerUp}.
   */
  default void peerUp(PeerId peer, PeerLink link) {}

  /** Reports an additional connection to a peer that is already up. */
  default void connectedAgain(PeerId peer) {}

  /**
   * Returns whether this carrier can continue on a new connection without losing messages. Called
   * when the last connection to a peer has failed or was supplanted. If the result is true, the
   * actor redials the peer for up to 15 seconds, and the state machine receives no {@code PeerDown}
   * during that time.
   */
  default boolean resumes(PeerId peer) {
    return false;
  }

  /**
   * Reports a peer that has disconnected or no longer supports the protocol. Called before the
   * state machine receives {@code PeerDown}.
   */
  default void peerDown(PeerId peer) {}

  /**
   * Runs {@code then} in the actor once all messages that a peer sent before {@link #peerDown} have
   * been passed to the state machine. The actor delays {@code PeerDown} until then, for at most 5
   * seconds.
   */
  default void drained(PeerId peer, Runnable then) {
    then.run();
  }

  /**
   * Reports a message from a peer that was {@linkplain Host#broken reported as broken}. Called
   * after the state machine has received {@code PeerUp} for that peer again.
   */
  default void heard(PeerId peer) {}

  /**
   * Sends a one-way message at best effort. Messages of the same priority to the same peer keep
   * their order.
   *
   * @throws IllegalStateException if this carrier does not support one-way messages
   */
  default void send(PeerId to, M message) {
    throw new IllegalStateException(
        getClass().getName() + " cannot send one-way messages: " + message);
  }

  /**
   * Marks the end of a batch of {@link #send} calls. Called after each step of the state machine,
   * so that a carrier can wake its writers once per step.
   */
  default void handOver() {}

  /**
   * Sends a request. Must be thread-safe, because child actors call it too.
   *
   * @return the response; completes exceptionally if no valid response arrives
   * @throws IllegalStateException if this carrier does not support requests
   */
  default CompletionStage<M> ask(PeerId to, M request) {
    throw new IllegalStateException(getClass().getName() + " cannot send requests: " + request);
  }

  /**
   * Sends the response to an inbound request.
   *
   * @param requestId the id that this carrier passed to {@link Host#asked}
   * @throws IllegalStateException if this carrier does not support requests
   */
  default void reply(long requestId, M response) {
    throw new IllegalStateException(getClass().getName() + " cannot send responses: " + response);
  }

  /** Runs {@code flushed} once every queued message has been written or dropped. */
  default void flush(Runnable flushed) {
    flushed.run();
  }

  /** Stops the carrier: resets its substreams and drops queued messages. */
  default void stop() {}

  /**
   * A view of a parent's carrier through which a child actor sends requests and one-way messages.
   * The parent starts and stops the carrier and handles all inbound traffic.
   *
   * @param carrier the parent's carrier
   * @param host the parent actor
   */
  record Shared<M>(Carrier<M> carrier, Host<M> host) implements Carrier<M> {

    @Override
    public CompletionStage<M> ask(PeerId to, M request) {
      return carrier.ask(to, request);
    }

    @Override
    public void send(PeerId to, M message) {
      host.step(
          () -> {
            carrier.send(to, message);
            carrier.handOver();
          });
    }
  }

  /**
   * The interface through which a carrier calls its actor. Methods are thread-safe unless noted
   * otherwise.
   *
   * @param <M> the state machine's message type
   */
  interface Host<M> {

    /**
     * Passes a one-way message to the state machine.
     *
     * @param release returns the flow-control credit of the message to its sender; runs on any
     *     thread once the state machine has handled the message or the actor has dropped it
     */
    void received(PeerId from, M message, Runnable release);

    /**
     * Passes an inbound request to the state machine, whose response arrives at {@link
     * Carrier#reply}.
     *
     * @param requestId identifies the request among those of this carrier
     * @param handled runs in the actor once the state machine has handled the request, or the actor
     *     has dropped it because the peer is no longer up
     */
    void asked(PeerId from, long requestId, M request, Runnable handled);

    /** Reports that a peer has sent a malformed message. */
    void violated(PeerId from, MalformedException cause);

    /** Reports the delivery outcome of messages that were sent with a key. */
    void carried(PeerId peer, List<? extends CarrierEvent> events);

    /**
     * Reports that messages cannot be sent to a peer although it is still connected. The state
     * machine receives {@code PeerDown}. Must be called in the actor.
     */
    void broken(PeerId peer);

    /**
     * Reports a new substream to a peer that was {@linkplain #broken reported as broken}. The state
     * machine receives {@code PeerUp} and can send its state again. Has no effect for other peers.
     * Must be called in the actor.
     */
    void mended(PeerId peer);

    /**
     * Reports that the messages to a peer have moved to a new substream without a {@code PeerDown};
     * see {@link MachineShell#rerouted}. Must be called in the actor.
     */
    default void rerouted(PeerId peer) {}

    /** Runs a task in the actor, unless the actor stops or restarts first. */
    void step(Runnable task);

    /**
     * Runs a task in the actor after a delay in milliseconds, unless the actor stops or restarts
     * first.
     */
    void stepLater(long delayMs, Runnable task);

    /**
     * Returns the context that gives access to the local peer's identity, swarm, peerstore, clock
     * and counters.
     */
    ProtocolContext context();
  }
}
