package io.kaiku.nat.udp;

import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.util.Optional;
import java.util.function.BiFunction;

/** Blocking UDP requests with retransmission, meant for virtual threads, and route lookups. */
public final class UdpClient {
  /**
   * The timeout of the first of three transmissions. The timeout doubles each time (RFC 6886,
   * section 3.1).
   */
  private static final int INITIAL_TIMEOUT_MS = 250;

  private static final int MAX_TIMEOUT_MS = 1_000;
  private static final int MAX_PACKET_BYTES = 2_048;

  private UdpClient() {}

  /**
   * Sends a request and returns the first response that the decoder accepts, or empty after the
   * last timeout.
   *
   * @param receiver the socket on which the response is expected
   * @param decoder takes the source address and the packet, and returns empty to ignore it
   */
  public static <R> Optional<R> request(
      DatagramSocket sender,
      InetSocketAddress to,
      Bytes request,
      DatagramSocket receiver,
      BiFunction<InetAddress, Bytes, Optional<R>> decoder)
      throws IOException {
    Optional<R> response = Optional.empty();
    for (int timeoutMs = INITIAL_TIMEOUT_MS;
        response.isEmpty() && timeoutMs <= MAX_TIMEOUT_MS;
        timeoutMs *= 2) {
      sender.send(new DatagramPacket(request.toArray(), request.size(), to));
      response = receive(receiver, timeoutMs, decoder);
    }
    return response;
  }

  private static <R> Optional<R> receive(
      DatagramSocket socket, long timeoutMs, BiFunction<InetAddress, Bytes, Optional<R>> decoder)
      throws IOException {
    long deadlineNanos = System.nanoTime() + timeoutMs * 1_000_000;
    for (long leftMs = timeoutMs;
        leftMs > 0;
        leftMs = (deadlineNanos - System.nanoTime()) / 1_000_000) {
      DatagramPacket packet = new DatagramPacket(new byte[MAX_PACKET_BYTES], MAX_PACKET_BYTES);
      socket.setSoTimeout((int) Math.min(leftMs, Integer.MAX_VALUE));
      try {
        socket.receive(packet);
      } catch (SocketTimeoutException timeout) {
        break;
      }
      Optional<R> response =
          decoder.apply(packet.getAddress(), Bytes.wrap(packet.getData(), 0, packet.getLength()));
      if (response.isPresent()) {
        return response;
      }
    }
    return Optional.empty();
  }

  /**
   * Returns whether this host has a route to another host, and a source address that can leave the
   * link. It sends no packet and does not block.
   */
  public static boolean hasRouteTo(InetAddress host) {
    try {
      return host.isLinkLocalAddress() || !sourceAddressFor(host).isLinkLocalAddress();
    } catch (IOException | UncheckedIOException noRoute) {
      return false;
    }
  }

  /** Returns the local address from which packets to a host are sent. It sends no packet. */
  public static InetAddress sourceAddressFor(InetAddress host) throws IOException {
    try (DatagramSocket probe = new DatagramSocket()) {
      probe.connect(new InetSocketAddress(host, 9));
      return probe.getLocalAddress();
    }
  }
}
