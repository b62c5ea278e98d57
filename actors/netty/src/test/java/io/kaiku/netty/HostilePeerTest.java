package io.kaiku.netty;

import static io.kaiku.netty.testing.RawYamuxPeer.ACK;
import static io.kaiku.netty.testing.RawYamuxPeer.DATA;
import static io.kaiku.netty.testing.RawYamuxPeer.FIN;
import static io.kaiku.netty.testing.RawYamuxPeer.GO_AWAY;
import static io.kaiku.netty.testing.RawYamuxPeer.PING;
import static io.kaiku.netty.testing.RawYamuxPeer.RST;
import static io.kaiku.netty.testing.RawYamuxPeer.SYN;
import static io.kaiku.netty.testing.RawYamuxPeer.WINDOW_UPDATE;
import static io.kaiku.netty.testing.RawYamuxPeer.frame;
import static io.kaiku.netty.testing.RawYamuxPeer.line;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.PendingDial;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.config.NettyConfig.TimeoutConfig;
import io.kaiku.netty.testing.CountingGate;
import io.kaiku.netty.testing.LeakRecorder;
import io.kaiku.netty.testing.RawYamuxPeer;
import io.kaiku.netty.testing.TransportHost;
import io.kaiku.netty.testing.Wait;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Peers that break the rules, over real sockets: what they cost, and what they do not. */
class HostilePeerTest {
  private static final Multiaddr ANY = Multiaddr.of("/ip4/127.0.0.1/tcp/0");
  private static final Bytes HELLO = line("/multistream/1.0.0");

  private final Queue<String> incidents = new ConcurrentLinkedQueue<>();
  private NettyTransports netty;
  private TransportHost host;

  @AfterAll
  static void noBufferWasLost() {
    assertThat(LeakRecorder.leaks()).isEmpty();
  }

  @BeforeEach
  void start() {
    use(TimeoutConfig.defaults());
  }

  @AfterEach
  void stop() {
    host.close();
    Wait.value(netty.close());
  }

  /** MS3: connections that drip bytes hold their places until the deadline, and no longer. */
  @Test
  void halfOpenConnectionsAreFewAndEndAtTheDeadline() {
    restart(new TimeoutConfig(5_000, 300, 10_000, 2_000, 15_000));
    CountingGate gate = new CountingGate(5);
    int port = listen(gate);
    List<RawYamuxPeer> slow = new ArrayList<>();
    for (int i = 0; i < 8; i++) {
      RawYamuxPeer peer = RawYamuxPeer.connect(port);
      slow.add(peer);
      int asked = i + 1;
      Wait.until("the gate was asked", () -> gate.admitted() + gate.refused() == asked);
      assertThat(gate.taken()).isLessThanOrEqualTo(5);
    }
    slow.forEach(RawYamuxPeer::awaitEnd);
    slow.forEach(RawYamuxPeer::close);
    Wait.until("all places are free", gate::isEven);
    assertThat(incidents).hasSize(gate.admitted()).containsOnly("upgrade.timeout");
  }

  /** MS4. */
  @Test
  void endlessProposalsEndWithAReset() {
    try (RawYamuxPeer peer = RawYamuxPeer.upgraded(listen(new CountingGate()))) {
      Connection connection = host.nextInbound();
      Bytes proposals = HELLO;
      for (int i = 0; i < 32; i++) {
        proposals = proposals.concat(line("/unknown/" + i));
      }
      peer.send(frame(DATA, SYN, 1, proposals.size(), proposals));
      StringBuilder answers = new StringBuilder();
      while (answers.toString().split("na\n", -1).length < 33) {
        answers.append(peer.hear(DATA).payload().utf8());
      }
      Bytes oneMore = line("/unknown/32");
      peer.send(frame(DATA, 0, 1, oneMore.size(), oneMore));
      RawYamuxPeer.Frame frame = peer.hear(WINDOW_UPDATE);
      assertThat(frame.flags() & RST).isEqualTo(RST);
      assertThat(frame.length()).isEqualTo((int) ErrorCode.PROTOCOL_NEGOTIATION_FAILED.value());
      assertThat(incidents).containsExactly("substream.too_many_proposals");
      assertLives(peer, connection);
    }
  }

  /** MS6: there is no plaintext to fall back to. */
  @Test
  void aPeerThatRefusesSecurityIsNotDialed() throws IOException {
    try (ServerSocket server = silent()) {
      PendingDial dial = host.transport().dial(Dial.to(addressOf(server)));
      for (int tried = 0; tried < 2; tried++) {
        try (RawYamuxPeer peer = new RawYamuxPeer(server.accept())) {
          peer.sendRaw(HELLO.concat(line("na")));
          peer.awaitEnd();
        }
      }
      assertThat(Wait.failure(dial.connection()))
          .isInstanceOf(TransportException.NoCommonSecurity.class)
          .hasMessageContaining("[/noise, /tls/1.0.0]");
    }
  }

  /** NO1. */
  @Test
  void aHandshakeMessageThatNeverComesEndsAtTheDeadline() {
    restart(new TimeoutConfig(5_000, 300, 10_000, 2_000, 15_000));
    int port = listen(new CountingGate());
    try (RawYamuxPeer peer = RawYamuxPeer.connect(port)) {
      peer.sendRaw(HELLO.concat(line("/noise"), Bytes.fromHex("002000")));
      peer.awaitEnd();
    }
    assertThat(incidents).containsExactly("upgrade.timeout");
  }

  @Test
  void anEmptyHandshakeMessageEndsAtOnce() {
    try (RawYamuxPeer peer = RawYamuxPeer.connect(listen(new CountingGate()))) {
      peer.sendRaw(HELLO.concat(line("/noise"), Bytes.fromHex("0000")));
      peer.awaitEnd();
    }
    assertThat(incidents).containsExactly("upgrade.malformed_handshake");
  }

  @Test
  void aForgedRecordEndsTheConnectionWithoutAWord() {
    try (RawYamuxPeer peer = RawYamuxPeer.upgraded(listen(new CountingGate()))) {
      Connection connection = host.nextInbound();
      peer.sendRaw(Bytes.fromHex("0020").concat(Bytes.wrap(new byte[32])));
      assertThat(peer.awaitEnd()).isZero();
      assertThat(Wait.value(connection.closed()).code()).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
      assertThat(incidents).containsExactly("connection.forged_record");
    }
  }

  static Stream<Bytes> violations() {
    return Stream.of(
        frame(1, DATA, 0, 1, 0),
        frame(0, 4, 0, 1, 0),
        frame(0, DATA, 0x10, 1, 0),
        frame(0, DATA, SYN, 2, 0),
        frame(0, DATA, 0, 0, 5),
        frame(0, WINDOW_UPDATE, SYN, 1, 0).concat(frame(0, WINDOW_UPDATE, SYN, 1, 0)),
        frame(0, DATA, SYN, 1, 262_145),
        frame(0, DATA, SYN, 1, -1),
        frame(0, WINDOW_UPDATE, SYN, 1, 0).concat(frame(0, WINDOW_UPDATE, 0, 1, -1)),
        frame(0, PING, SYN, 1, 7));
  }

  /** YA1, YA2, YA3. */
  @ParameterizedTest
  @MethodSource("violations")
  void aFrameAgainstTheRulesEndsTheConnection(Bytes frames) {
    try (RawYamuxPeer peer = RawYamuxPeer.upgraded(listen(new CountingGate()))) {
      Connection connection = host.nextInbound();
      peer.send(frames);
      assertThat(peer.hear(GO_AWAY).length()).isEqualTo(1);
      assertThat(Wait.value(connection.closed()).code()).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
      assertThat(incidents).containsExactly("connection.muxer_violation");
    }
  }

  /** YA4: of substreams that nobody has acknowledged a backlog is kept; the rest is reset. */
  @Test
  void aFloodOfOpeningsIsReset() {
    int port = portOf(host.listen(ANY, new CountingGate(), connection -> {}));
    try (RawYamuxPeer peer = RawYamuxPeer.upgraded(port)) {
      Connection connection = host.nextInbound();
      int id = 1;
      int resets = 0;
      for (int batch = 0; batch < 10; batch++) {
        Bytes[] openings = new Bytes[1_000];
        for (int i = 0; i < openings.length; i++, id += 2) {
          openings[i] = frame(0, WINDOW_UPDATE, SYN, id, 0);
        }
        peer.send(openings);
        for (int expected = batch == 0 ? 744 : 1_000; expected > 0; expected--) {
          assertThat(peer.hear(WINDOW_UPDATE).flags()).isEqualTo(RST);
          resets++;
        }
      }
      assertThat(resets).isEqualTo(10_000 - 256);
      assertThat(connection.stats().substreamsOpen()).isEqualTo(256);
      assertLives(peer, connection);
    }
  }

  /** YA8: data after FIN of both sides is dropped. */
  @Test
  void lateDataIsDropped() {
    try (RawYamuxPeer peer = RawYamuxPeer.upgraded(listen(new CountingGate()))) {
      Connection connection = host.nextInbound();
      Bytes hello = HELLO.concat(line(TransportHost.ECHO));
      peer.send(
          frame(DATA, SYN, 1, hello.size(), hello), frame(DATA, FIN, 1, 3, Bytes.utf8("bye")));
      RawYamuxPeer.Frame heard = peer.hear(DATA);
      while ((heard.flags() & FIN) == 0) {
        heard = peer.hear(DATA);
      }
      Wait.until("it is freed", () -> connection.stats().substreamsOpen() == 0);
      peer.send(frame(DATA, 0, 1, 4, Bytes.utf8("late")));
      assertLives(peer, connection);
    }
  }

  @Test
  void aSubstreamWithoutProposalEndsAtTheDeadline() {
    restart(new TimeoutConfig(5_000, 10_000, 200, 2_000, 15_000));
    try (RawYamuxPeer peer = RawYamuxPeer.upgraded(listen(new CountingGate()))) {
      Connection connection = host.nextInbound();
      peer.send(frame(DATA, SYN, 1, HELLO.size(), HELLO));
      assertThat(peer.hear(WINDOW_UPDATE).flags()).isEqualTo(RST);
      assertThat(incidents).containsExactly("substream.negotiation_timeout");
      assertLives(peer, connection);
    }
  }

  @Test
  void aPeerThatDoesNotAnswerPingsIsDead() {
    restart(new TimeoutConfig(5_000, 10_000, 10_000, 2_000, 100));
    try (RawYamuxPeer peer = RawYamuxPeer.upgraded(listen(new CountingGate()))) {
      Connection connection = host.nextInbound();
      assertThat(Wait.value(connection.closed()).detail()).contains("ping");
      assertThat(peer.hear(PING).flags()).isEqualTo(SYN);
      assertThat(incidents).containsExactly("connection.dead");
    }
  }

  /** Whoever speaks is alive, though a ping was lost on it; the next ping is another one. */
  @Test
  void aLostPongFailsItsPingAndNoOther() {
    restart(new TimeoutConfig(5_000, 10_000, 10_000, 2_000, 200));
    try (RawYamuxPeer peer = RawYamuxPeer.upgraded(listen(new CountingGate()))) {
      Connection connection = host.nextInbound();
      CompletableFuture<Duration> lost = connection.ping().toCompletableFuture();
      while (!lost.isDone()) {
        peer.send(frame(0, PING, SYN, 0, 42));
        peer.hear(PING);
      }
      assertThat(Wait.failure(lost)).isInstanceOf(TransportException.PingTimeout.class);

      CompletionStage<Duration> next = connection.ping();
      RawYamuxPeer.Frame ping = peer.hear(PING);
      while (ping.flags() != SYN) {
        ping = peer.hear(PING);
      }
      peer.send(frame(0, PING, ACK, 0, ping.length()));
      assertThat(Wait.value(next)).isPositive();
      assertThat(incidents).isEmpty();
    }
  }

  /** A peer that takes no more substreams may have opened some before. */
  @Test
  void aSubstreamOfAPeerThatGoesAwayIsStillAnswered() {
    int port = portOf(host.listen(ANY, new CountingGate(), connection -> {}));
    try (RawYamuxPeer peer = RawYamuxPeer.upgraded(port)) {
      Connection connection = host.nextInbound();
      Bytes hello = HELLO.concat(line(TransportHost.ECHO));
      peer.send(frame(DATA, SYN, 1, hello.size(), hello), frame(0, GO_AWAY, 0, 0, 0));
      Wait.until("it came", () -> connection.stats().substreamsInbound() == 1);
      connection.accept(host.answering());
      assertThat(peer.hear(DATA).payload()).isEqualTo(hello);
    }
  }

  /** The go-away crosses what the other side is still sending, and must not be lost for it. */
  @Test
  void aPeerThatIsStillSendingHearsWhyItIsClosed() {
    Connection connection;
    try (RawYamuxPeer peer = RawYamuxPeer.upgraded(listen(new CountingGate()))) {
      connection = host.nextInbound();
      connection.close(ErrorCode.SUPPLANTED, "another one is better");
      assertThat(peer.hear(GO_AWAY).length()).isEqualTo((int) ErrorCode.SUPPLANTED.value());
      for (int i = 0; i < 20; i++) {
        peer.sendRecords(frame(0, PING, SYN, 0, i), 30);
      }
      assertThat(peer.awaitEnd()).isZero();
    }
    assertThat(Wait.value(connection.closed()).code()).isEqualTo(ErrorCode.SUPPLANTED);
    assertThat(incidents).isEmpty();
  }

  @Test
  void aCancelledHandshakeClosesItsSocketAndBlamesNobody() throws IOException {
    try (ServerSocket server = silent()) {
      PendingDial dial = host.transport().dial(Dial.to(addressOf(server)));
      Socket accepted = server.accept();
      try (RawYamuxPeer peer = new RawYamuxPeer(accepted)) {
        assertThat(accepted.getInputStream().read()).as("it has begun").isPositive();
        dial.cancel();
        assertThat(Wait.failure(dial.connection()))
            .isInstanceOf(TransportException.Cancelled.class);
        peer.awaitEnd();
      }
    }
    restart(TimeoutConfig.defaults());
    assertThat(incidents).isEmpty();
  }

  @Test
  void aListenerThatClosesBlamesNobody() {
    CountingGate gate = new CountingGate();
    Listener listener = host.listen(ANY, gate, connection -> {});
    try (RawYamuxPeer peer = RawYamuxPeer.connect(portOf(listener))) {
      Wait.until("it is accepted", () -> gate.admitted() == 1);
      Wait.value(listener.close());
      peer.awaitEnd();
      Wait.until("its permit is back", gate::isEven);
    }
    restart(TimeoutConfig.defaults());
    assertThat(incidents).isEmpty();
  }

  @Test
  void aSilentListenerIsGivenUp() throws IOException {
    restart(new TimeoutConfig(5_000, 200, 10_000, 2_000, 15_000));
    try (ServerSocket server = silent()) {
      PendingDial dial = host.transport().dial(Dial.to(addressOf(server)));
      assertThat(Wait.failure(dial.connection()))
          .isInstanceOf(TransportException.DialTimeout.class)
          .hasMessageContaining("200 ms");
    }
  }

  private void assertLives(RawYamuxPeer peer, Connection connection) {
    peer.send(frame(0, PING, SYN, 0, 42));
    assertThat(peer.hear(PING).length()).isEqualTo(42);
    assertThat(connection.closed().toCompletableFuture()).isNotDone();
  }

  private int listen(CountingGate gate) {
    return portOf(host.listen(ANY, gate, connection -> connection.accept(host.answering())));
  }

  private static int portOf(Listener listener) {
    return listener.addresses().getFirst().port(Protocol.TCP).orElseThrow();
  }

  private void restart(TimeoutConfig deadlines) {
    stop();
    use(deadlines);
  }

  private void use(TimeoutConfig deadlines) {
    NettyConfig usual = NettyConfig.defaults();
    netty =
        NettyTransports.start(
            new NettyConfig(
                usual.security(),
                usual.threads(),
                usual.sockets(),
                deadlines,
                usual.substreams(),
                usual.yamux(),
                usual.webSocket()),
            DnsConfig.defaults(),
            (name, remote, detail) -> incidents.add(name));
    host = new TransportHost(1, identity -> netty.tcp(identity, "", List::of));
  }

  private static ServerSocket silent() throws IOException {
    return new ServerSocket(0, 5, InetAddress.getLoopbackAddress());
  }

  private static Multiaddr addressOf(ServerSocket server) {
    return Multiaddr.of(server.getInetAddress(), Protocol.TCP, server.getLocalPort());
  }
}
