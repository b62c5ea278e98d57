package io.kaiku.node.protocol;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import java.util.List;
import java.util.Optional;

/**
 * A snapshot of the connections and protocols of a remote peer.
 *
 * @param peer the remote peer
 * @param epoch changes each time the peer goes from no connection to one, so a different value
 *     shows that it was disconnected in between; 0 if it is not connected
 * @param connections the open connections, the preferred one first; empty if the peer is
 *     disconnected
 * @param protocols the protocol ids that the peer has announced by identify, or has negotiated on
 *     an inbound or outbound substream
 * @param identified whether the peer has announced its protocols by identify
 * @param left how the peer's last connection ended, if that happened since the previous {@link
 *     PeerFeed#drain}; the peer may have reconnected since
 */
public record PeerState(
    PeerId peer,
    long epoch,
    List<Connection> connections,
    List<String> protocols,
    boolean identified,
    Optional<End> left) {

  /** Returns whether at least one connection is open. */
  public boolean connected() {
    return !connections.isEmpty();
  }

  /** Returns the first of the given protocol ids that the peer is known to support. */
  public Optional<String> bestOf(List<String> candidates) {
    return candidates.stream().filter(protocols::contains).findFirst();
  }
}
