package io.kaiku.shaping;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.traffic.ServiceClass;
import io.kaiku.node.traffic.ServiceRequest;
import java.util.Optional;

/** The implementation of {@link ServiceRequest}. */
public record InboundRequest(
    ServiceClass serviceClass,
    PeerId peer,
    Multiaddr address,
    String protocol,
    Optional<PeerId> destination)
    implements ServiceRequest {
  /** Returns the request that an inbound substream makes. */
  public static InboundRequest of(ServiceClass serviceClass, Substream substream) {
    Connection connection = substream.connection();
    return new InboundRequest(
        serviceClass,
        connection.remotePeer(),
        connection.remoteAddress(),
        substream.protocol(),
        Optional.empty());
  }
}
