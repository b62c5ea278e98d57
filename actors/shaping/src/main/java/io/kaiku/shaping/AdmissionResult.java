package io.kaiku.shaping;

/** The outcome of {@link TrafficControl#admit}. */
public sealed interface AdmissionResult {
  /** The request may be served. The receiver must close the lease. */
  record Admitted(Lease lease) implements AdmissionResult {}

  /**
   * The request must not be served.
   *
   * @param denied true if the hook has denied it, and false if no decision could be made
   * @param reason may be sent to the remote peer
   */
  record Refused(boolean denied, String reason) implements AdmissionResult {}
}
