package io.kaiku.node.traffic;

/** Decides whether a peer serves a request, and within which limits. */
@FunctionalInterface
public interface Admission {
  /**
   * Returns a grant, or {@link Grant#denied}. Each call has its own virtual thread and may block.
   * If it throws, returns null or exceeds {@code kaiku.traffic.admission.timeout}, the request is
   * refused and the failure is logged. A late call is also interrupted.
   */
  Grant admit(ServiceRequest request) throws Exception;
}
