package io.kaiku.kernel.machine;

import io.kaiku.kernel.addr.Multiaddr;

/**
 * Describes the connection to a peer at the time of {@link In.PeerUp}.
 *
 * @param direction which side dialed
 * @param protocol the protocol ID that was negotiated for this state machine
 * @param limited whether the connection is relayed with a limit on duration or bytes (circuit relay
 *     v2)
 * @param address the remote address of the connection
 * @param slow whether it runs over the line of a device, which has no room for periodic messages
 */
public record PeerLink(
    Direction direction, String protocol, boolean limited, Multiaddr address, boolean slow) {

  /** Describes a connection that is not slow. */
  public PeerLink(Direction direction, String protocol, boolean limited, Multiaddr address) {
    this(direction, protocol, limited, address, false);
  }
}
