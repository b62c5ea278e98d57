package io.kaiku.swarm.dial;

/**
 * A timer of the {@link Dialer}. It is ignored if its dial, request or attempt has already ended.
 */
public sealed interface DialTimer {
  /** The next addresses of a dial are due. */
  record NextAddress(long dialId) implements DialTimer {}

  /** A request has reached the dial timeout. */
  record RequestTimeout(long requestId) implements DialTimer {}

  /** An attempt has reached the attempt timeout. */
  record AttemptTimeout(long attemptId) implements DialTimer {}
}
