package io.kaiku.kernel.machine;

import io.kaiku.kernel.id.PeerId;

/**
 * An effect that a protocol {@link Machine} requests from the actor or simulator that runs it.
 * State machines create effects with the methods of {@link Outbox}.
 *
 * @param <M> the decoded messages exchanged with remote peers
 * @param <T> the timer values
 * @param <E> the events that the state machine emits to the local application
 */
public sealed interface Out<M, T, E> {
  /**
   * Sends a one-way message. Delivery is best effort, and messages to the same peer keep their
   * order.
   */
  record Send<M, T, E>(PeerId to, M message) implements Out<M, T, E> {}

  /**
   * Schedules a timer, which the state machine receives as {@link In.Fired} after {@code delayMs}
   * milliseconds.
   */
  record After<M, T, E>(long delayMs, T timer) implements Out<M, T, E> {}

  /** Emits an event to the local application. */
  record Emit<M, T, E>(E event) implements Out<M, T, E> {}

  /**
   * Connects to a peer, using its known addresses. The result is an {@link In.PeerUp} or an {@link
   * In.Unreachable}.
   */
  record Dial<M, T, E>(PeerId peer) implements Out<M, T, E> {}

  /** Disconnects from a peer that has violated the protocol. */
  record Drop<M, T, E>(PeerId peer, Reason reason) implements Out<M, T, E> {}

  /**
   * Sends a request. The result is an {@link In.Answered} or an {@link In.Failed}.
   *
   * @param to the recipient
   * @param exchange an ID that identifies the request in its result; the state machine must not
   *     reuse it
   * @param question the request
   */
  record Ask<M, T, E>(PeerId to, long exchange, M question) implements Out<M, T, E> {}

  /**
   * Sends the response to an {@link In.Asked}. A request may be answered only once.
   *
   * @param exchange the ID from the {@link In.Asked}
   * @param answer the response
   */
  record Reply<M, T, E>(long exchange, M answer) implements Out<M, T, E> {}
}
