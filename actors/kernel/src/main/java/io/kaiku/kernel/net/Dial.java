package io.kaiku.kernel.net;

import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.id.PeerId;
import java.util.Optional;

/**
 * The parameters of one dial attempt.
 *
 * <pre>{@code
 * PendingDial pending = transport.dial(Dial.to(address).expecting(peerId));
 * }</pre>
 *
 * @param address the address to dial, with DNS names already resolved
 * @param expected the required remote peer, or empty to accept any. If another peer responds, the
 *     dial fails with {@link TransportException.PeerIdMismatch} and the connection is never
 *     exposed.
 * @param role the local role in the handshake. The dialer is normally the initiator, but in a
 *     simultaneous open one dialer is the responder (libp2p specs: relay/DCUtR.md).
 * @param fromPort the local port to dial from, so that an existing NAT mapping is reused; or {@link
 *     #ANY_PORT} or {@link #FRESH_PORT}
 * @param hops the IP time to live (TTL) of the first packet, or 0 for the default. With a low TTL
 *     the packet creates a mapping in the local NAT but expires before it reaches the remote NAT,
 *     and the dial then waits for the remote peer's simultaneous dial. Applies only to TCP over
 *     IPv4, and only if {@link Transport#limitsHops} is true.
 * @param resumes whether the dial may resume an earlier session with the expected peer
 */
public record Dial(
    Multiaddr address,
    Optional<PeerId> expected,
    Role role,
    int fromPort,
    int hops,
    boolean resumes) {
  /** Lets the transport choose the local port. QUIC uses its listening port. */
  public static final int ANY_PORT = 0;

  /** Requests a new local port, for which no NAT has a mapping yet. */
  public static final int FRESH_PORT = -1;

  /**
   * Validates the parameters.
   *
   * @throws IllegalArgumentException if {@code fromPort} is out of range
   */
  public Dial {
    if (fromPort < FRESH_PORT || fromPort > 65_535) {
      throw new IllegalArgumentException("port must be 0 to 65535, not " + fromPort);
    }
  }

  /**
   * Returns a dial to an address as the initiator. If the address ends in {@code /p2p/…}, that peer
   * is required.
   */
  public static Dial to(Multiaddr address) {
    return new Dial(address, address.peerId(), Role.INITIATOR, ANY_PORT, 0, false);
  }

  /** Returns a copy that requires the given remote peer. */
  public Dial expecting(PeerId peer) {
    return new Dial(address, Optional.of(peer), role, fromPort, hops, resumes);
  }

  /** Returns a copy with the given handshake role. */
  public Dial as(Role newRole) {
    return new Dial(address, expected, newRole, fromPort, hops, resumes);
  }

  /** Returns a copy that dials from the given local port. */
  public Dial from(int port) {
    return new Dial(address, expected, role, port, hops, resumes);
  }

  /** Returns a copy whose first packet has the given TTL; see {@link #hops}. */
  public Dial opening(int ttl) {
    return new Dial(address, expected, role, fromPort, ttl, resumes);
  }

  /** Returns a copy that may resume a session, and keep this one for a later dial. */
  public Dial resuming() {
    return new Dial(address, expected, role, fromPort, hops, true);
  }

  /**
   * Returns the host name that the server's TLS certificate must match, for transports that check
   * one. It is the {@code /sni} component of the address, which is kept when a {@code /dns}
   * component is resolved.
   */
  public Optional<String> host() {
    return address.components().stream()
        .filter(part -> part.protocol() == Protocol.SNI)
        .map(Component::text)
        .findFirst();
  }
}
