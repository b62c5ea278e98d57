package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Protocol;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Handshakes that stall do not make another peer at the same address wait for their timeout. */
class SlowHandshakeTest {
  private static final int STALLED = 100;
  private static final byte[] OPENING =
      "\u0013/multistream/1.0.0\n\u0007/noise\n\0".getBytes(StandardCharsets.US_ASCII);

  @ParameterizedTest(name = "{0} slots for handshakes")
  @ValueSource(ints = {10, 1_024})
  void dialSucceedsWhileStalledHandshakesAreOpen(int slots) throws IOException {
    String settings =
        "kaiku.netty.timeouts.upgrade = 1h, kaiku.swarm.limits.prefix.exempt = [],"
            + " kaiku.swarm.limits.transient.connections.inbound = "
            + slots;
    List<Socket> stalled = new ArrayList<>();
    try (Peer listener =
            Peer.builder().config(settings).listen("/ip4/127.0.0.1/tcp/0").startBlocking();
        Peer dialer = Peer.builder().listen().startBlocking()) {
      int port = listener.addresses().getFirst().port(Protocol.TCP).orElseThrow();
      for (int i = 0; i < STALLED; i++) {
        Socket socket = new Socket(InetAddress.getLoopbackAddress(), port);
        stalled.add(socket);
        socket.getOutputStream().write(OPENING, 0, 1 + i % OPENING.length);
      }

      assertThat(Wait.value(dialer.connect("127.0.0.1:" + port))).isEqualTo(listener.id());
    } finally {
      for (Socket socket : stalled) {
        socket.close();
      }
    }
  }
}
