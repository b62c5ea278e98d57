package io.kaiku.interop;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.DatagramChannel;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;

/**
 * Forwards datagrams between any dialers and one listener on loopback, and drops some at random.
 */
final class LossyUdpProxy implements AutoCloseable {
  private static final Pattern PORT = Pattern.compile("/udp/(\\d+)");
  private static final int SOCKET_BUFFER = 4 << 20;

  private final String listenerAddress;
  private final InetSocketAddress listener;
  private final double loss;
  private final DatagramChannel front = open();

  /** The socket from which the listener receives each dialer's packets. */
  private final Map<SocketAddress, DatagramChannel> upstream = new ConcurrentHashMap<>();

  private interface Forwarder {
    void forward(ByteBuffer packet, SocketAddress sender) throws IOException;
  }

  /**
   * Starts a relay.
   *
   * @param loss the probability with which a packet is dropped, in either direction
   */
  LossyUdpProxy(String listenerAddress, double loss) {
    this.listenerAddress = listenerAddress;
    this.loss = loss;
    int port =
        Integer.parseInt(PORT.matcher(listenerAddress).results().toList().getFirst().group(1));
    this.listener = new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
    start(
        front,
        1,
        (packet, from) -> upstream.computeIfAbsent(from, this::add).send(packet, listener));
  }

  /** Returns the listener's multiaddr with the relay's port. */
  String address() {
    return PORT.matcher(listenerAddress).replaceFirst("/udp/" + front.socket().getLocalPort());
  }

  @Override
  public void close() throws IOException {
    front.close();
    for (DatagramChannel socket : upstream.values()) {
      socket.close();
    }
  }

  private DatagramChannel add(SocketAddress dialer) {
    DatagramChannel socket = open();
    start(socket, 2, (packet, from) -> front.send(packet, dialer));
    return socket;
  }

  private void start(DatagramChannel socket, long seed, Forwarder forwarder) {
    Runnable loop =
        () -> {
          SplittableRandom random = new SplittableRandom(seed);
          ByteBuffer packet = ByteBuffer.allocateDirect(2_048);
          try {
            while (true) {
              SocketAddress sender = socket.receive(packet.clear());
              if (random.nextDouble() >= loss) {
                forwarder.forward(packet.flip(), sender);
              }
            }
          } catch (ClosedChannelException closed) {
            return;
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        };
    Thread.ofPlatform().daemon().start(loop);
  }

  private static DatagramChannel open() {
    try {
      return DatagramChannel.open()
          .setOption(StandardSocketOptions.SO_RCVBUF, SOCKET_BUFFER)
          .bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
