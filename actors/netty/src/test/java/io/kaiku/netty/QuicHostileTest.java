package io.kaiku.netty;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.netty.testing.ChunkPublisher;
import io.kaiku.netty.testing.CountingGate;
import io.kaiku.netty.testing.HashingSubscriber;
import io.kaiku.netty.testing.LeakRecorder;
import io.kaiku.netty.testing.NettyConfigs;
import io.kaiku.netty.testing.QuicFrameForger;
import io.kaiku.netty.testing.TransportHost;
import io.kaiku.netty.testing.UdpProxy;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.SocketTimeoutException;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletionStage;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** QUIC under packet loss, address changes, spoofed packets and floods. */
@ExtendWith(LeakRecorder.Check.class)
class QuicHostileTest {
  private static final Multiaddr ANY_ADDRESS = Multiaddr.of("/ip4/127.0.0.1/udp/0/quic-v1");

  /** Three NEW_CONNECTION_ID frames, numbered 1 to 3, each with an 8-byte ID and a reset token. */
  private static final String MANY_IDS =
      "18010008010101010101010101010101010101010101010101010101"
          + "18020008020202020202020202020202020202020202020202020202"
          + "18030008030303030303030303030303030303030303030303030303";

  private final NettyTransports netty =
      NettyTransports.start(NettyConfig.defaults(), DnsConfig.defaults(), TransportObserver.NONE);
  private final TransportHost listener = host(1);
  private final TransportHost dialer = host(2);

  @AfterEach
  void stop() {
    dialer.close();
    listener.close();
    Wait.value(netty.close());
  }

  /** Netty's codec replies to the sender of the last packet, even if that packet is forged. */
  @Test
  void spoofedPacketDoesNotRedirectTheConnection() throws IOException {
    try (UdpProxy proxy = new UdpProxy(listener.listen(ANY_ADDRESS));
        DatagramSocket forger = UdpProxy.openSocket()) {
      Connection local = dial(proxy);
      assertEchoes(local);
      Connection remote = listener.nextInbound();
      byte[] forged = new byte[60];
      new Random(1).nextBytes(forged);
      proxy.lastDialerPacket().slice(0, 21).copyTo(forged, 0); // copies the connection ID
      forger.send(new DatagramPacket(forged, forged.length, proxy.listener()));
      for (int i = 0; i < 20; i++) {
        forger.send(new DatagramPacket(forged, forged.length, proxy.listener()));
        assertEchoes(remote);
      }
      assertNothingReceived(forger);
    }
  }

  /** The codec loses data in flight when a peer migrates, so the peer has to reconnect. */
  @Test
  void addressChangeClosesTheConnection() {
    try (UdpProxy proxy = new UdpProxy(listener.listen(ANY_ADDRESS))) {
      Connection local = dial(proxy);
      assertEchoes(local);
      proxy.rebind();
      local.ping();
      assertThat(Wait.value(local.closed()).by()).isEqualTo(End.By.PEER);
      assertEchoes(dial(proxy));
    }
  }

  @Test
  void deadPeerIsDetected() {
    try (UdpProxy proxy = new UdpProxy(listener.listen(ANY_ADDRESS))) {
      Connection local = dial(proxy);
      assertEchoes(local);
      proxy.cut();
      assertThat(Wait.value(local.closed()).by()).isEqualTo(End.By.NETWORK);
      assertThat(Wait.value(listener.nextInbound().closed()).by()).isEqualTo(End.By.NETWORK);
    }
  }

  /** The codec retransmits nothing after a close, so closing must wait for acknowledgements. */
  @Test
  void closingFlushesOverALossyPath() {
    var patient =
        NettyConfigs.with(new NettyConfig.TimeoutConfig(5_000, 10_000, 10_000, 60_000, 15_000));
    NettyTransports lingering =
        NettyTransports.start(patient, DnsConfig.defaults(), TransportObserver.NONE);
    try (UdpProxy proxy = new UdpProxy(listener.listen(ANY_ADDRESS));
        TransportHost closingHost =
            new TransportHost(3, identity -> lingering.quic(identity, ""))) {
      Dial remote = Dial.to(proxy.address()).expecting(listener.peerId());
      Connection local = Wait.value(closingHost.transport().dial(remote).connection());
      proxy.dropOneIn(4);
      Substream last = Wait.value(local.open(List.of(TransportHost.KEEP)));
      ChunkPublisher publisher = ChunkPublisher.random(9, 200_000, 10_000);
      publisher.subscribe(last.outbound());
      Wait.until("all data is queued", publisher::isDone);
      local.close(ErrorCode.SHUTDOWN, "done");
      HashingSubscriber reader = HashingSubscriber.all(listener.nextKept().inbound());
      assertThat(Wait.value(reader.hash())).isEqualTo(ChunkPublisher.hashOf(9, 200_000, 10_000));
    }
    Wait.value(lingering.close());
  }

  @Test
  void lostConnectionCloseIsResent() {
    try (UdpProxy proxy = new UdpProxy(listener.listen(ANY_ADDRESS))) {
      Connection local = dial(proxy);
      assertEchoes(local);
      Connection remote = listener.nextInbound();
      proxy.muteListener(true);
      remote.close(ErrorCode.RATE_LIMITED, "");
      Wait.value(remote.closed());
      proxy.muteListener(false);
      local.ping();
      assertThat(Wait.value(local.closed()).code()).isEqualTo(ErrorCode.RATE_LIMITED);
    }
  }

  /** An error code of more than 31 bits makes Netty's codec abort the process. */
  @Test
  void largeCodesDoNotReachTheCodec() {
    ErrorCode large = new ErrorCode(0xffff_ffffL);
    Listener at = listener.listen(ANY_ADDRESS);
    Connection local = dialer.dial(at, listener.peerId());
    Substream substream = Wait.value(local.open(List.of(TransportHost.KEEP)));
    HashingSubscriber reader = HashingSubscriber.all(listener.nextKept().inbound());
    substream.reset(large);
    assertThat(((SubstreamResetException) Wait.failure(reader.hash())).code())
        .isEqualTo(ErrorCode.CODE_OUT_OF_RANGE);
    local.close(large, "");
    assertThat(Wait.value(listener.nextInbound().closed()).code())
        .isEqualTo(ErrorCode.CODE_OUT_OF_RANGE);
  }

  /** Otherwise the codec would keep each of them, and the remote peer would run out of streams. */
  @Test
  void resetSubstreamsDoNotLeak() {
    Listener at = listener.listen(ANY_ADDRESS);
    Connection local = dialer.dial(at, listener.peerId());
    Connection remote = listener.nextInbound();
    for (int i = 0; i < 100; i++) {
      List<CompletionStage<Substream>> opened = new ArrayList<>();
      for (int j = 0; j < 100; j++) {
        opened.add(local.open(List.of(TransportHost.KEEP)));
      }
      opened.forEach(one -> Wait.value(one).reset(ErrorCode.NO_ERROR));
      for (int j = 0; j < 100; j++) {
        listener.nextKept().reset(ErrorCode.RATE_LIMITED);
      }
    }
    Wait.until("all have ended", () -> open(local) == 0 && open(remote) == 0);
    assertEchoes(local);
    assertEchoes(remote);
  }

  /** The codec scans all streams for each packet, so the endpoint batches packets. */
  @Test
  void idleSubstreamsSurviveBesideABusyOne() {
    Listener at = listener.listen(ANY_ADDRESS);
    Connection local = dialer.dial(at, listener.peerId());
    List<Substream> idle = new ArrayList<>();
    for (int i = 0; i < 500; i++) {
      idle.add(Wait.value(local.open(List.of(TransportHost.ECHO))));
    }
    Substream busy = Wait.value(local.open(List.of(TransportHost.ECHO)));
    HashingSubscriber reader = HashingSubscriber.all(busy.inbound());
    ChunkPublisher.random(8, 20_000_000, 50_000).subscribe(busy.outbound());
    assertThat(Wait.value(reader.hash())).isEqualTo(ChunkPublisher.hashOf(8, 20_000_000, 50_000));
    for (Substream substream : idle) {
      HashingSubscriber response = HashingSubscriber.all(substream.inbound());
      ChunkPublisher.random(9, 10, 10).subscribe(substream.outbound());
      assertThat(Wait.value(response.hash())).isEqualTo(ChunkPublisher.hashOf(9, 10, 10));
    }
  }

  /** Beyond 64 concurrent handshakes, clients must validate their address with a Retry. */
  @Test
  void concurrentDialsSucceedThroughRetry() {
    CountingGate gate = new CountingGate();
    Listener at =
        listener.listen(ANY_ADDRESS, gate, connection -> connection.accept(listener.handler()));
    List<CompletionStage<Connection>> dials = new ArrayList<>();
    for (int i = 0; i < 100; i++) {
      Dial dial = Dial.to(at.addresses().getFirst()).expecting(listener.peerId());
      dials.add(dialer.transport().dial(dial).connection());
    }
    dials.forEach(one -> assertThat(Wait.value(one).isClosed()).isFalse());
    assertThat(gate.admitted())
        .isBetween(100, 200); // a retransmitted Initial may be admitted twice
  }

  /**
   * A small spoofed packet must not trigger a large response. The token may come from another
   * server, so the response is one small Retry (RFC 9000, 8.1.3).
   */
  @Test
  void unknownTokenGetsARetryAndCreatesNoState() throws IOException {
    CountingGate gate = new CountingGate();
    Listener at =
        listener.listen(ANY_ADDRESS, gate, connection -> connection.accept(listener.handler()));
    try (UdpProxy proxy = new UdpProxy(at);
        DatagramSocket forger = UdpProxy.openSocket()) {
      byte[] id = new byte[8];
      Bytes header =
          Bytes.join(
              Bytes.wrap(new byte[] {(byte) 0xc3, 0, 0, 0, 1, 8}),
              Bytes.wrap(id),
              Bytes.wrap(new byte[] {0, 1, 42}));
      byte[] initial = new byte[1_200];
      header.copyTo(initial, 0);
      forger.send(new DatagramPacket(initial, initial.length, proxy.listener()));
      DatagramPacket retry = new DatagramPacket(new byte[1_200], 1_200);
      forger.setSoTimeout(30_000);
      forger.receive(retry);
      assertThat(retry.getData()[0] & 0xf0).isEqualTo(0xf0);
      assertThat(retry.getLength()).isLessThan(100);
      assertEchoes(dial(proxy));
      assertNothingReceived(forger);
      assertThat(gate.admitted()).isEqualTo(1);
    }
  }

  /** Without address validation, each of these packets would cost a handshake. */
  @Test
  void initialFloodDoesNotBlockRealClients() throws IOException {
    CountingGate gate = new CountingGate();
    Listener at =
        listener.listen(ANY_ADDRESS, gate, connection -> connection.accept(listener.handler()));
    Connection local = dialer.dial(at, listener.peerId());
    Random random = new Random(2);
    for (int i = 0; i < 20; i++) {
      try (UdpProxy proxy = new UdpProxy(at);
          DatagramSocket forger = UdpProxy.openSocket()) {
        for (int j = 0; j < 500; j++) {
          byte[] initial = randomInitial(random);
          forger.send(new DatagramPacket(initial, initial.length, proxy.listener()));
        }
        assertEchoes(local);
      }
    }
    assertEchoes(dialer.dial(at, listener.peerId()));
    assertThat(gate.admitted()).isLessThan(5_000);
  }

  /** A stateless reset requires the connection's secret token (RFC 9000, 10.3). */
  @Test
  void forgedStatelessResetIsIgnored() throws IOException {
    try (UdpProxy proxy = new UdpProxy(listener.listen(ANY_ADDRESS))) {
      Connection local = dial(proxy);
      Random random = new Random(3);
      for (int i = 0; i < 100; i++) {
        byte[] reset = new byte[21 + random.nextInt(100)];
        random.nextBytes(reset);
        reset[0] = 0x40;
        proxy.sendToDialer(reset);
      }
      assertEchoes(local);
    }
  }

  /** Packets never exceed the minimum MTU, so no ICMP feedback is needed. */
  @Test
  void shrinkingMtuDoesNotStallTheConnection() {
    try (UdpProxy proxy = new UdpProxy(listener.listen(ANY_ADDRESS))) {
      Connection local = dial(proxy);
      assertEchoes(local);
      proxy.limitPacketSize(1_280 - 48);
      assertEchoes(local);
    }
  }

  /** Accepting these frames would waste memory or corrupt state (RFC 9000, 13.1 and 19.16). */
  @ParameterizedTest
  @CsvSource({
    "ACK of an unsent packet, 02bfffffff000000, 10",
    "more connection IDs than the limit of two, " + MANY_IDS + ", 9",
    "retirement of an unissued connection ID, 197fff, 10"
  })
  void invalidFramesCloseOnlyTheirConnection(String what, String frames, int code)
      throws Exception {
    Listener at = listener.listen(ANY_ADDRESS);
    Connection local = dialer.dial(at, listener.peerId());
    try (UdpProxy proxy = new UdpProxy(at);
        QuicFrameForger forger = new QuicFrameForger(proxy)) {
      Bytes padding = Bytes.fromHex("00000000"); // PADDING elicits no acknowledgement
      for (int i = 0; i < 40; i++) { // puts the bad frame inside a batch
        forger.send(i == 20 ? Bytes.fromHex(frames) : padding);
      }
      assertThat(Wait.value(forger.closed())).as(what).isEqualTo(code);
      assertEchoes(local);
    }
  }

  /** Each PATH_CHALLENGE asks for a response; those that arrive too fast get none. */
  @Test
  void pathChallengeFloodDoesNotBlockOtherConnections() throws Exception {
    Listener at = listener.listen(ANY_ADDRESS);
    Connection local = dialer.dial(at, listener.peerId());
    try (UdpProxy proxy = new UdpProxy(at);
        QuicFrameForger forger = new QuicFrameForger(proxy)) {
      Bytes challenges = Bytes.fromHex("1a0102030405060708".repeat(120));
      for (int i = 0; i < 20; i++) {
        for (int j = 0; j < 500; j++) {
          forger.send(challenges);
        }
        assertEchoes(local);
      }
    }
  }

  /** Returns a 1,200-byte packet with an Initial header, a random ID and a random payload. */
  private static byte[] randomInitial(Random random) {
    byte[] packet = new byte[1_200];
    random.nextBytes(packet);
    Bytes.fromHex("c30000000108").copyTo(packet, 0);
    Bytes.fromHex("0000449e").copyTo(packet, 14); // no source ID, no token, length 1,182
    return packet;
  }

  private Connection dial(UdpProxy proxy) {
    Dial dial = Dial.to(proxy.address()).expecting(listener.peerId());
    Connection connection = Wait.value(dialer.transport().dial(dial).connection());
    connection.accept(dialer.handler());
    return connection;
  }

  private static int open(Connection connection) {
    return connection.stats().substreamsOpen();
  }

  private static void assertEchoes(Connection connection) {
    Substream echo = Wait.value(connection.open(List.of(TransportHost.ECHO)));
    HashingSubscriber reader = HashingSubscriber.all(echo.inbound());
    ChunkPublisher.random(7, 100_000, 10_000).subscribe(echo.outbound());
    assertThat(Wait.value(reader.hash())).isEqualTo(ChunkPublisher.hashOf(7, 100_000, 10_000));
  }

  private static void assertNothingReceived(DatagramSocket socket) throws IOException {
    socket.setSoTimeout(1);
    DatagramPacket received = new DatagramPacket(new byte[2_000], 2_000);
    try {
      socket.receive(received);
    } catch (SocketTimeoutException nothing) {
      return;
    }
    throw new AssertionError("unexpectedly received " + received.getLength() + " bytes");
  }

  private TransportHost host(int number) {
    return new TransportHost(number, identity -> netty.quic(identity, ""));
  }
}
