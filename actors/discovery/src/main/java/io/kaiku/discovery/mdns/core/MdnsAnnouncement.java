package io.kaiku.discovery.mdns.core;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.id.PeerId;
import java.util.List;

/**
 * What somebody on the LAN says of a peer. Nothing proves it but a connection.
 *
 * @param addresses on the LAN, without the peer at their end
 * @param ttlSeconds for how long it holds; 0: the peer goes
 */
public record MdnsAnnouncement(PeerId peer, List<Multiaddr> addresses, long ttlSeconds) {

  /** Transports for browsers, which hear no mDNS (as go-libp2p since 0.46). */
  private static final List<Protocol> OF_BROWSERS =
      List.of(
          Protocol.WS,
          Protocol.WSS,
          Protocol.WEBTRANSPORT,
          Protocol.WEBRTC,
          Protocol.WEBRTC_DIRECT,
          Protocol.P2P_WEBRTC_DIRECT);

  /**
   * Whether an address can be one of a LAN: a private or link-local IP address. Names are not, for
   * they would have to be looked up; nor are link-local ones of IPv6, which mean nothing without a
   * zone.
   */
  public static boolean isOnLan(Multiaddr address) {
    AddressScope scope = address.scope();
    return address.ip().isPresent()
        && (scope == AddressScope.PRIVATE
            || (scope == AddressScope.LINK_LOCAL && address.has(Protocol.IP4)));
  }

  /** Whether an address of ours is worth telling on a LAN. */
  public static boolean isTold(Multiaddr address) {
    return isOnLan(address) && OF_BROWSERS.stream().noneMatch(address::has);
  }
}
