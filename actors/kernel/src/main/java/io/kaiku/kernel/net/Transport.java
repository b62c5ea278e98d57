package io.kaiku.kernel.net;

import io.kaiku.kernel.addr.Multiaddr;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/**
 * One way to reach other peers: TCP, with or without WebSockets, QUIC, in-memory.
 *
 * <p>A transport belongs to one local peer, whose identity it proves in every handshake. What it
 * hands out is always upgraded: authenticated, encrypted and multiplexed.
 */
public interface Transport {

  /** The name that metrics and {@link Connection.Facts#transport()} use, such as {@code tcp}. */
  String name();

  /**
   * Whether {@link #dial} understands this address; a {@link NameResolver} has replaced names
   * before.
   */
  boolean dials(Multiaddr address);

  /** Whether {@link #listen} understands this address. */
  boolean listens(Multiaddr address);

  /**
   * Binds an address and delivers each inbound connection, once it is upgraded.
   *
   * @param address where to bind; port 0 and unspecified IP addresses are allowed, a trailing
   *     {@code /p2p} is ignored
   * @param inbound admits raw connections, and receives them in the order in which their handshakes
   *     end
   * @return the bound listener, or {@link TransportException.ListenFailed}, {@link
   *     TransportException.Unsupported} or {@link io.kaiku.kernel.error.UnusableFileException}
   */
  CompletionStage<Listener> listen(Multiaddr address, Inbound inbound);

  /** Begins to dial. */
  PendingDial dial(Dial dial);

  /** Whether it can send packets with a short time to live on this machine. */
  default boolean limitsHops() {
    return false;
  }

  /** Its UDP ports, as far as they carry STUN beside connections. */
  default Optional<StunPorts> stunPorts() {
    return Optional.empty();
  }

  /**
   * Closes all listeners, cancels all dials and closes all connections with {@code SHUTDOWN}; later
   * calls of {@link #listen} and {@link #dial} fail. Completes when every socket is closed, and
   * never exceptionally.
   */
  CompletionStage<Void> close();
}
