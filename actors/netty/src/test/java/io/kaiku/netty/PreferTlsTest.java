package io.kaiku.netty;

import static io.kaiku.netty.testing.RawYamuxPeer.line;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.PendingDial;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.netty.testing.TransportHost;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Which security protocol a dialer with default settings proposes, and when it dials again. */
class PreferTlsTest {
  private static final String HELLO = "/multistream/1.0.0";
  private static final String TLS = "/tls/1.0.0";
  private static final String NOISE = "/noise";

  private final NettyTransports netty =
      NettyTransports.start(NettyConfig.defaults(), DnsConfig.defaults(), TransportObserver.NONE);
  private final TransportHost dialer =
      new TransportHost(1, identity -> netty.tcp(identity, "", List::of));
  private final ServerSocket server = new ServerSocket(0, 5, InetAddress.getLoopbackAddress());
  private final Dial dial =
      Dial.to(Multiaddr.of(server.getInetAddress(), Protocol.TCP, server.getLocalPort()));

  PreferTlsTest() throws IOException {}

  @AfterEach
  void stop() throws IOException {
    server.close();
    dialer.close();
    Wait.value(netty.close());
  }

  /**
   * The responses are: a rejection, none before the close, and an acceptance that no handshake
   * follows.
   */
  @ParameterizedTest
  @ValueSource(strings = {"na", "", TLS})
  void aPeerWithWhichTlsFailsIsDialedAgainWithNoise(String response) throws IOException {
    dialer.transport().dial(dial);

    try (Socket first = server.accept()) {
      assertThat(proposal(first)).isEqualTo(TLS);
      Bytes answer = response.isEmpty() ? line(HELLO) : line(HELLO).concat(line(response));
      first.getOutputStream().write(answer.toArray());
      first.shutdownOutput();
      try (Socket second = server.accept()) {
        assertThat(proposal(second)).isEqualTo(NOISE);
      }
    }
  }

  @Test
  void aPeerWithoutNoiseFailsTheDialWithTheErrorOfTls() throws IOException {
    PendingDial pending = dialer.transport().dial(dial);

    try (Socket first = server.accept()) {
      first.getOutputStream().write(line(HELLO).concat(line(TLS)).toArray());
      first.shutdownOutput();
      try (Socket second = server.accept()) {
        second.getOutputStream().write(line(HELLO).concat(line("na")).toArray());
        assertThat(Wait.failure(pending.connection()))
            .isInstanceOf(TransportException.HandshakeFailed.class);
      }
    }
  }

  @Test
  void aPeerThatRefusesTheConnectionIsDialedOnce() throws IOException {
    PendingDial pending = dialer.transport().dial(dial);
    server.accept().close();

    // A second connection would wait in the backlog, and the dial would time out.
    assertThat(Wait.failure(pending.connection()))
        .isInstanceOf(TransportException.HandshakeFailed.class);
  }

  @Test
  void aHolePunchProposesNoiseBecauseItCannotBeRepeated() throws IOException {
    var listening = dialer.listen(Multiaddr.of("/ip4/127.0.0.1/tcp/0")).addresses().getFirst();
    dialer.transport().dial(dial.from(listening.port(Protocol.TCP).orElseThrow()));

    try (Socket punched = server.accept()) {
      assertThat(proposal(punched)).isEqualTo(NOISE);
    }
  }

  private static String proposal(Socket socket) throws IOException {
    var in = socket.getInputStream();
    in.skipNBytes(line(HELLO).size());
    return new String(in.readNBytes(in.read()), StandardCharsets.US_ASCII).strip();
  }
}
