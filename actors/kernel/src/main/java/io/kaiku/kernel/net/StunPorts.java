package io.kaiku.kernel.net;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import java.util.function.BiConsumer;

/**
 * STUN packets on the UDP ports at which a transport listens, told from QUIC as in RFC 9443. A NAT
 * treats them as it treats the connections of that port. Thread-safe.
 */
public interface StunPorts {
  /**
   * Sends a packet, at best effort.
   *
   * @param to begins with an IP address and a UDP port
   * @param hops its time to live, as in {@link Dial#hops}; 0: no limit. Where it cannot be limited,
   *     nothing is sent
   */
  void send(int fromPort, Multiaddr to, Bytes packet, int hops);

  /**
   * Hands over each packet that looks like STUN, with its sender, on the thread of its socket.
   * Anybody can send them, at any rate, under any address.
   *
   * @return ends that
   */
  Runnable receive(BiConsumer<Multiaddr, Bytes> receiver);
}
