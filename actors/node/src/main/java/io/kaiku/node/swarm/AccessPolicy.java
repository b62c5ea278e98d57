package io.kaiku.node.swarm;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.swarm.limits.Gater;
import io.kaiku.swarm.limits.LimitsConfig;
import io.kaiku.swarm.limits.RefusedException;

/** The configured rules on which peers may connect, and how many connections are allowed. */
public interface AccessPolicy {

  /** Returns the resource limits. */
  LimitsConfig limits();

  /** Adds the configured allow and deny lists to a gater. */
  void addTo(Gater gater);

  /** Removes the configured allow and deny lists from a gater. */
  void removeFrom(Gater gater);

  /** Rejects an address whose transport cannot enforce the private network. */
  void check(Multiaddr address) throws RefusedException;

  /** Rejects a peer that is not on the member list, if there is one. */
  void check(PeerId peer) throws RefusedException;

  /** Applies both rules while the policy admits anyone. */
  void checkWhileOpen(Connection connection, boolean hasCertificate) throws RefusedException;
}
