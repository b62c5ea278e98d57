package io.kaiku.services.core;

import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.PeerLink;

/**
 * What a neighbour in the directory is, as far as slow lines go. Renewals would fill such a line,
 * so a device is sent only the changes and the ends of offers, and holds each offer while it is
 * connected.
 */
enum LineRole {
  /** The connection is not slow. */
  ORDINARY,

  /** The neighbour is a device on a line of this peer. */
  DEVICE,

  /** This peer is a device, and the neighbour is at the other end of its line. */
  GATEWAY,

  /** The connection is a circuit over a line, so the peer in the middle passes all offers on. */
  DISTANT;

  /** The lease of an offer that a device holds. */
  static final long HELD_MS = Long.MAX_VALUE / 4;

  static LineRole of(PeerLink link) {
    if (!link.slow()) {
      return ORDINARY;
    } else if (link.address().has(Protocol.P2P_CIRCUIT)) {
      return DISTANT;
    }
    return link.direction() == Direction.INBOUND ? DEVICE : GATEWAY;
  }
}
