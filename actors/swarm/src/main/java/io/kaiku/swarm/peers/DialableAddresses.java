package io.kaiku.swarm.peers;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.id.PeerId;
import java.util.Optional;

/** What an address must be to be worth keeping and dialing. */
public final class DialableAddresses {
  private DialableAddresses() {}

  /**
   * Why the peer, or if none is given anybody, cannot be reached there, as a short phrase; empty if
   * it may be. An address that ends in another peer never leads to it.
   */
  public static Optional<String> undialableReason(Multiaddr address, Optional<PeerId> peer) {
    Optional<PeerId> end = address.peerId();
    if (peer.isPresent() && end.isPresent() && !end.equals(peer)) {
      return Optional.of("leads to the peer " + end.get());
    }
    Multiaddr relay = address.decapsulate(Protocol.P2P_CIRCUIT);
    if (relay.has(Protocol.P2P_CIRCUIT)) {
      return Optional.of("leads through more than one relay");
    }
    if (address.has(Protocol.P2P_CIRCUIT) && isKnownPeer(relay)) {
      return Optional.empty();
    }
    Multiaddr first = firstHop(address);
    Optional<String> byScope =
        switch (first.scope()) {
          case UNSPECIFIED -> Optional.of("is an unspecified address, fit only for listening");
          case MULTICAST -> Optional.of("is a multicast address");
          case RESERVED -> Optional.of("is a reserved address that nobody has");
          case NONE, RELAYED -> Optional.of("names no place");
          case LOOPBACK, LINK_LOCAL, PRIVATE, PUBLIC, NAME, OVERLAY -> Optional.empty();
        };
    if (byScope.isPresent()) {
      return byScope;
    }
    boolean portZero = isZero(first, Protocol.TCP) || isZero(first, Protocol.UDP);
    return portZero ? Optional.of("has port 0") : Optional.empty();
  }

  /** Whether it is nothing but the name of a peer, which may be connected. */
  private static boolean isKnownPeer(Multiaddr address) {
    return address.peerId().isPresent() && address.withoutPeerId().isEmpty();
  }

  /** Whether it must be resolved before it can be dialed. */
  public static boolean hasDnsName(Multiaddr address) {
    return address.has(Protocol.DNS)
        || address.has(Protocol.DNS4)
        || address.has(Protocol.DNS6)
        || address.has(Protocol.DNSADDR);
  }

  /** The address that is dialed itself: that of the relay, if there is one. */
  public static Multiaddr firstHop(Multiaddr address) {
    return address.decapsulate(Protocol.P2P_CIRCUIT).withoutPeerId();
  }

  private static boolean isZero(Multiaddr address, Protocol transport) {
    return address.port(transport).orElse(1) == 0;
  }
}
