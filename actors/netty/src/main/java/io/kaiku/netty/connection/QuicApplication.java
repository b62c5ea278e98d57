package io.kaiku.netty.connection;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.machine.Direction;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicSslEngine;
import java.util.concurrent.Executor;

/**
 * The application protocol of a QUIC transport, which TLS negotiates by ALPN: libp2p's own, or
 * HTTP/3 for WebTransport. Thread-safe.
 */
public interface QuicApplication {
  /** Returns the name of the transport. */
  String name();

  /** Returns the components that follow the UDP port in an address, such as {@code /quic-v1}. */
  Multiaddr suffix();

  /** Returns the certificate hashes that currently end each listen address, if any. */
  default Multiaddr certificateHashes() {
    return Multiaddr.EMPTY;
  }

  /** Returns whether the transport dials. Only then are its ports used for NAT traversal. */
  boolean dials();

  /** Returns how many unidirectional streams the remote peer may have open. */
  default int maxUnidirectionalStreams() {
    return 0;
  }

  /**
   * Creates the certificate and the TLS contexts, unless they exist. Precedes each use of a port.
   */
  void prepare();

  /** Creates the TLS engine of a connection. */
  QuicSslEngine newEngine(QuicChannel channel, Direction direction);

  /**
   * Creates the handler that authenticates a connection, and that the caller adds last to its
   * pipeline.
   *
   * @param afterRead runs tasks once the event loop has read all available packets
   * @param timeoutMs time limit for the handshake
   */
  QuicHandshake newHandshake(
      RawConnection raw, Executor afterRead, long timeoutMs, UpgradeHandler.Callback callback);
}
