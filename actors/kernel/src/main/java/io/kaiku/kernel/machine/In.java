package io.kaiku.kernel.machine;

import io.kaiku.kernel.id.PeerId;

/**
 * An input to a protocol {@link Machine}.
 *
 * <p>Protocols communicate in one of two styles. One-way messages are sent with {@link Out.Send}
 * and arrive as {@link Received}. Requests are sent with {@link Out.Ask} and arrive as {@link
 * Asked}; the requester then receives either {@link Answered} or {@link Failed}.
 *
 * @param <C> the commands that the local application gives
 * @param <M> the decoded messages exchanged with remote peers
 * @param <T> the timer values
 */
public sealed interface In<C, M, T> {
  /** A command from the local application. */
  record Do<C, M, T>(C command) implements In<C, M, T> {}

  /** A one-way message from an authenticated remote peer. */
  record Received<C, M, T>(PeerId from, M message) implements In<C, M, T> {}

  /** A timer that was scheduled with {@link Out.After} has expired. */
  record Fired<C, M, T>(T timer) implements In<C, M, T> {}

  /**
   * A peer that supports the protocol has connected. After a restart, the new state machine
   * receives this input for every such peer that is still connected.
   */
  record PeerUp<C, M, T>(PeerId peer, PeerLink link) implements In<C, M, T> {}

  /** The last connection to the peer has closed, or the peer no longer supports the protocol. */
  record PeerDown<C, M, T>(PeerId peer) implements In<C, M, T> {}

  /** A dial that was requested with {@link Out.Dial} has failed. */
  record Unreachable<C, M, T>(PeerId peer, Reason why) implements In<C, M, T> {}

  /**
   * A request from a remote peer. The state machine responds with {@link Out.Reply}.
   *
   * @param from the authenticated sender
   * @param exchange the request ID, chosen by the actor or simulator, to pass to {@link Out.Reply}
   * @param question the request
   */
  record Asked<C, M, T>(PeerId from, long exchange, M question) implements In<C, M, T> {}

  /**
   * The response to a request that was sent with {@link Out.Ask}.
   *
   * @param exchange the ID that the state machine gave the request
   * @param answer the response
   */
  record Answered<C, M, T>(long exchange, M answer) implements In<C, M, T> {}

  /**
   * A request that was sent with {@link Out.Ask} has failed and will not receive a response. The
   * peer was unreachable, rejected the request, timed out, disconnected or sent an invalid
   * response.
   *
   * @param exchange the ID that the state machine gave the request
   * @param why the cause of the failure
   */
  record Failed<C, M, T>(long exchange, Reason why) implements In<C, M, T> {}

  /**
   * Returns an exception to throw for an input that the state machine can never receive, such as a
   * response in a protocol that sends no requests. Intended for the {@code default} branch of a
   * switch.
   */
  default IllegalStateException unexpected() {
    return new IllegalStateException("unexpected input for this protocol: " + this);
  }
}
