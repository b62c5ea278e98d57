package io.kaiku.swarm.peers;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.id.PeerId;
import java.util.Optional;
import java.util.regex.Pattern;

/** Checks whether addresses are worth storing and dialing. */
public final class DialableAddresses {
  /**
   * Matches a name with at least two labels whose last one starts with a letter and is not meant
   * for private networks. This also excludes IP addresses in any notation, such as {@code 0x7f.1}.
   */
  private static final Pattern PUBLIC_NAME =
      Pattern.compile(
          "(?i)[\\w.-]+\\.(?!(arpa|corp|home|internal|lan|localdomain|svc)\\.?$)[a-z][\\w-]*\\.?");

  private DialableAddresses() {}

  /**
   * Returns a short phrase that explains why an address cannot be dialed, or empty if it can. If
   * {@code peer} is given, an address that ends in a different peer ID is rejected.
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
    if (address.has(Protocol.P2P_CIRCUIT) && isOnlyPeerId(relay)) {
      return Optional.empty();
    }
    Multiaddr first = firstHop(address);
    Optional<String> byScope =
        switch (first.scope()) {
          case UNSPECIFIED -> Optional.of("is an unspecified address, usable only for listening");
          case MULTICAST -> Optional.of("is a multicast address");
          case RESERVED -> Optional.of("is a reserved address");
          case NONE, RELAYED -> Optional.of("has no host");
          case LOOPBACK, LINK_LOCAL, PRIVATE, PUBLIC, NAME, OVERLAY -> Optional.empty();
        };
    if (byScope.isPresent()) {
      return byScope;
    }
    boolean portZero = isZero(first, Protocol.TCP) || isZero(first, Protocol.UDP);
    return portZero ? Optional.of("has port 0") : Optional.empty();
  }

  /**
   * Returns whether an address is only a peer ID, which identifies a relay that may already be
   * connected.
   */
  private static boolean isOnlyPeerId(Multiaddr address) {
    return address.peerId().isPresent() && address.withoutPeerId().isEmpty();
  }

  /** Returns whether an address must be resolved before it can be dialed. */
  public static boolean hasDnsName(Multiaddr address) {
    return address.has(Protocol.DNS)
        || address.has(Protocol.DNS4)
        || address.has(Protocol.DNS6)
        || address.has(Protocol.DNSADDR);
  }

  /** Returns whether an address starts with a DNS name that cannot be one of a public host. */
  public static boolean hasInternalName(Multiaddr address) {
    return address.scope() == AddressScope.NAME
        && !PUBLIC_NAME.matcher(address.components().getFirst().text()).matches();
  }

  /** Returns the address that is actually dialed, which for a relayed address is the relay's. */
  public static Multiaddr firstHop(Multiaddr address) {
    return address.decapsulate(Protocol.P2P_CIRCUIT).withoutPeerId();
  }

  private static boolean isZero(Multiaddr address, Protocol transport) {
    return address.port(transport).orElse(1) == 0;
  }
}
