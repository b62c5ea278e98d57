package io.kaiku.kernel.addr;

import java.util.List;
import java.util.Optional;

/**
 * Addresses of the transports that exist for browsers: WebTransport and WebRTC-direct. Kaiku only
 * listens on them, and they end with the hashes of the listener's certificates.
 */
public final class BrowserAddresses {
  private BrowserAddresses() {}

  /** Returns {@code WEBTRANSPORT} or {@code WEBRTC_DIRECT} if the address has one of them. */
  public static Optional<Protocol> transportOf(Multiaddr address) {
    return address
        .first(Protocol.WEBTRANSPORT)
        .or(() -> address.first(Protocol.WEBRTC_DIRECT))
        .map(Component::protocol);
  }

  /** Returns whether the address belongs to one of these transports. */
  public static boolean contains(Multiaddr address) {
    return transportOf(address).isPresent();
  }

  /**
   * Gives an announced address the current certificate hashes of the listener of its transport, in
   * place of any that it has. Returns it unchanged if there is no such listener.
   */
  public static Multiaddr withHashes(Multiaddr announced, List<Multiaddr> listening) {
    Optional<Protocol> transport = transportOf(announced);
    if (transport.isEmpty() || announced.has(Protocol.P2P_CIRCUIT)) {
      return announced;
    }
    return listening.stream()
        .filter(listener -> listener.has(transport.get()))
        .findFirst()
        .map(listener -> select(announced, false).encapsulate(select(listener, true)))
        .orElse(announced);
  }

  private static Multiaddr select(Multiaddr address, boolean hashes) {
    return Multiaddr.of(
        address.components().stream()
            .filter(part -> (part.protocol() == Protocol.CERTHASH) == hashes)
            .toList());
  }
}
