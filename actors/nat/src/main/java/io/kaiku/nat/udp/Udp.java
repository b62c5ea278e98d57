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

/** Asks over UDP, and blocks until the answer: for virtual threads. */
public final class Udp {
  /** A question is sent three times, and waited for twice as long each time (RFC 6886, 3.1). */
  private static final int FIRST_WAIT_MS = 250;

  private static final int LAST_WAIT_MS = 1_000;
  private static final int LONGEST_PACKET = 2_048;

  private Udp() {}

  /**
   * The first answer that {@code reader} takes, of those that come to socket {@code at}.
   *
   * @param reader is given the sender and the packet
   */
  public static <A> Optional<A> ask(
      DatagramSocket from,
      InetSocketAddress to,
      Bytes question,
      DatagramSocket at,
      BiFunction<InetAddress, Bytes, Optional<A>> reader)
      throws IOException {
    Optional<A> answer = Optional.empty();
    for (int waitMs = FIRST_WAIT_MS; answer.isEmpty() && waitMs <= LAST_WAIT_MS; waitMs *= 2) {
      from.send(new DatagramPacket(question.toArray(), question.size(), to));
      answer = await(at, waitMs, reader);
    }
    return answer;
  }

  private static <A> Optional<A> await(
      DatagramSocket at, long waitMs, BiFunction<InetAddress, Bytes, Optional<A>> reader)
      throws IOException {
    long untilNanos = System.nanoTime() + waitMs * 1_000_000;
    for (long leftMs = waitMs; leftMs > 0; leftMs = (untilNanos - System.nanoTime()) / 1_000_000) {
      DatagramPacket packet = new DatagramPacket(new byte[LONGEST_PACKET], LONGEST_PACKET);
      at.setSoTimeout((int) Math.min(leftMs, Integer.MAX_VALUE));
      try {
        at.receive(packet);
      } catch (SocketTimeoutException silence) {
        break;
      }
      Optional<A> answer =
          reader.apply(packet.getAddress(), Bytes.wrap(packet.getData(), 0, packet.getLength()));
      if (answer.isPresent()) {
        return answer;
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
      return host.isLinkLocalAddress() || !sourceTo(host).isLinkLocalAddress();
    } catch (IOException | UncheckedIOException noRoute) {
      return false;
    }
  }

  /** The address of ours from which packets go to a host; none is sent. */
  public static InetAddress sourceTo(InetAddress host) throws IOException {
    try (DatagramSocket probe = new DatagramSocket()) {
      probe.connect(new InetSocketAddress(host, 9));
      return probe.getLocalAddress();
    }
  }
}
