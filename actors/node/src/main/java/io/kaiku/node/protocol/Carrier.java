package io.kaiku.node.protocol;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.PeerLink;
import java.util.List;
import java.util.concurrent.CompletionStage;

/**
 * How the messages of one machine travel. Every method is called in the actor that runs the
 * machine; what a carrier learns on other threads it hands to its {@link Host}.
 *
 * @param <M> the machine's messages
 */
public interface Carrier<M> {

  /** Begins, once. */
  default void start(Host<M> host) {}

  /** The peer speaks the protocol and is connected; called before the machine hears of it. */
  default void peerUp(PeerId peer, PeerLink link) {}

  /** A peer that is up has a further connection. */
  default void connectedAgain(PeerId peer) {}

  /**
   * Whether it can go on without loss when the network has taken the last connection to a peer, and
   * there is another soon. Then the peer is dialed, and stays up for the machine for some seconds.
   */
  default boolean resumes(PeerId peer) {
    return false;
  }

  /** The peer is gone; called before the machine hears of it. */
  default void peerDown(PeerId peer) {}

  /**
   * Runs {@code then} in the actor when everything that came from a peer before it went is handed
   * to the machine.
   */
  default void drained(PeerId peer, Runnable then) {
    then.run();
  }

  /**
   * A peer that was {@link Host#broken} has sent something; called after the machine heard PeerUp.
   */
  default void heard(PeerId peer) {}

  /** Sends at best effort, in order per peer and class. */
  default void send(PeerId to, M message) {
    throw new IllegalStateException("it carries questions and answers only, not " + message);
  }

  /** A step of the machine is over: what it has sent may have waited for this. */
  default void handOver() {}

  /** Asks; fails when there is no answer. Thread-safe. */
  default CompletionStage<M> ask(PeerId to, M question) {
    throw new IllegalStateException("it carries no questions, not " + question);
  }

  /** Answers what the host has heard under this number. */
  default void reply(long exchange, M answer) {
    throw new IllegalStateException("it carries no answers, not " + answer);
  }

  /** Runs {@code flushed} when everything that waits is written or lost. */
  default void flush(Runnable flushed) {
    flushed.run();
  }

  /** Ends: substreams are closed, what waits is lost. */
  default void stop() {}

  /**
   * The carrier of a parent, as its child has it.
   *
   * @param carrier that of the parent
   * @param host the parent
   */
  record Shared<M>(Carrier<M> carrier, Host<M> host) implements Carrier<M> {
    @Override
    public CompletionStage<M> ask(PeerId to, M question) {
      return carrier.ask(to, question);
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
   * The actor, as a carrier sees it. Thread-safe.
   *
   * @param <M> the machine's messages
   */
  interface Host<M> {

    /**
     * Hands a message to the machine.
     *
     * @param taken run on any thread when the machine has handled it, or when it is dropped: the
     *     credit of its sender
     */
    void received(PeerId from, M message, Runnable taken);

    /**
     * Hands a question to the machine, which answers by {@link Carrier#reply}.
     *
     * @param heard run in the actor when the machine has handled it
     */
    void asked(PeerId from, long exchange, M question, Runnable heard);

    /** A peer sent what cannot be decoded. */
    void violated(PeerId from, MalformedException what);

    /** Tells what became of things that were sent under a key. */
    void carried(PeerId peer, List<? extends CarrierEvent> events);

    /**
     * Nothing reaches the peer any more, though it is connected: the machine hears PeerDown. Only
     * in the actor.
     */
    void broken(PeerId peer);

    /**
     * A new way to a peer that was {@link #broken}, which has forgotten us: the machine hears
     * PeerUp. Only in the actor.
     */
    void mended(PeerId peer);

    /** See {@link MachineShell#rerouted}. Only in the actor. */
    default void rerouted(PeerId peer) {}

    /** Runs a step of the carrier in the actor. */
    void step(Runnable step);

    /**
     * Runs a step of the carrier in the actor, in {@code delayMs} milliseconds, unless it is
     * restarted before.
     */
    void stepLater(long delayMs, Runnable step);

    /** What the actor may touch. */
    ProtocolContext context();
  }
}
