package io.kaiku.kernel.net;

import io.kaiku.kernel.addr.Multiaddr;
import java.util.Optional;

/**
 * Accepts the inbound connections of a {@link Listener}. Each raw connection is offered to {@link
 * #admit} before any handshake work is done, and passed to {@link #connected} once it has been
 * upgraded.
 *
 * <p>The methods are called on the transport's event loops. Implementations must be thread-safe and
 * must not block.
 */
public interface Inbound {
  /**
   * Decides whether a new raw connection may start its handshake. No state has been allocated for
   * it yet.
   *
   * @param remote the address from which the connection originates
   * @param evict closes the connection to reclaim its permit; may be called from any thread
   * @return a permit for the connection, or empty to close the socket without a response
   */
  Optional<Permit> admit(Multiaddr remote, Runnable evict);

  /**
   * Takes ownership of an upgraded connection. The implementation must call {@link
   * Connection#accept} or {@link Connection#close} promptly. Until then, inbound substreams wait in
   * the muxer's backlog without being negotiated.
   *
   * @param permit the permit that {@link #admit} returned; the implementation must release it no
   *     later than when the connection closes
   */
  void connected(Connection connection, Permit permit);

  /**
   * The resource reservation of one inbound connection, during its handshake and while it is open.
   */
  @FunctionalInterface
  interface Permit {
    /**
     * Releases the reservation. The transport calls this if the handshake fails; after {@link
     * Inbound#connected}, the receiver of the connection does. Idempotent.
     */
    void release();
  }
}
