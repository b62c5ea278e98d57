package io.kaiku.netty;

import static org.assertj.core.api.Assertions.assertThat;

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
import io.kaiku.netty.testing.QuicFrameForger;
import io.kaiku.netty.testing.TransportHost;
import io.kaiku.netty.testing.UdpProxy;
import io.kaiku.netty.testing.Wait;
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
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What QUIC has to bear from the network and from peers that mean no good. */
class QuicHostileTest {
  private static final Multiaddr ANYWHERE = Multiaddr.of("/ip4/127.0.0.1/udp/0/quic-v1");

  /** NEW_CONNECTION_ID, numbers 1 to 3, each with an id of 8 bytes and a token. */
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
    assertThat(LeakRecorder.leaks()).isEmpty();
  }

  /** Netty answers to whoever has sent the last packet, be it forged. */
  @Test
  void aForgedPacketRedirectsNothing() throws IOException {
    try (UdpProxy link = new UdpProxy(listener.listen(ANYWHERE));
        DatagramSocket forger = UdpProxy.open()) {
      Connection here = dial(link);
      assertEchoes(here);
      Connection there = listener.nextInbound();
      byte[] forged = new byte[60];
      new Random(1).nextBytes(forged);
      link.last().slice(0, 21).copyTo(forged, 0); // with the id of the connection
      forger.send(new DatagramPacket(forged, forged.length, link.listener()));
      for (int i = 0; i < 20; i++) {
        forger.send(new DatagramPacket(forged, forged.length, link.listener()));
        assertEchoes(there);
      }
      assertHeardNothing(forger);
    }
  }

  /** What was under way is lost in Netty when a peer moves, so it has to come again. */
  @Test
  void aPeerWhosePortChangesIsToldToComeAgain() {
    try (UdpProxy link = new UdpProxy(listener.listen(ANYWHERE))) {
      Connection here = dial(link);
      assertEchoes(here);
      link.rebind();
      here.ping();
      assertThat(Wait.value(here.closed()).by()).isEqualTo(End.By.PEER);
      assertEchoes(dial(link));
    }
  }

  @Test
  void aPeerThatVanishesIsNoticed() {
    try (UdpProxy link = new UdpProxy(listener.listen(ANYWHERE))) {
      Connection here = dial(link);
      assertEchoes(here);
      link.cut();
      assertThat(Wait.value(here.closed()).by()).isEqualTo(End.By.NETWORK);
      assertThat(Wait.value(listener.nextInbound().closed()).by()).isEqualTo(End.By.NETWORK);
    }
  }

  /** The codec sends nothing again once a connection is closed, so closing waits. */
  @Test
  void closingFlushesOverALossyPath() {
    NettyConfig normal = NettyConfig.defaults();
    var patient =
        new NettyConfig(
            normal.security(),
            normal.threads(),
            normal.sockets(),
            new NettyConfig.TimeoutConfig(5_000, 10_000, 10_000, 60_000, 15_000),
            normal.substreams(),
            normal.yamux(),
            normal.webSocket());
    NettyTransports own =
        NettyTransports.start(patient, DnsConfig.defaults(), TransportObserver.NONE);
    try (UdpProxy link = new UdpProxy(listener.listen(ANYWHERE));
        TransportHost leaving = new TransportHost(3, identity -> own.quic(identity, ""))) {
      Dial there = Dial.to(link.address()).expecting(listener.peerId());
      Connection here = Wait.value(leaving.transport().dial(there).connection());
      link.loseOneOf(4);
      Substream last = Wait.value(here.open(List.of(TransportHost.KEEP)));
      ChunkPublisher feed = ChunkPublisher.random(9, 200_000, 10_000);
      feed.subscribe(last.outbound());
      Wait.until("all is handed over", feed::isOver);
      here.close(ErrorCode.SHUTDOWN, "done");
      HashingSubscriber reading = HashingSubscriber.all(listener.nextKept().inbound());
      assertThat(Wait.value(reading.end())).isEqualTo(ChunkPublisher.hashOf(9, 200_000, 10_000));
    }
    Wait.value(own.close());
  }

  @Test
  void whoMissesTheLastPacketGetsItAgain() {
    try (UdpProxy link = new UdpProxy(listener.listen(ANYWHERE))) {
      Connection here = dial(link);
      assertEchoes(here);
      Connection there = listener.nextInbound();
      link.mute(true);
      there.close(ErrorCode.RATE_LIMITED, "");
      Wait.value(there.closed());
      link.mute(false);
      here.ping();
      assertThat(Wait.value(here.closed()).code()).isEqualTo(ErrorCode.RATE_LIMITED);
    }
  }

  /** A code beyond 31 bits makes Netty's codec end the process. */
  @Test
  void largeCodesDoNotReachTheCodec() {
    ErrorCode large = new ErrorCode(0xffff_ffffL);
    Listener at = listener.listen(ANYWHERE);
    Connection here = dialer.dial(at, listener.peerId());
    Substream substream = Wait.value(here.open(List.of(TransportHost.KEEP)));
    HashingSubscriber reading = HashingSubscriber.all(listener.nextKept().inbound());
    substream.reset(large);
    assertThat(((SubstreamResetException) Wait.failure(reading.end())).code())
        .isEqualTo(ErrorCode.CODE_OUT_OF_RANGE);
    here.close(large, "");
    assertThat(Wait.value(listener.nextInbound().closed()).code())
        .isEqualTo(ErrorCode.CODE_OUT_OF_RANGE);
  }

  /** The codec would remember each of them, and the peer would run out of streams. */
  @Test
  void tenThousandResetSubstreamsLeaveNothing() {
    Listener at = listener.listen(ANYWHERE);
    Connection here = dialer.dial(at, listener.peerId());
    Connection there = listener.nextInbound();
    for (int i = 0; i < 100; i++) {
      List<CompletionStage<Substream>> opened = new ArrayList<>();
      for (int j = 0; j < 100; j++) {
        opened.add(here.open(List.of(TransportHost.KEEP)));
      }
      opened.forEach(one -> Wait.value(one).reset(ErrorCode.NO_ERROR));
      for (int j = 0; j < 100; j++) {
        listener.nextKept().reset(ErrorCode.RATE_LIMITED);
      }
    }
    Wait.until("all have ended", () -> open(here) == 0 && open(there) == 0);
    assertEchoes(here);
    assertEchoes(there);
  }

  /** The codec looks at all of them when a packet comes, so packets are read together. */
  @Test
  void hundredsOfIdleSubstreamsStayBesideABusyOne() {
    Listener at = listener.listen(ANYWHERE);
    Connection here = dialer.dial(at, listener.peerId());
    List<Substream> idle = new ArrayList<>();
    for (int i = 0; i < 500; i++) {
      idle.add(Wait.value(here.open(List.of(TransportHost.ECHO))));
    }
    Substream busy = Wait.value(here.open(List.of(TransportHost.ECHO)));
    HashingSubscriber reading = HashingSubscriber.all(busy.inbound());
    ChunkPublisher.random(8, 20_000_000, 50_000).subscribe(busy.outbound());
    assertThat(Wait.value(reading.end())).isEqualTo(ChunkPublisher.hashOf(8, 20_000_000, 50_000));
    for (Substream substream : idle) {
      HashingSubscriber answer = HashingSubscriber.all(substream.inbound());
      ChunkPublisher.random(9, 10, 10).subscribe(substream.outbound());
      assertThat(Wait.value(answer.end())).isEqualTo(ChunkPublisher.hashOf(9, 10, 10));
    }
  }

  /** Beyond some dozens of handshakes dialers have to show that their addresses are theirs. */
  @Test
  void manyAtOnceProveTheirAddresses() {
    CountingGate gate = new CountingGate();
    Listener at =
        listener.listen(ANYWHERE, gate, connection -> connection.accept(listener.answering()));
    List<CompletionStage<Connection>> dials = new ArrayList<>();
    for (int i = 0; i < 100; i++) {
      Dial dial = Dial.to(at.addresses().getFirst()).expecting(listener.peerId());
      dials.add(dialer.transport().dial(dial).connection());
    }
    dials.forEach(one -> assertThat(Wait.value(one).isClosed()).isFalse());
    assertThat(gate.admitted()).isBetween(100, 200); // a repeated packet may count for two
  }

  /**
   * Who sends little from an address that is not its own must not have us send much there. A token
   * may be that of another server, so it gets one small Retry (RFC 9000, 8.1.3).
   */
  @Test
  void aForeignTokenGetsARetryAndNoState() throws IOException {
    CountingGate gate = new CountingGate();
    Listener at =
        listener.listen(ANYWHERE, gate, connection -> connection.accept(listener.answering()));
    try (UdpProxy link = new UdpProxy(at);
        DatagramSocket forger = UdpProxy.open()) {
      byte[] id = new byte[8];
      Bytes header =
          Bytes.join(
              Bytes.wrap(new byte[] {(byte) 0xc3, 0, 0, 0, 1, 8}),
              Bytes.wrap(id),
              Bytes.wrap(new byte[] {0, 1, 42}));
      byte[] initial = new byte[1_200];
      header.copyTo(initial, 0);
      forger.send(new DatagramPacket(initial, initial.length, link.listener()));
      DatagramPacket retry = new DatagramPacket(new byte[1_200], 1_200);
      forger.setSoTimeout(30_000);
      forger.receive(retry);
      assertThat(retry.getData()[0] & 0xf0).isEqualTo(0xf0);
      assertThat(retry.getLength()).isLessThan(100);
      assertEchoes(dial(link));
      assertHeardNothing(forger);
      assertThat(gate.admitted()).isEqualTo(1);
    }
  }

  /** Each would cost a handshake if its sender had not to show that its address is its own. */
  @Test
  void aFloodOfFirstPacketsKeepsNobodyOut() throws IOException {
    CountingGate gate = new CountingGate();
    Listener at =
        listener.listen(ANYWHERE, gate, connection -> connection.accept(listener.answering()));
    Connection here = dialer.dial(at, listener.peerId());
    Random random = new Random(2);
    for (int i = 0; i < 20; i++) {
      try (UdpProxy link = new UdpProxy(at);
          DatagramSocket forger = UdpProxy.open()) {
        for (int j = 0; j < 500; j++) {
          byte[] initial = firstPacket(random);
          forger.send(new DatagramPacket(initial, initial.length, link.listener()));
        }
        assertEchoes(here);
      }
    }
    assertEchoes(dialer.dial(at, listener.peerId()));
    assertThat(gate.admitted()).isLessThan(5_000);
  }

  /** Who cannot know the token of a connection cannot end it (RFC 9000, 10.3). */
  @Test
  void aForgedResetEndsNothing() throws IOException {
    try (UdpProxy link = new UdpProxy(listener.listen(ANYWHERE))) {
      Connection here = dial(link);
      Random random = new Random(3);
      for (int i = 0; i < 100; i++) {
        byte[] reset = new byte[21 + random.nextInt(100)];
        random.nextBytes(reset);
        reset[0] = 0x40;
        link.forge(reset);
      }
      assertEchoes(here);
    }
  }

  /** No packet is larger than every path must carry, so nobody has to say that one is too large. */
  @Test
  void aPathThatBecomesNarrowStallsNothing() {
    try (UdpProxy link = new UdpProxy(listener.listen(ANYWHERE))) {
      Connection here = dial(link);
      assertEchoes(here);
      link.narrow(1_280 - 48);
      assertEchoes(here);
    }
  }

  /** Frames that cost memory or trust when they are believed (RFC 9000, 13.1 and 19.16). */
  @ParameterizedTest
  @CsvSource({
    "an acknowledgement of what was never sent, 02bfffffff000000, 10",
    "ids beyond the two that we keep, " + MANY_IDS + ", 9",
    "an id that we never gave is retired, 197fff, 10"
  })
  void framesThatBreakRulesEndTheirConnection(String what, String frames, int code)
      throws Exception {
    Listener at = listener.listen(ANYWHERE);
    Connection here = dialer.dial(at, listener.peerId());
    try (UdpProxy link = new UdpProxy(at);
        QuicFrameForger forger = new QuicFrameForger(link)) {
      Bytes padding = Bytes.fromHex("00000000"); // which is not acknowledged
      for (int i = 0; i < 40; i++) { // so that it is among packets that are read together, too
        forger.send(i == 20 ? Bytes.fromHex(frames) : padding);
      }
      assertThat(Wait.value(forger.closed())).as(what).isEqualTo(code);
      assertEchoes(here);
    }
  }

  /** Each wants an answer; those that come too fast get none. */
  @Test
  void aFloodOfPathChallengesSlowsNobody() throws Exception {
    Listener at = listener.listen(ANYWHERE);
    Connection here = dialer.dial(at, listener.peerId());
    try (UdpProxy link = new UdpProxy(at);
        QuicFrameForger forger = new QuicFrameForger(link)) {
      Bytes challenges = Bytes.fromHex("1a0102030405060708".repeat(120));
      for (int i = 0; i < 20; i++) {
        for (int j = 0; j < 500; j++) {
          forger.send(challenges);
        }
        assertEchoes(here);
      }
    }
  }

  /** The header of a first packet of 1,200 bytes, for a random id; the rest is noise. */
  private static byte[] firstPacket(Random random) {
    byte[] packet = new byte[1_200];
    random.nextBytes(packet);
    Bytes.fromHex("c30000000108").copyTo(packet, 0);
    Bytes.fromHex("0000449e").copyTo(packet, 14); // no id of the sender, no token, 1,182 bytes
    return packet;
  }

  private Connection dial(UdpProxy link) {
    Dial dial = Dial.to(link.address()).expecting(listener.peerId());
    Connection connection = Wait.value(dialer.transport().dial(dial).connection());
    connection.accept(dialer.answering());
    return connection;
  }

  private static int open(Connection connection) {
    return connection.stats().substreamsOpen();
  }

  private static void assertEchoes(Connection connection) {
    Substream echo = Wait.value(connection.open(List.of(TransportHost.ECHO)));
    HashingSubscriber reading = HashingSubscriber.all(echo.inbound());
    ChunkPublisher.random(7, 100_000, 10_000).subscribe(echo.outbound());
    assertThat(Wait.value(reading.end())).isEqualTo(ChunkPublisher.hashOf(7, 100_000, 10_000));
  }

  private static void assertHeardNothing(DatagramSocket socket) throws IOException {
    socket.setSoTimeout(1);
    DatagramPacket heard = new DatagramPacket(new byte[2_000], 2_000);
    try {
      socket.receive(heard);
    } catch (SocketTimeoutException nothing) {
      return;
    }
    throw new AssertionError("it was sent " + heard.getLength() + " bytes");
  }

  private TransportHost host(int number) {
    return new TransportHost(number, identity -> netty.quic(identity, ""));
  }
}
