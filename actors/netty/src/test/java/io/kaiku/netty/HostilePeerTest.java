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

import io.kaiku.harness.Wait;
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
import io.kaiku.netty.config.NettyConfig.TimeoutConfig;
import io.kaiku.netty.testing.CountingGate;
import io.kaiku.netty.testing.LeakRecorder;
import io.kaiku.netty.testing.NettyConfigs;
import io.kaiku.netty.testing.RawYamuxPeer;
import io.kaiku.netty.testing.TransportHost;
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
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * A peer that violates the protocols over a real TCP socket affects only its own connection or
 * substream.
 */
@ExtendWith(LeakRecorder.Check.class)
class HostilePeerTest {
  private static final Multiaddr ANY = Multiaddr.of("/ip4/127.0.0.1/tcp/0");
  private static final Bytes HELLO = line("/multistream/1.0.0");

  private final Queue<String> incidents = new ConcurrentLinkedQueue<>();
  private NettyTransports netty;
  private TransportHost host;

  @BeforeEach
  void start() {
    use(TimeoutConfig.defaults());
  }

  @AfterEach
  void stop() {
    host.close();
    Wait.value(netty.close());
  }

  /** A connection that stalls its handshake holds a permit only until the upgrade timeout. */
  @Test
  void halfOpenConnectionsAreLimitedAndTimeOut() {
    restart(new TimeoutConfig(5_000, 300, 10_000, 2_000, 15_000));
    CountingGate gate = new CountingGate(5);
    int port = listen(gate);
    List<RawYamuxPeer> slow = new ArrayList<>();
    for (int i = 0; i < 8; i++) {
      RawYamuxPeer peer = RawYamuxPeer.connect(port);
      slow.add(peer);
      int attempts = i + 1;
      Wait.until("the gate has decided", () -> gate.admitted() + gate.refused() == attempts);
      assertThat(gate.inUse()).isLessThanOrEqualTo(5);
    }
    slow.forEach(RawYamuxPeer::awaitClose);
    slow.forEach(RawYamuxPeer::close);
    Wait.until("all permits are released", gate::allReleased);
    assertThat(incidents).hasSize(gate.admitted()).containsOnly("upgrade.timeout");
  }

  @Test
  void tooManyProposalsResetTheSubstream() {
    try (RawYamuxPeer peer = RawYamuxPeer.upgraded(listen(new CountingGate()))) {
      Connection connection = host.nextInbound();
      Bytes proposals = HELLO;
      for (int i = 0; i < 32; i++) {
        proposals = proposals.concat(line("/unknown/" + i));
      }
      peer.send(frame(DATA, SYN, 1, proposals.size(), proposals));
      StringBuilder responses = new StringBuilder();
      while (responses.toString().split("na\n", -1).length < 33) {
        responses.append(peer.readFrame(DATA).payload().utf8());
      }
      Bytes oneMore = line("/unknown/32");
      peer.send(frame(DATA, 0, 1, oneMore.size(), oneMore));
      RawYamuxPeer.Frame frame = peer.readFrame(WINDOW_UPDATE);
      assertThat(frame.flags() & RST).isEqualTo(RST);
      assertThat(frame.length()).isEqualTo((int) ErrorCode.PROTOCOL_NEGOTIATION_FAILED.value());
      assertThat(incidents).containsExactly("substream.too_many_proposals");
      assertAlive(peer, connection);
    }
  }

  /** There is no fallback to plaintext. */
  @Test
  void dialFailsIfEverySecurityProtocolIsRejected() throws IOException {
    try (ServerSocket server = silent()) {
      PendingDial dial = host.transport().dial(Dial.to(addressOf(server)));
      for (int tried = 0; tried < 2; tried++) {
        try (RawYamuxPeer peer = new RawYamuxPeer(server.accept())) {
          peer.sendRaw(HELLO.concat(line("na")));
          peer.awaitClose();
        }
      }
      assertThat(Wait.failure(dial.connection()))
          .isInstanceOf(TransportException.NoCommonSecurity.class)
          .hasMessageContaining("[/noise, /tls/1.0.0]");
    }
  }

  @Test
  void incompleteHandshakeMessageTimesOut() {
    restart(new TimeoutConfig(5_000, 300, 10_000, 2_000, 15_000));
    int port = listen(new CountingGate());
    try (RawYamuxPeer peer = RawYamuxPeer.connect(port)) {
      peer.sendRaw(HELLO.concat(line("/noise"), Bytes.fromHex("002000")));
      peer.awaitClose();
    }
    assertThat(incidents).containsExactly("upgrade.timeout");
  }

  @Test
  void emptyHandshakeMessageClosesTheConnection() {
    try (RawYamuxPeer peer = RawYamuxPeer.connect(listen(new CountingGate()))) {
      peer.sendRaw(HELLO.concat(line("/noise"), Bytes.fromHex("0000")));
      peer.awaitClose();
    }
    assertThat(incidents).containsExactly("upgrade.malformed_handshake");
  }

  @Test
  void forgedRecordClosesTheConnectionSilently() {
    try (RawYamuxPeer peer = RawYamuxPeer.upgraded(listen(new CountingGate()))) {
      Connection connection = host.nextInbound();
      peer.sendRaw(Bytes.fromHex("0020").concat(Bytes.wrap(new byte[32])));
      assertThat(peer.awaitClose()).isZero();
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

  @ParameterizedTest
  @MethodSource("violations")
  void invalidFrameClosesTheConnection(Bytes frames) {
    Connection connection;
    try (RawYamuxPeer peer = RawYamuxPeer.upgraded(listen(new CountingGate()))) {
      connection = host.nextInbound();
      peer.send(frames);
      assertThat(peer.readFrame(GO_AWAY).length()).isEqualTo(1);
      peer.awaitClose();
    }
    assertThat(Wait.value(connection.closed()).code()).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
    assertThat(incidents).containsExactly("connection.muxer_violation");
  }

  @Test
  void violatorThatKeepsItsSocketOpenIsDroppedAfterTheLingerTime() {
    restart(new TimeoutConfig(5_000, 10_000, 10_000, 50, 15_000));
    try (RawYamuxPeer peer = RawYamuxPeer.upgraded(listen(new CountingGate()))) {
      Connection connection = host.nextInbound();
      peer.send(frame(0, PING, SYN, 1, 7));
      assertThat(Wait.value(connection.closed()).code()).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
    }
  }

  /** The muxer keeps a bounded backlog of unacknowledged streams, and resets the rest. */
  @Test
  void streamsBeyondTheBacklogAreReset() {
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
          assertThat(peer.readFrame(WINDOW_UPDATE).flags()).isEqualTo(RST);
          resets++;
        }
      }
      assertThat(resets).isEqualTo(10_000 - 256);
      assertThat(connection.stats().substreamsOpen()).isEqualTo(256);
      assertAlive(peer, connection);
    }
  }

  @Test
  void dataAfterFinIsDropped() {
    try (RawYamuxPeer peer = RawYamuxPeer.upgraded(listen(new CountingGate()))) {
      Connection connection = host.nextInbound();
      Bytes hello = HELLO.concat(line(TransportHost.ECHO));
      peer.send(
          frame(DATA, SYN, 1, hello.size(), hello), frame(DATA, FIN, 1, 3, Bytes.utf8("bye")));
      RawYamuxPeer.Frame received = peer.readFrame(DATA);
      while ((received.flags() & FIN) == 0) {
        received = peer.readFrame(DATA);
      }
      Wait.until("the substream is released", () -> connection.stats().substreamsOpen() == 0);
      peer.send(frame(DATA, 0, 1, 4, Bytes.utf8("late")));
      assertAlive(peer, connection);
    }
  }

  @Test
  void substreamWithoutAProposalTimesOut() {
    restart(new TimeoutConfig(5_000, 10_000, 200, 2_000, 15_000));
    try (RawYamuxPeer peer = RawYamuxPeer.upgraded(listen(new CountingGate()))) {
      Connection connection = host.nextInbound();
      peer.send(frame(DATA, SYN, 1, HELLO.size(), HELLO));
      assertThat(peer.readFrame(WINDOW_UPDATE).flags()).isEqualTo(RST);
      assertThat(incidents).containsExactly("substream.negotiation_timeout");
      assertAlive(peer, connection);
    }
  }

  @Test
  void unansweredKeepAliveClosesTheConnection() {
    restart(new TimeoutConfig(5_000, 10_000, 10_000, 2_000, 100));
    try (RawYamuxPeer peer = RawYamuxPeer.upgraded(listen(new CountingGate()))) {
      Connection connection = host.nextInbound();
      assertThat(Wait.value(connection.closed()).detail()).contains("ping");
      assertThat(peer.readFrame(PING).flags()).isEqualTo(SYN);
      assertThat(incidents).containsExactly("connection.dead");
    }
  }

  /** A peer that sends data is alive even if it misses a ping. The next ping is independent. */
  @Test
  void lostPongFailsOnlyItsOwnPing() {
    restart(new TimeoutConfig(5_000, 10_000, 10_000, 2_000, 200));
    try (RawYamuxPeer peer = RawYamuxPeer.upgraded(listen(new CountingGate()))) {
      Connection connection = host.nextInbound();
      CompletableFuture<Duration> lost = connection.ping().toCompletableFuture();
      while (!lost.isDone()) {
        peer.send(frame(0, PING, SYN, 0, 42));
        peer.readFrame(PING);
      }
      assertThat(Wait.failure(lost)).isInstanceOf(TransportException.PingTimeout.class);

      CompletionStage<Duration> next = connection.ping();
      RawYamuxPeer.Frame ping = peer.readFrame(PING);
      while (ping.flags() != SYN) {
        ping = peer.readFrame(PING);
      }
      peer.send(frame(0, PING, ACK, 0, ping.length()));
      assertThat(Wait.value(next)).isPositive();
      assertThat(incidents).isEmpty();
    }
  }

  /** A peer that sends GoAway may have opened substreams before it. */
  @Test
  void substreamOpenedBeforeGoAwayIsServed() {
    int port = portOf(host.listen(ANY, new CountingGate(), connection -> {}));
    try (RawYamuxPeer peer = RawYamuxPeer.upgraded(port)) {
      Connection connection = host.nextInbound();
      Bytes hello = HELLO.concat(line(TransportHost.ECHO));
      peer.send(frame(DATA, SYN, 1, hello.size(), hello), frame(0, GO_AWAY, 0, 0, 0));
      Wait.until("the substream has arrived", () -> connection.stats().substreamsInbound() == 1);
      connection.accept(host.handler());
      assertThat(peer.readFrame(DATA).payload()).isEqualTo(hello);
    }
  }

  /** Closing a socket with unread input could discard the GoAway frame. */
  @Test
  void peerThatIsStillSendingReceivesTheGoAway() {
    Connection connection;
    try (RawYamuxPeer peer = RawYamuxPeer.upgraded(listen(new CountingGate()))) {
      connection = host.nextInbound();
      connection.close(ErrorCode.SUPPLANTED, "another one is better");
      assertThat(peer.readFrame(GO_AWAY).length()).isEqualTo((int) ErrorCode.SUPPLANTED.value());
      for (int i = 0; i < 20; i++) {
        peer.sendRecords(frame(0, PING, SYN, 0, i), 30);
      }
      assertThat(peer.awaitClose()).isZero();
    }
    assertThat(Wait.value(connection.closed()).code()).isEqualTo(ErrorCode.SUPPLANTED);
    assertThat(incidents).isEmpty();
  }

  @Test
  void cancelledDialClosesItsSocketWithoutAnIncident() throws IOException {
    try (ServerSocket server = silent()) {
      PendingDial dial = host.transport().dial(Dial.to(addressOf(server)));
      Socket accepted = server.accept();
      try (RawYamuxPeer peer = new RawYamuxPeer(accepted)) {
        assertThat(accepted.getInputStream().read()).as("the handshake has started").isPositive();
        dial.cancel();
        assertThat(Wait.failure(dial.connection()))
            .isInstanceOf(TransportException.Cancelled.class);
        peer.awaitClose();
      }
    }
    restart(TimeoutConfig.defaults());
    assertThat(incidents).isEmpty();
  }

  @Test
  void closingAListenerReportsNoIncident() {
    CountingGate gate = new CountingGate();
    Listener listener = host.listen(ANY, gate, connection -> {});
    try (RawYamuxPeer peer = RawYamuxPeer.connect(portOf(listener))) {
      Wait.until("the connection is admitted", () -> gate.admitted() == 1);
      Wait.value(listener.close());
      peer.awaitClose();
      Wait.until("its permit is released", gate::allReleased);
    }
    restart(TimeoutConfig.defaults());
    assertThat(incidents).isEmpty();
  }

  @Test
  void dialToASilentListenerTimesOut() throws IOException {
    restart(new TimeoutConfig(5_000, 200, 10_000, 2_000, 15_000));
    try (ServerSocket server = silent()) {
      PendingDial dial = host.transport().dial(Dial.to(addressOf(server)));
      assertThat(Wait.failure(dial.connection()))
          .isInstanceOf(TransportException.DialTimeout.class)
          .hasMessageContaining("200 ms");
    }
  }

  private void assertAlive(RawYamuxPeer peer, Connection connection) {
    peer.send(frame(0, PING, SYN, 0, 42));
    assertThat(peer.readFrame(PING).length()).isEqualTo(42);
    assertThat(connection.closed().toCompletableFuture()).isNotDone();
  }

  private int listen(CountingGate gate) {
    return portOf(host.listen(ANY, gate, connection -> connection.accept(host.handler())));
  }

  private static int portOf(Listener listener) {
    return listener.addresses().getFirst().port(Protocol.TCP).orElseThrow();
  }

  private void restart(TimeoutConfig timeouts) {
    stop();
    use(timeouts);
  }

  private void use(TimeoutConfig timeouts) {
    netty =
        NettyTransports.start(
            NettyConfigs.with(timeouts),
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
