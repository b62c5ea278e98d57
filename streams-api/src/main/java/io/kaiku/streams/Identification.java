package io.kaiku.streams;

import io.kaiku.identify.core.IdentifyEvent.Identified;
import io.kaiku.identify.core.IdentifyMessage;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * The response of a remote peer to the identify protocol. Only {@code peer} is authenticated; the
 * other values are the peer's own claims.
 *
 * @param peer the remote peer
 * @param agentVersion its implementation, such as {@code go-libp2p/0.48.0}; empty if not sent
 * @param protocolVersion its protocol family, such as {@code ipfs/0.1.0}; empty if not sent
 * @param protocols the protocol IDs that it supports
 * @param addresses its listen addresses, without {@code /p2p/…}
 * @param observed the address at which it sees this peer, and whether it signed its addresses
 * @see Peer#identify
 */
public record Identification(
    PeerId peer,
    String agentVersion,
    String protocolVersion,
    List<String> protocols,
    List<Multiaddr> addresses,
    Observed observed) {

  /** Copies the lists. */
  public Identification {
    protocols = List.copyOf(protocols);
    addresses = List.copyOf(addresses);
  }

  static Identification of(Identified response) {
    IdentifyMessage message = response.message();
    return new Identification(
        response.peer(),
        Objects.requireNonNullElse(message.agentVersion(), ""),
        Objects.requireNonNullElse(message.protocolVersion(), ""),
        message.protocols(),
        response.addresses(),
        new Observed(
            Optional.ofNullable(message.observedAddress()), message.signedPeerRecord() != null));
  }

  /**
   * Further details of an identify response.
   *
   * @param address the address of this peer, as the remote peer observes it
   * @param signedRecord whether the response contained a peer record with a valid signature
   */
  public record Observed(Optional<Multiaddr> address, boolean signedRecord) {}
}
