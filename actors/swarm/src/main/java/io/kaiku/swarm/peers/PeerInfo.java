package io.kaiku.swarm.peers;

import io.kaiku.kernel.id.PeerId;
import java.util.List;

/**
 * An immutable snapshot of what the peerstore knows about a peer.
 *
 * @param addresses the unexpired addresses, in the order in which they were learned
 */
public record PeerInfo(
    PeerId peer,
    PeerLabels labels,
    Software software,
    List<KnownAddress> addresses,
    Presence presence) {

  public PeerInfo {
    addresses = List.copyOf(addresses);
  }

  /**
   * The connection status of a peer.
   *
   * @param connected whether a connection is open
   * @param met whether a connection has ever been open
   * @param lastHeardMs when the peer's entry was last updated
   */
  public record Presence(boolean connected, boolean met, long lastHeardMs) {}
}
