package io.kaiku.kernel.net;

import io.kaiku.kernel.addr.Multiaddr;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/**
 * Dials and listens for connections over one kind of network: TCP with or without WebSockets, QUIC,
 * or in-memory.
 *
 * <p>A transport belongs to one local peer and authenticates as that peer in every handshake. The
 * connections that it returns are already upgraded: authenticated, encrypted and multiplexed. All
 * methods are thread-safe and non-blocking.
 */
public interface Transport {

  /**
   * Returns the name used in metrics and in {@link Connection.Facts#transport()}, such as {@code
   * tcp}.
   */
  String name();

  /**
   * Returns whether {@link #dial} supports the address. A {@link NameResolver} has already resolved
   * its DNS names, unless the transport {@linkplain #isProxied is proxied}.
   */
  boolean dials(Multiaddr address);

  /** Returns whether {@link #listen} supports the address. */
  boolean listens(Multiaddr address);

  /**
   * Binds to an address and starts accepting connections.
   *
   * @param address the address to bind. Port 0 and wildcard IP addresses are allowed, and a
   *     trailing {@code /p2p} is ignored.
   * @param inbound admits raw connections, and receives them in the order in which their handshakes
   *     complete
   * @return a stage that completes with the listener. It fails with {@link
   *     TransportException.ListenFailed} or {@link TransportException.Unsupported}, or with an
   *     {@link IllegalArgumentException} if a configured file, such as a certificate, cannot be
   *     used.
   */
  CompletionStage<Listener> listen(Multiaddr address, Inbound inbound);

  /** Starts a dial. Failures are reported through {@link PendingDial#connection}. */
  PendingDial dial(Dial dial);

  /**
   * Returns whether this transport can set a low IP time to live on this platform; see {@link
   * Dial#hops}.
   */
  default boolean limitsHops() {
    return false;
  }

  /**
   * Returns whether this transport dials through a proxy. The proxy resolves DNS names, so they are
   * passed to {@link #dial} unresolved.
   */
  default boolean isProxied() {
    return false;
  }

  /** Returns access to STUN on this transport's UDP ports, or empty if it has none. */
  default Optional<StunPorts> stunPorts() {
    return Optional.empty();
  }

  /**
   * Closes all listeners, cancels all dials, and closes all connections with {@code SHUTDOWN}.
   * Later calls of {@link #listen} and {@link #dial} fail.
   *
   * @return a stage that completes when every socket has closed, and never exceptionally
   */
  CompletionStage<Void> close();
}
