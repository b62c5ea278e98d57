package io.kaiku.streams;

import io.kaiku.harness.Wait;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Several peers behind one DNS name, as in a Kubernetes headless service. */
@Tag("system")
class HeadlessServiceTest {

  /** Peers that start at the same time may at first form separate pairs. */
  @Test
  void separatePairsMergeThroughTheDnsName() throws IOException {
    List<Peer> peers = new ArrayList<>();
    try (var dns = new Dns()) {
      String port = "0";
      for (int i = 1; i <= 4; i++) {
        Peer peer =
            Peer.builder()
                .config(dns.settings())
                .listen("127.0.7." + i + ":" + port)
                .startBlocking();
        port = peer.addresses().getFirst().toString().replaceFirst(".*/tcp/(\\d+)/.*", "$1");
        peers.add(peer);
      }
      for (int first : List.of(0, 2)) {
        dns.resolveTo("127.0.7." + (first + 1), "127.0.7." + (first + 2));
        Peer one = peers.get(first);
        Peer other = peers.get(first + 1);
        one.seeds("shop.test:" + port);
        other.seeds("shop.test:" + port);
        Wait.until("the pair is connected", () -> connected(one) == 1 && connected(other) == 1);
      }

      dns.resolveTo("127.0.7.1", "127.0.7.2", "127.0.7.3", "127.0.7.4");

      Wait.until(
          "all peers are connected", () -> peers.stream().allMatch(peer -> connected(peer) == 3));
    } finally {
      peers.forEach(Peer::close);
    }
  }

  private static long connected(Peer peer) {
    return Wait.value(peer.peers()).stream().filter(RemotePeer::connected).count();
  }

  /** A DNS server that resolves every name to the same IPv4 addresses. */
  private static final class Dns implements AutoCloseable {
    private static final int HEADER = 12;
    private static final int IP4 = 1;

    private final DatagramSocket socket =
        new DatagramSocket(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
    private volatile List<String> addresses = List.of();

    Dns() throws IOException {
      var unused = Thread.ofVirtual().start(this::serve);
    }

    String settings() {
      return "kaiku { netty.dns.servers = [\"127.0.0.1:"
          + socket.getLocalPort()
          + "\"], streams.seed.check-interval = 1s }";
    }

    void resolveTo(String... hosts) {
      addresses = List.of(hosts);
    }

    private void serve() {
      var query = new DatagramPacket(new byte[512], 512);
      try {
        while (true) {
          socket.receive(query);
          byte[] response = response(query.getData());
          socket.send(new DatagramPacket(response, response.length, query.getSocketAddress()));
        }
      } catch (IOException closed) {
        // The test is over.
      }
    }

    private byte[] response(byte[] query) throws IOException {
      int end = HEADER;
      while (query[end] != 0) {
        end += 1 + query[end];
      }
      end += 5;
      List<String> found = query[end - 3] == IP4 ? addresses : List.of();
      ByteBuffer response = ByteBuffer.allocate(end + 16 * found.size());
      response.put(query, 0, end);
      response.putShort(2, (short) 0x8180).putShort(6, (short) found.size()).putInt(8, 0);
      for (String address : found) {
        response.putShort((short) (0xc000 + HEADER)).putShort((short) IP4).putShort((short) 1);
        response.putInt(0).putShort((short) 4).put(InetAddress.getByName(address).getAddress());
      }
      return response.array();
    }

    @Override
    public void close() {
      socket.close();
    }
  }
}
