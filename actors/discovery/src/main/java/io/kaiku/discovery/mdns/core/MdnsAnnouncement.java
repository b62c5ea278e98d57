package io.kaiku.discovery.mdns.core;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.id.PeerId;
import java.util.List;

/**
 * A peer's addresses as announced by mDNS. They are unauthenticated until a connection succeeds.
 *
 * @param addresses the LAN addresses, without a trailing {@code /p2p} component
 * @param ttlSeconds how long the announcement is valid; 0 means that the peer is leaving
 */
public record MdnsAnnouncement(PeerId peer, List<Multiaddr> addresses, long ttlSeconds) {

  /**
   * The transports for browsers. Browsers cannot receive mDNS, so these transports are not
   * announced (as in go-libp2p 0.46).
   */
  private static final List<Protocol> BROWSER_TRANSPORTS =
      List.of(
          Protocol.WS,
          Protocol.WSS,
          Protocol.WEBTRANSPORT,
          Protocol.WEBRTC,
          Protocol.WEBRTC_DIRECT,
          Protocol.P2P_WEBRTC_DIRECT);

  /**
   * Returns whether an address is a private IP address or an IPv4 link-local one. DNS names are
   * excluded because they need a lookup, and IPv6 link-local addresses because they need a zone.
   */
  public static boolean isOnLan(Multiaddr address) {
    AddressScope scope = address.scope();
    return address.ip().isPresent()
        && (scope == AddressScope.PRIVATE
            || (scope == AddressScope.LINK_LOCAL && address.has(Protocol.IP4)));
  }

  /** Returns whether a local listen address should be announced by mDNS. */
  public static boolean isAdvertisable(Multiaddr address) {
    return isOnLan(address) && BROWSER_TRANSPORTS.stream().noneMatch(address::has);
  }
}
