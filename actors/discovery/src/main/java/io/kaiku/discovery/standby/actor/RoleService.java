package io.kaiku.discovery.standby.actor;

import io.kaiku.discovery.standby.core.RoleState;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.swarm.LocalPeer;

/**
 * The local module behind a role: the relay service or the DHT. The methods run in the actor of
 * self-healing, and must not block.
 */
public interface RoleService {
  /** Returns the protocol ID that the servers of the role announce. */
  String protocol();

  /** Returns whether the local peer serves the role without having taken it over. */
  boolean isDedicated(LocalPeer self);

  /** Returns whether the local peer needs a server of the role. */
  boolean isUsed(LocalPeer self);

  /** Starts, drains or stops the service of a standby. */
  void apply(LocalPeer self, RoleState state);

  /** Passes the local peer's data on to a new server, which may be the local peer. */
  default void handOver(PeerId server) {}
}
