package io.kaiku.streams;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * A snapshot of what this peer knows about a remote peer.
 *
 * @param id the remote peer's ID
 * @param labels its descriptive labels
 * @param protocols the protocol IDs that it is known to support
 * @param addresses its known addresses
 * @param connections the open connections to it, the preferred one first
 * @see Peer#peers
 */
public record RemotePeer(
    PeerId id,
    Labels labels,
    List<String> protocols,
    List<Multiaddr> addresses,
    List<Link> connections) {

  /** Copies the lists. */
  public RemotePeer {
    protocols = List.copyOf(protocols);
    addresses = List.copyOf(addresses);
    connections = List.copyOf(connections);
  }

  /**
   * The labels of a remote peer. Each is empty if it is unknown.
   *
   * @param name the display name in the local peerstore
   * @param dataCentre the data centre that the peer announces in its signed metadata
   * @param agentVersion its implementation, such as {@code go-libp2p/0.48.0}
   */
  public record Labels(String name, String dataCentre, String agentVersion) {}

  /**
   * An open connection.
   *
   * @param address the remote address
   * @param outbound whether this peer dialed
   * @param limited whether it is a relayed connection with a time or data limit
   * @param rtt the latest round-trip time, if one was measured
   */
  public record Link(
      Multiaddr address, boolean outbound, boolean limited, Optional<Duration> rtt) {}

  /** Returns whether at least one connection is open. */
  public boolean connected() {
    return !connections.isEmpty();
  }
}
