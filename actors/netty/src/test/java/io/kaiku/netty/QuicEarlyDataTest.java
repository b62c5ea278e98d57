package io.kaiku.netty;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Substream;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.config.NettyConfig.ThreadConfig;
import io.kaiku.netty.config.NettyConfig.TimeoutConfig;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.netty.engine.IoEngine;
import io.kaiku.netty.testing.ChunkPublisher;
import io.kaiku.netty.testing.HashingSubscriber;
import io.kaiku.netty.testing.TransportHost;
import io.kaiku.netty.testing.UdpProxy;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * A request that reaches the listener together with the dialer's last handshake packets, or before
 * them, is served. NIO is the engine of macOS and Windows.
 */
class QuicEarlyDataTest {
  private static final int REQUEST_BYTES = 3_000;

  /** How the last Handshake packets and the first 1-RTT packets arrive. */
  enum Arrival {
    BACK_TO_BACK,
    /** In one datagram (RFC 9000, 12.2). */
    COALESCED,
    DATA_FIRST
  }

  static Stream<Arguments> cases() {
    return Stream.of(ThreadConfig.defaults().engines(), List.of(IoEngine.NIO))
        .flatMap(engines -> Stream.of(Arrival.values()).map(how -> Arguments.of(engines, how)));
  }

  @ParameterizedTest
  @MethodSource("cases")
  void requestIsEchoed(List<IoEngine> engines, Arrival arrival) {
    NettyTransports netty =
        NettyTransports.start(config(engines), DnsConfig.defaults(), TransportObserver.NONE);
    try (TransportHost listener = new TransportHost(1, identity -> netty.quic(identity, ""));
        TransportHost dialer = new TransportHost(2, identity -> netty.quic(identity, ""));
        Proxy proxy =
            new Proxy(
                listener
                    .listen(Multiaddr.of("/ip4/127.0.0.1/udp/0/quic-v1"))
                    .addresses()
                    .getFirst())) {
      Connection connection =
          Wait.value(dialer.transport().dial(Dial.to(proxy.address())).connection());
      Substream echo = Wait.value(connection.openKnown(TransportHost.ECHO));
      HashingSubscriber response = HashingSubscriber.all(echo.inbound());
      ChunkPublisher.random(1, REQUEST_BYTES, REQUEST_BYTES).subscribe(echo.outbound());
      Wait.until("the proxy holds the request", proxy::holdsRequest);

      proxy.release(arrival);

      assertThat(Wait.value(response.hash()))
          .isEqualTo(ChunkPublisher.hashOf(1, REQUEST_BYTES, REQUEST_BYTES));
      connection.close(ErrorCode.NO_ERROR, "done");
      Wait.value(connection.closed());
    } finally {
      Wait.value(netty.close());
    }
  }

  private static NettyConfig config(List<IoEngine> engines) {
    NettyConfig defaults = NettyConfig.defaults();
    return new NettyConfig(
        defaults.security(),
        defaults.preferTls(),
        new ThreadConfig(engines, 2),
        defaults.sockets(),
        new TimeoutConfig(60_000, 60_000, 60_000, 100, 60_000),
        defaults.substreams(),
        defaults.yamux(),
        defaults.webSocket());
  }

  /** Forwards datagrams, but holds back the dialer's Handshake and 1-RTT packets until released. */
  private static final class Proxy implements AutoCloseable {
    private final DatagramSocket socket = UdpProxy.openSocket();
    private final SocketAddress listener;
    private final List<Bytes> handshake = new ArrayList<>();
    private final List<Bytes> data = new ArrayList<>();
    private boolean released;

    Proxy(Multiaddr target) {
      int port = target.port(Protocol.UDP).orElseThrow();
      listener = new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
      Thread.ofPlatform().daemon().start(this::forward);
    }

    Multiaddr address() {
      return Multiaddr.of("/ip4/127.0.0.1/udp/" + socket.getLocalPort() + "/quic-v1");
    }

    synchronized boolean holdsRequest() {
      return !handshake.isEmpty() && data.stream().mapToInt(Bytes::size).sum() > REQUEST_BYTES;
    }

    synchronized void release(Arrival arrival) {
      released = true;
      if (arrival == Arrival.COALESCED) {
        handshake.add(handshake.removeLast().concat(data.removeFirst()));
      }
      (arrival == Arrival.DATA_FIRST ? List.of(data, handshake) : List.of(handshake, data))
          .forEach(packets -> packets.forEach(packet -> send(packet, listener)));
    }

    @Override
    public void close() {
      socket.close();
    }

    private void forward() {
      SocketAddress dialer = null;
      byte[] buffer = new byte[65_536];
      try {
        while (true) {
          DatagramPacket packet = new DatagramPacket(buffer, buffer.length);
          socket.receive(packet);
          Bytes datagram = Bytes.wrap(Arrays.copyOf(buffer, packet.getLength()));
          if (packet.getSocketAddress().equals(listener)) {
            send(datagram, dialer);
          } else {
            dialer = packet.getSocketAddress();
            fromDialer(datagram);
          }
        }
      } catch (IOException | UncheckedIOException e) {
        assertThat(socket.isClosed()).as("%s", e).isTrue();
      }
    }

    private synchronized void fromDialer(Bytes datagram) {
      if (released || !hold(datagram)) {
        send(datagram, listener);
      }
    }

    /** Splits a datagram into packets (RFC 9000, 17.2); false if it has only Initial packets. */
    private boolean hold(Bytes datagram) {
      int heldBefore = handshake.size() + data.size();
      ByteBuffer in = ByteBuffer.wrap(datagram.toArray());
      while (in.hasRemaining()) {
        int start = in.position();
        int flags = in.get();
        if ((flags & 0x80) == 0) {
          if (flags != 0) { // else the rest is padding
            data.add(datagram.slice(start));
          }
          break;
        }
        boolean initial = (flags & 0x30) == 0;
        skip(in, 4); // version
        skip(in, in.get()); // destination id
        skip(in, in.get()); // source id
        if (initial) {
          skip(in, varint(in)); // token
        }
        skip(in, varint(in));
        if (!initial) {
          handshake.add(datagram.slice(start, in.position()));
        }
      }
      return handshake.size() + data.size() > heldBefore;
    }

    private static void skip(ByteBuffer in, int bytes) {
      in.position(in.position() + bytes);
    }

    private static int varint(ByteBuffer in) {
      int first = in.get() & 0xff;
      int value = first & 0x3f;
      for (int i = 1; i < 1 << (first >> 6); i++) {
        value = value << 8 | (in.get() & 0xff);
      }
      return value;
    }

    private void send(Bytes datagram, SocketAddress to) {
      try {
        socket.send(new DatagramPacket(datagram.toArray(), datagram.size(), to));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }
}
