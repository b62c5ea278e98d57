package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.DurableMessage.Heartbeat;
import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import org.jspecify.annotations.Nullable;

/**
 * Finds members of a subscription with different roles. Their heartbeats alternate, so it is enough
 * to compare each with the one before it.
 */
final class RoleComparison {
  private @Nullable String previous;
  private long previousMs;

  /** Returns the role of another member that has recently been available, if it differs. */
  @Nullable String onHeartbeat(Heartbeat heartbeat, long nowMs) {
    String role = heartbeat.role();
    if (role == null) {
      return null;
    }
    String other =
        nowMs - previousMs < Leases.DURATION_MS && !role.equals(previous) ? previous : null;
    previous = heartbeat.available() ? role : null;
    previousMs = nowMs;
    return other;
  }
}
