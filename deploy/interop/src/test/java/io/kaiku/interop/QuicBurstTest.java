package io.kaiku.interop;

import static io.kaiku.interop.PeerProcess.is;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Protocol;
import io.kaiku.streams.Peer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.DatagramChannel;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * A busy listener reads a packet and its retransmissions in one batch. With quic-go these include
 * the RETIRE_CONNECTION_ID that follows its handshake.
 */
@Tag("long")
class QuicBurstTest {
  private static final int DIALS = 20;

  @Test
  void retransmissionsInOneBatchKeepTheConnectionOpen() throws IOException {
    try (Peer peer = Peer.builder().listen(PeerProcess.LOCAL_QUIC).startBlocking()) {
      int port = peer.addresses().getFirst().port(Protocol.UDP).orElseThrow();
      for (int i = 0; i < DIALS; i++) {
        try (DatagramChannel proxy = DatagramChannel.open().bind(loopback(0))) {
          Thread.ofPlatform().daemon().start(() -> forward(proxy, loopback(port)));
          String address =
              "/ip4/127.0.0.1/udp/" + proxy.socket().getLocalPort() + "/quic-v1/p2p/" + peer.id();
          try (PeerProcess go = PeerProcess.foreign("go", "dial", address, "ping")) {
            var result = go.await("result", is("result"));
            assertThat(result.path("ok").asBoolean()).as("dial %d: %s", i, result).isTrue();
          }
        }
      }
    }
  }

  /**
   * Forwards datagrams. From the dialer's first change of connection id on, it holds back five of
   * them, which makes the dialer retransmit, and delivers them at once.
   */
  private static void forward(DatagramChannel proxy, SocketAddress listener) {
    List<ByteBuffer> held = new ArrayList<>();
    SocketAddress dialer = listener;
    ByteBuffer firstId = null;
    boolean released = false;
    try {
      while (true) {
        ByteBuffer datagram = ByteBuffer.allocateDirect(2_048);
        SocketAddress from = proxy.receive(datagram);
        datagram.flip();
        if (from.equals(listener)) {
          if (firstId == null) { // the source id of its first long header (RFC 9000, 17.2)
            firstId = datagram.slice(7 + datagram.get(5), 20);
          }
          proxy.send(datagram, dialer);
          continue;
        }
        dialer = from;
        boolean newId = datagram.get(0) >= 0 && !datagram.slice(1, 20).equals(firstId);
        if (released || !newId) {
          proxy.send(datagram, listener);
          continue;
        }
        held.add(datagram);
        released = held.size() == 5;
        for (int i = 0; released && i < held.size(); i++) {
          proxy.send(held.get(i), listener);
        }
      }
    } catch (IOException e) {
      if (proxy.isOpen()) {
        throw new UncheckedIOException(e);
      }
    }
  }

  private static InetSocketAddress loopback(int port) {
    return new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
  }
}
