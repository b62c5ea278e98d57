package io.kaiku.kernel.net;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;

/**
 * Sends and receives STUN packets on the UDP ports on which a transport listens, demultiplexed from
 * QUIC according to RFC 9443. The packets therefore use the same NAT mappings as the connections on
 * those ports. Thread-safe.
 */
public interface StunPorts {
  /**
   * Sends a packet on a best-effort basis.
   *
   * @param fromPort the local listening port to send from
   * @param to an address that starts with an IP address and a UDP port
   * @param hops the IP time to live as in {@link Dial#hops}, or 0 for the default. If the platform
   *     cannot set it, the packet is not sent.
   */
  void send(int fromPort, Multiaddr to, Bytes packet, int hops);

  /**
   * Registers a receiver for packets that look like STUN. It is called with the source address and
   * the packet, on the socket's event loop. The packets are unauthenticated: they can arrive at any
   * rate and with a spoofed source.
   *
   * @return an action that unregisters the receiver
   */
  Runnable receive(BiConsumer<Multiaddr, Bytes> receiver);

  /**
   * Registers a server, which is called like a {@linkplain #receive receiver} and returns the
   * response, if any. That is sent from the socket on which the packet arrived, unless the socket
   * is congested. The default implementation never calls the server.
   *
   * @return an action that unregisters the server
   */
  default Runnable serve(BiFunction<Multiaddr, Bytes, Optional<Bytes>> server) {
    return () -> {};
  }
}
