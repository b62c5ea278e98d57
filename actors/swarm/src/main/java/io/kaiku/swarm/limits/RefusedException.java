package io.kaiku.swarm.limits;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Reason;

/**
 * Thrown when a resource limit or a policy refuses a connection or substream. It has no stack
 * trace, because remote peers can trigger it at will.
 */
public final class RefusedException extends Exception {
  private final String rule;
  private final Reason reason;

  /**
   * Creates the exception.
   *
   * @param rule the settings key of the limit or policy; also usable as a counter name
   * @param reason the error code for the remote peer, and the description for the log
   */
  public RefusedException(String rule, Reason reason) {
    super(reason.detail(), null, false, false);
    this.rule = rule;
    this.reason = reason;
  }

  static RefusedException atLimit(String scope, String max, String key, ErrorCode code) {
    String detail = scope + " is at its limit of " + max + "; to allow more, raise " + key;
    return new RefusedException(key, new Reason(code, detail));
  }

  /** Returns the settings key of the limit or policy. */
  public String rule() {
    return rule;
  }

  /** Returns the reason with which to close the connection or reset the substream. */
  public Reason reason() {
    return reason;
  }
}
