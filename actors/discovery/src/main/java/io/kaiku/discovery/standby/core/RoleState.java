package io.kaiku.discovery.standby.core;

/** The state of a standby in one role. */
public enum RoleState {
  /** The standby cannot take over, because it is not known to be reachable. */
  UNAVAILABLE(1),
  /** The standby could take over, but is not needed. */
  READY(2),
  /** The standby takes over shortly, unless a server or a better candidate appears. */
  CANDIDATE(3),
  /** The standby has taken over. */
  SERVING(4),
  /** The standby still serves, while its users move to other servers. */
  DRAINING(5);

  /** The number of the state on the wire. */
  final int code;

  RoleState(int code) {
    this.code = code;
  }

  /** Returns whether the standby runs the role's service in this state. */
  public boolean isActing() {
    return this == SERVING || this == DRAINING;
  }
}
