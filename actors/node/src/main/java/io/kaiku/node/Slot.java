package io.kaiku.node;

import org.apache.pekko.actor.typed.ActorRef;

/**
 * A stable reference to an actor of a peer. It keeps working when the actor is replaced by a new
 * one, which an {@link ActorRef} does not. Thread-safe.
 *
 * @param <X> the actor's message type
 */
public final class Slot<X> {

  private volatile ActorRef<X> actor;
  private volatile boolean closed;

  /** Creates a reference that initially points to the given actor. */
  public Slot(ActorRef<X> initial) {
    this.actor = initial;
  }

  /** Sends a message to the current actor, with at-most-once delivery. */
  public void tell(X message) {
    actor.tell(message);
  }

  /** Returns the current actor, for use with the ask pattern. Do not keep the result. */
  public ActorRef<X> current() {
    return actor;
  }

  /** Returns whether the peer has stopped, so that messages are no longer delivered. */
  public boolean isClosed() {
    return closed;
  }

  void close() {
    closed = true;
  }

  void replace(ActorRef<X> replacement) {
    actor = replacement;
  }
}
