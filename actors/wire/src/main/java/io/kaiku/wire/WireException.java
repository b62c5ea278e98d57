package io.kaiku.wire;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import org.jspecify.annotations.Nullable;

/**
 * Thrown when the remote peer violates a protocol, fails to authenticate, or supports no common
 * protocol. The connection or substream is unusable afterwards.
 *
 * <p>The exception has no stack trace, because the fault is in the input and hostile input must be
 * cheap to reject.
 */
public sealed class WireException extends Exception {
  /** The kind of failure. The constants' names appear in metrics. */
  public enum Fault {
    /** The remote peer uses none of the pre-shared keys of this private network. */
    FOREIGN_NETWORK,
    /** The HTTP exchange is not a WebSocket upgrade, or a WebSocket frame is invalid. */
    MALFORMED_WEBSOCKET,
    /** The TLS certificate is not trusted, or does not match the dialed host name. */
    UNTRUSTED_CERTIFICATE,
    /** A multistream-select message is invalid. */
    MALFORMED_NEGOTIATION,
    /** The initiator proposed too many unsupported protocols. */
    TOO_MANY_PROPOSALS,
    /** The responder supports none of the proposed protocols. */
    NO_COMMON_PROTOCOL,
    /** A message of the security handshake is invalid. */
    MALFORMED_HANDSHAKE,
    /**
     * The remote peer's key exchange point has low order, which makes the shared secret
     * predictable.
     */
    LOW_ORDER_POINT,
    /** The identity key is malformed, or did not sign the session key. */
    BAD_IDENTITY,
    /** The authenticated peer is not the one that was dialed. */
    PEER_ID_MISMATCH,
    /** A record of the secure channel has an invalid length. */
    MALFORMED_RECORD,
    /** A record failed authentication with the session key. */
    FORGED_RECORD,
    /** The session key has reached its limit of records. */
    KEY_EXHAUSTED,
    /** The remote peer closed the connection or substream during the negotiation or handshake. */
    ENDED_EARLY
  }

  private final Fault fault;

  /**
   * Creates an exception.
   *
   * @param message one sentence, which must contain nothing that has to be hidden from the remote
   *     peer
   */
  public WireException(Fault fault, String message) {
    this(fault, message, null);
  }

  /** Creates the exception with the failure that has revealed the fault. */
  public WireException(Fault fault, String message, @Nullable Throwable cause) {
    super(message, cause, false, false);
    this.fault = fault;
  }

  public Fault fault() {
    return fault;
  }

  /** Returns the error code to send to the remote peer, if the transport can send one. */
  public ErrorCode code() {
    return switch (fault) {
      case FOREIGN_NETWORK, TOO_MANY_PROPOSALS, NO_COMMON_PROTOCOL, ENDED_EARLY ->
          ErrorCode.PROTOCOL_NEGOTIATION_FAILED;
      case KEY_EXHAUSTED -> ErrorCode.RESOURCE_LIMIT_EXCEEDED;
      case MALFORMED_WEBSOCKET,
          UNTRUSTED_CERTIFICATE,
          MALFORMED_NEGOTIATION,
          MALFORMED_HANDSHAKE,
          LOW_ORDER_POINT,
          BAD_IDENTITY,
          PEER_ID_MISMATCH,
          MALFORMED_RECORD,
          FORGED_RECORD ->
          ErrorCode.PROTOCOL_VIOLATION;
    };
  }

  /** The remote peer authenticated successfully, but is not the peer that was dialed. */
  public static final class UnexpectedPeer extends WireException {
    private final PeerId expected;
    private final PeerId actual;

    public UnexpectedPeer(PeerId expected, PeerId actual) {
      super(
          Fault.PEER_ID_MISMATCH,
          "expected peer "
              + expected
              + " but "
              + actual
              + " answered: the address is stale or belongs to another peer");
      this.expected = expected;
      this.actual = actual;
    }

    public PeerId expected() {
      return expected;
    }

    public PeerId actual() {
      return actual;
    }
  }
}
