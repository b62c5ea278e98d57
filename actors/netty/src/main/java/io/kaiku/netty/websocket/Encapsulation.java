package io.kaiku.netty.websocket;

import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import java.util.List;

/**
 * How libp2p traffic is carried inside a TCP connection, as given by the suffix after the port in
 * its multiaddr.
 */
@SuppressWarnings("ImmutableEnumChecker") // Multiaddr is immutable
public enum Encapsulation {
  /** Plain TCP. */
  NONE(Multiaddr.EMPTY),
  /** A WebSocket. */
  WEB_SOCKET(Multiaddr.of("/ws")),
  /** A WebSocket over TLS. */
  SECURE_WEB_SOCKET(Multiaddr.of("/tls/ws"));

  private static final List<List<Protocol>> TLS_WITHOUT_SNI =
      List.of(List.of(Protocol.WSS), List.of(Protocol.TLS, Protocol.WS));
  private static final List<List<Protocol>> CANONICAL =
      List.of(List.of(Protocol.WS), List.of(Protocol.TLS, Protocol.SNI, Protocol.WS));

  private static final List<Protocol> DNS_PROTOCOLS =
      List.of(Protocol.DNS, Protocol.DNS4, Protocol.DNS6);

  private final Multiaddr suffix;

  Encapsulation(Multiaddr suffix) {
    this.suffix = suffix;
  }

  /** Returns the address suffix, without an SNI component. */
  public Multiaddr suffix() {
    return suffix;
  }

  /** Returns the encapsulation of an address, or {@link #NONE} if it has no WebSocket suffix. */
  public static Encapsulation of(Multiaddr address) {
    Multiaddr suffix = suffixOf(address);
    if (suffix.isEmpty()) {
      return NONE;
    }
    return suffix.equals(WEB_SOCKET.suffix) ? WEB_SOCKET : SECURE_WEB_SOCKET;
  }

  /**
   * Returns the normalised WebSocket suffix of an address: {@code /ws}, {@code /tls/ws} (also for
   * its alias {@code /wss}) or {@code /tls/sni/…/ws}, or an empty multiaddr if there is none
   * (libp2p specs: websockets, "Addressing"). A DNS host name is added as SNI, since the
   * certificate must match it. Addresses without a port or with a path are not supported.
   */
  public static Multiaddr suffixOf(Multiaddr address) {
    List<Component> parts = address.withoutPeerId().components();
    List<Component> tail = parts.subList(portIndex(parts) + 1, parts.size());
    List<Protocol> protocols = tail.stream().map(Component::protocol).toList();
    if (TLS_WITHOUT_SNI.contains(protocols)) {
      Component host = parts.getFirst();
      return DNS_PROTOCOLS.contains(host.protocol())
          ? Multiaddr.of("/tls/sni/" + host.text() + "/ws")
          : SECURE_WEB_SOCKET.suffix;
    }
    return CANONICAL.contains(protocols) ? Multiaddr.of(tail) : Multiaddr.EMPTY;
  }

  /** Returns the address without its WebSocket suffix. */
  public static Multiaddr withoutSuffix(Multiaddr address) {
    List<Component> parts = address.components();
    return suffixOf(address).isEmpty()
        ? address
        : Multiaddr.of(parts.subList(0, portIndex(parts) + 1));
  }

  private static int portIndex(List<Component> parts) {
    return parts.stream().map(Component::protocol).toList().indexOf(Protocol.TCP);
  }
}
