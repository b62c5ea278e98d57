package io.kaiku.kernel.net;

import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.id.PeerId;
import java.util.Optional;

/**
 * Everything a transport must know to reach somebody.
 *
 * @param address where, with names replaced by what they stand for
 * @param expected who must answer; another identity fails the dial with {@link
 *     TransportException.PeerIdMismatch} before anyone sees the connection. Empty: whoever answers
 * @param role who speaks first: as a rule the one who dials, but when both dial at once one of them
 *     answers (specs relay/DCUtR.md)
 * @param fromPort the local port to come from, as a NAT knows it; or {@link #ANY_PORT}, or {@link
 *     #FRESH_PORT}
 * @param hops the time to live of the first packet, which then opens our NAT and dies before the
 *     other; the dial waits for the other side to dial, too. 0: no limit. Only for TCP over IPv4,
 *     where the transport {@link Transport#limitsHops}
 */
public record Dial(
    Multiaddr address, Optional<PeerId> expected, Role role, int fromPort, int hops) {
  /** As the transport likes: QUIC takes the port at which it listens. */
  public static final int ANY_PORT = 0;

  /** One that no NAT has seen. */
  public static final int FRESH_PORT = -1;

  /** Refuses ports that do not exist. */
  public Dial {
    if (fromPort < FRESH_PORT || fromPort > 65_535) {
      throw new IllegalArgumentException("a port is 0 to 65535, not " + fromPort);
    }
  }

  /** The dial of an address; if it ends in {@code /p2p/…}, only that peer will do. */
  public static Dial to(Multiaddr address) {
    return new Dial(address, address.peerId(), Role.INITIATOR, ANY_PORT, 0);
  }

  /** The same, for this peer only. */
  public Dial expecting(PeerId peer) {
    return new Dial(address, Optional.of(peer), role, fromPort, hops);
  }

  /** The same in this role. */
  public Dial as(Role other) {
    return new Dial(address, expected, other, fromPort, hops);
  }

  /** The same from this port. */
  public Dial from(int port) {
    return new Dial(address, expected, role, port, hops);
  }

  /** The same with a first packet that lives for so many hops. */
  public Dial opening(int firstHops) {
    return new Dial(address, expected, role, fromPort, firstHops);
  }

  /**
   * The name that the other side has to prove where it proves names: the {@code /sni} of the
   * address, which stays there when its {@code /dns} is replaced.
   */
  public Optional<String> host() {
    return address.components().stream()
        .filter(part -> part.protocol() == Protocol.SNI)
        .map(Component::text)
        .findFirst();
  }
}
