package io.kaiku.netty.websocket;

import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import java.util.List;

/** How the bytes of a peer lie in a TCP connection, which its address says behind the port. */
@SuppressWarnings("ImmutableEnumChecker") // an address does not change
public enum Encapsulation {
  /** As they are. */
  NONE(Multiaddr.EMPTY),
  /** In a WebSocket. */
  WEB_SOCKET(Multiaddr.of("/ws")),
  /** In a WebSocket inside of TLS. */
  SECURE_WEB_SOCKET(Multiaddr.of("/tls/ws"));

  private static final List<List<Protocol>> UNNAMED =
      List.of(List.of(Protocol.WSS), List.of(Protocol.TLS, Protocol.WS));
  private static final List<List<Protocol>> OTHERS =
      List.of(List.of(Protocol.WS), List.of(Protocol.TLS, Protocol.SNI, Protocol.WS));

  private static final List<Protocol> NAMES = List.of(Protocol.DNS, Protocol.DNS4, Protocol.DNS6);

  private final Multiaddr end;

  Encapsulation(Multiaddr end) {
    this.end = end;
  }

  /** What stands behind the port, but for a name. */
  public Multiaddr end() {
    return end;
  }

  /** The one that an address says; {@link #NONE} if it says something else, too. */
  public static Encapsulation of(Multiaddr address) {
    Multiaddr said = endOf(address);
    if (said.isEmpty()) {
      return NONE;
    }
    return said.equals(WEB_SOCKET.end) ? WEB_SOCKET : SECURE_WEB_SOCKET;
  }

  /**
   * The end of an address that speaks of a WebSocket: {@code /ws}, {@code /tls/ws}, for which
   * {@code /wss} is another word, or {@code /tls/sni/…/ws}; empty if there is none (libp2p specs:
   * websockets, "Addressing", of which addresses without a port or with a path are not understood).
   * A host that is named proves its name, so that stands there, too.
   */
  public static Multiaddr endOf(Multiaddr address) {
    List<Component> parts = address.withoutPeerId().components();
    List<Component> end = parts.subList(port(parts) + 1, parts.size());
    List<Protocol> protocols = end.stream().map(Component::protocol).toList();
    if (UNNAMED.contains(protocols)) {
      Component host = parts.getFirst();
      return NAMES.contains(host.protocol())
          ? Multiaddr.of("/tls/sni/" + host.text() + "/ws")
          : SECURE_WEB_SOCKET.end;
    }
    return OTHERS.contains(protocols) ? Multiaddr.of(end) : Multiaddr.EMPTY;
  }

  /** The address without that end. */
  public static Multiaddr socketOf(Multiaddr address) {
    List<Component> parts = address.components();
    return endOf(address).isEmpty() ? address : Multiaddr.of(parts.subList(0, port(parts) + 1));
  }

  private static int port(List<Component> parts) {
    return parts.stream().map(Component::protocol).toList().indexOf(Protocol.TCP);
  }
}
