package io.kaiku.swarm.dial;

/** The reason why an attempt to dial one address failed. */
public enum AttemptError {
  /** The connection was refused or reset. */
  UNREACHABLE,
  /** The local host or a router has no route to the address. */
  NO_ROUTE,
  /** The attempt timed out. */
  TIMEOUT,
  /** Security or muxer negotiation failed, or the remote peer broke off the handshake. */
  HANDSHAKE,
  /** A different peer is at the address, which may still be valid for that peer. */
  WRONG_PEER,
  /** No local transport supports the address. */
  UNSUPPORTED,
  /** A local policy or resource limit forbids the attempt. */
  NOT_ALLOWED,
  /** The address is one of the local peer's listen addresses. */
  SELF;

  /** Returns whether this error puts the address into back-off. */
  boolean backsOff() {
    return switch (this) {
      case UNREACHABLE, NO_ROUTE, TIMEOUT, HANDSHAKE, WRONG_PEER -> true;
      case UNSUPPORTED, NOT_ALLOWED, SELF -> false;
    };
  }
}
