package io.kaiku.node.traffic;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import java.util.Optional;

/**
 * A remote peer's request for one substream, circuit or uplink. Kaiku implements this interface,
 * and may add methods.
 */
public interface ServiceRequest {
  /** Returns the class of the requested service. */
  ServiceClass serviceClass();

  /**
   * Returns the authenticated ID of the requesting peer. For a circuit, that is the peer that
   * dials.
   */
  PeerId peer();

  /** Returns the remote address of the requesting peer's connection. */
  Multiaddr address();

  /** Returns the protocol ID of the substream on which the request arrived. */
  String protocol();

  /** Returns the peer that a circuit leads to, or empty for the other classes. */
  Optional<PeerId> destination();
}
