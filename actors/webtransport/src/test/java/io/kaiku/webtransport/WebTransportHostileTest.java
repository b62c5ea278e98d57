package io.kaiku.webtransport;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.Role;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.NettyTransports;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig.TimeoutConfig;
import io.kaiku.netty.connection.QuicHandshake;
import io.kaiku.netty.connection.RawConnection;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.netty.connection.UpgradeHandler;
import io.kaiku.netty.engine.ChannelOperations;
import io.kaiku.netty.socket.QuicTransport;
import io.kaiku.netty.testing.ChunkPublisher;
import io.kaiku.netty.testing.CountingGate;
import io.kaiku.netty.testing.HashingSubscriber;
import io.kaiku.netty.testing.LeakRecorder;
import io.kaiku.netty.testing.NettyConfigs;
import io.kaiku.netty.testing.TransportHost;
import io.kaiku.wire.SecurityProtocol.Handshake;
import io.kaiku.wire.WireException;
import io.kaiku.wire.noise.ChaChaPoly;
import io.kaiku.wire.noise.NoiseProtocol;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.http3.DefaultHttp3DataFrame;
import io.netty.handler.codec.http3.Http3;
import io.netty.handler.codec.http3.Http3ClientConnectionHandler;
import io.netty.handler.codec.http3.Http3HeadersFrame;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicStreamChannel;
import io.netty.handler.codec.quic.QuicStreamResetException;
import io.netty.handler.codec.quic.QuicStreamType;
import io.netty.util.ReferenceCountUtil;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Clients that violate HTTP/3 or WebTransport. After each case an honest connection must still
 * work, and all permits and buffers must be released. {@code QuicHostileTest} covers the packets
 * below, which the same endpoint handles.
 */
@ExtendWith(LeakRecorder.Check.class)
class WebTransportHostileTest {
  private static final long LONG_MS = 120_000;
  private static final Queue<String> INCIDENTS = new ConcurrentLinkedQueue<>();

  private static NettyTransports netty;

  private final CountingGate gate = new CountingGate();
  private TransportHost server;
  private TransportHost honest;
  private TransportHost hostile;
  private Listener listener;
  private Connection honestConnection;
  private volatile CompletableFuture<QuicChannel> dialed;
  private volatile boolean authenticates;

  @BeforeAll
  static void startLoops() {
    netty = start(LONG_MS);
  }

  /** With a long handshake timeout, a connection closes only because of what its client sent. */
  private static NettyTransports start(long upgradeMs) {
    TransportObserver observer = (name, remote, detail) -> INCIDENTS.add(name + ": " + detail);
    return NettyTransports.start(
        NettyConfigs.with(new TimeoutConfig(LONG_MS, upgradeMs, LONG_MS, 2_000, 15_000)),
        DnsConfig.defaults(),
        observer);
  }

  @AfterAll
  static void stopLoops() {
    Wait.value(netty.close());
  }

  @BeforeEach
  void listen() {
    INCIDENTS.clear();
    server =
        new TransportHost(
            1, identity -> new WebTransportProvider().create(netty.environment(identity, "")));
    listener =
        server.listen(
            WebTransportTest.ANY_PORT, gate, connection -> connection.accept(server.handler()));
    honest =
        new TransportHost(2, identity -> TestClient.withServer(netty.environment(identity, "")));
    honestConnection = honest.dial(listener, server.peerId());
    server.nextInbound();
    hostile =
        new TransportHost(
            3,
            identity ->
                new QuicTransport(
                    netty.environment(identity, ""),
                    new TestClient(netty.environment(identity, "")) {
                      @Override
                      public QuicHandshake newHandshake(
                          RawConnection raw,
                          Executor afterRead,
                          long timeoutMs,
                          UpgradeHandler.Callback callback) {
                        CompletableFuture<QuicChannel> result = dialed;
                        QuicChannel channel = (QuicChannel) raw.channel();
                        if (authenticates) {
                          result.complete(channel);
                          return super.newHandshake(raw, afterRead, timeoutMs, callback);
                        }
                        return new QuicHandshake(raw, afterRead, timeoutMs, callback) {
                          @Override
                          public void channelActive(ChannelHandlerContext ctx) {
                            channel.eventLoop().execute(() -> result.complete(channel));
                          }
                        };
                      }
                    }));
  }

  @AfterEach
  void theHonestPeerIsUnaffected() {
    assertEchoes(honestConnection);
    hostile.close();
    honest.close();
    server.close();
    Wait.until("all permits are released", gate::allReleased);
    Wait.until("nothing is buffered", () -> netty.bufferedBytes() == 0);
    assertThat(INCIDENTS).noneMatch(incident -> incident.contains("internal_error"));
  }

  @ParameterizedTest
  @CsvSource({
    "CONNECT, webtransport, /index.html?type=noise, 404",
    "CONNECT, webtransport, /.well-known/libp2p-webtransport, 400",
    "CONNECT, webtransport, /.well-known/libp2p-webtransport?type=tls, 400",
    "CONNECT, webtransport, /.well-known/libp2p-webtransport?type=%zz, 400",
    "CONNECT, websocket, /.well-known/libp2p-webtransport?type=noise, 400",
    "GET, , /.well-known/libp2p-webtransport?type=noise, 400",
  })
  void anotherRequestGetsAnErrorAndIsClosed(
      String method, String protocol, String path, String status) {
    QuicChannel channel = connectQuic(listener);
    Http3HeadersFrame request = TestClient.connectRequest();
    request.headers().method(method).path(path).remove(":protocol");
    if (protocol != null) {
      request.headers().protocol(protocol);
    }

    assertThat(Wait.value(request(channel, request).status)).isEqualTo(status);

    awaitClosed(channel, "status " + status);
  }

  @Test
  void theProtocolNameOfNewerDraftsIsAccepted() {
    Http3HeadersFrame request = TestClient.connectRequest();
    request.headers().protocol("webtransport-h3");

    assertThat(Wait.value(request(connectQuic(listener), request).status)).isEqualTo("200");
  }

  @Test
  void aHugeHeaderSectionClosesTheConnectionBeforeItIsSent() {
    QuicChannel channel = connectQuic(listener);

    open(channel, QuicStreamType.BIDIRECTIONAL, "01" + "bfffffff");

    awaitClosed(channel, "invalid frame len");
  }

  @Test
  void aClientThatOpensNoSessionTimesOut() {
    NettyTransports impatient = start(500);
    CountingGate permits = new CountingGate();
    try (TransportHost host =
        new TransportHost(
            4,
            identity -> new WebTransportProvider().create(impatient.environment(identity, "")))) {
      var unused = dial(host.listen(WebTransportTest.ANY_PORT, permits, connection -> {}));

      Wait.until(
          "the timeout is reported",
          () -> INCIDENTS.stream().anyMatch(incident -> incident.startsWith("upgrade.timeout")));
      Wait.until("the permit is released", () -> permits.admitted() > 0 && permits.allReleased());
    } finally {
      Wait.value(impatient.close());
    }
  }

  @Test
  void streamsBeforeAFailedNoiseHandshakeAreNeverServed() {
    QuicChannel channel = connectQuic(listener);
    Wait.value(request(channel, TestClient.connectRequest()).status);
    Probe noise = open(channel, QuicStreamType.BIDIRECTIONAL, "404100");
    Probe early = open(channel, QuicStreamType.BIDIRECTIONAL, "404100" + proposal());

    noise.send("0001ff");

    awaitClosed(channel, "upgrade.malformed_handshake");
    assertThat(early.response).isNotDone();
  }

  @Test
  void aStreamThatPrecedesTheEndOfNoiseIsServedAfterIt() throws WireException {
    QuicChannel channel = connectQuic(listener);
    Wait.value(request(channel, TestClient.connectRequest()).status);
    Handshake noise =
        new NoiseProtocol(hostile.identity(), "", new ChaChaPoly(), new SplittableRandom(1))
            .newAuthentication(
                Role.INITIATOR, Optional.of(server.peerId()), Bytes.EMPTY, List.of());
    List<Bytes> messages = new ArrayList<>();
    noise.start(messages);
    Probe stream =
        open(channel, QuicStreamType.BIDIRECTIONAL, "404100" + messages.getFirst().hex());
    Probe early = open(channel, QuicStreamType.BIDIRECTIONAL, "404100" + proposal());
    assertThat(noise.receive(buffer(Wait.value(stream.response).hex()), messages)).isNotNull();
    assertEchoes(honestConnection);
    assertThat(early.response).isNotDone();

    stream.send(messages.getLast().hex());

    assertThat(Wait.value(early.response).utf8()).contains("/multistream/1.0.0");
  }

  @Test
  void aCloseCapsuleWithAnInvalidLengthClosesTheConnection() {
    QuicChannel channel = connectQuic(listener);
    Probe connect = request(channel, TestClient.connectRequest());

    connect.sendCapsule(Bytes.fromHex("6843" + "bfffffff"));

    awaitClosed(channel, "the capsule that closes the session");
  }

  @Test
  void aLargeUnknownCapsuleIsSkipped() {
    QuicChannel channel = connectQuic(listener);
    Probe connect = request(channel, TestClient.connectRequest());

    connect.sendCapsule(
        Bytes.join(
            Bytes.fromHex("17" + "80400000"),
            Bytes.wrap(new byte[4 << 20]),
            Bytes.fromHex("68430400000000")));

    awaitClosed(channel, "the remote peer closed the session");
  }

  @Test
  void aFloodOfUnidirectionalStreamsClosesTheConnection() {
    QuicChannel channel = connectQuic(listener);

    Wait.until(
        "the connection is closed",
        () -> {
          var created =
              channel
                  .createStream(QuicStreamType.UNIDIRECTIONAL, new Probe())
                  .awaitUninterruptibly();
          if (created.isSuccess()) {
            created
                .getNow()
                .writeAndFlush(buffer("405400"))
                .addListener(QuicStreamChannel.SHUTDOWN_OUTPUT);
          }
          return !channel.isOpen();
        });

    awaitClosed(channel, "too many unidirectional streams");
  }

  @Test
  void aStreamOutsideTheSessionIsResetAlone() {
    Connection connection = connectSession();
    QuicChannel channel = Wait.value(dialed);

    Probe otherSession = open(channel, QuicStreamType.BIDIRECTIONAL, "404108" + proposal());
    Probe secondRequest = open(channel, QuicStreamType.BIDIRECTIONAL, "0103000000");

    assertThat(Wait.value(otherSession.resetCode)).isEqualTo(0x52e4a40fa8dbL);
    assertThat(Wait.value(secondRequest.resetCode)).isEqualTo(0x52e4a40fa8dbL);
    assertThat(otherSession.response).isNotDone();
    assertEchoes(connection);
  }

  @Test
  void aHeaderMayArriveByteByByteOrNever() {
    Connection connection = connectSession();
    QuicChannel channel = Wait.value(dialed);
    Probe slow = open(channel, QuicStreamType.BIDIRECTIONAL, "40");
    Probe abandoned = open(channel, QuicStreamType.BIDIRECTIONAL, "40");
    ChannelOperations.ignoreResult(abandoned.stream.shutdownOutput(7));

    for (String part : List.of("41", "00", proposal())) {
      assertEchoes(connection);
      slow.send(part);
    }

    assertThat(Wait.value(slow.response).utf8()).contains("/multistream/1.0.0");
    assertThat(Wait.value(abandoned.resetCode)).isEqualTo(0x52e4a40fa8dbL);
  }

  @Test
  void datagramsAreDropped() {
    Connection connection = connectSession();
    QuicChannel channel = Wait.value(dialed);

    for (int i = 0; i < 1_000; i++) {
      ChannelOperations.ignoreResult(channel.writeAndFlush(buffer(i % 2 == 0 ? "ff" : "00aa")));
    }

    assertEchoes(connection);
  }

  @Test
  void aPlainQuicDialFails() {
    try (TransportHost plain = new TransportHost(5, identity -> netty.quic(identity, ""))) {
      Multiaddr address = listener.addresses().getFirst().decapsulate(Protocol.WEBTRANSPORT);

      assertThat(Wait.failure(plain.transport().dial(Dial.to(address)).connection()))
          .isInstanceOf(TransportException.HandshakeFailed.class);
    }
  }

  /** Sends mutated frames on the request, Noise, control and QPACK streams. */
  @Test
  void randomBytesOnEveryKindOfStreamCostOnlyTheirConnection() {
    for (int seed = 0; seed < 25; seed++) {
      SplittableRandom random = new SplittableRandom(seed);
      QuicChannel channel = connectQuic(listener);
      for (String prefix : List.of("01080000", "4041000020", "000404", "02", "03", "01", "21")) {
        byte[] tail = new byte[random.nextInt(40)];
        random.nextBytes(tail);
        boolean bidirectional = prefix.length() > 6;
        if (random.nextInt(3) > 0) {
          var created =
              channel
                  .createStream(
                      bidirectional ? QuicStreamType.BIDIRECTIONAL : QuicStreamType.UNIDIRECTIONAL,
                      new Probe())
                  .awaitUninterruptibly();
          if (created.isSuccess()) {
            created
                .getNow()
                .writeAndFlush(buffer(prefix + Bytes.wrap(tail).hex()))
                .awaitUninterruptibly();
          }
        }
      }
      assertEchoes(honestConnection);
      ChannelOperations.close(channel);
    }

    Wait.until("only the honest peer has a permit", () -> gate.inUse() == 1);
    assertThat(INCIDENTS).anyMatch(incident -> incident.startsWith("connection.muxer_violation"));
  }

  private CompletableFuture<Connection> dial(Listener to) {
    dialed = new CompletableFuture<>();
    return hostile
        .transport()
        .dial(Dial.to(to.addresses().getFirst()))
        .connection()
        .toCompletableFuture();
  }

  /** Completes only the QUIC handshake. */
  private QuicChannel connectQuic(Listener to) {
    var unused = dial(to);
    return Wait.value(dialed);
  }

  private Connection connectSession() {
    authenticates = true;
    return Wait.value(dial(listener));
  }

  private void awaitClosed(QuicChannel channel, String incident) {
    Wait.until("the connection is closed", () -> !channel.isOpen() && gate.inUse() == 1);
    assertThat(INCIDENTS).anyMatch(reported -> reported.contains(incident));
  }

  private static void assertEchoes(Connection connection) {
    Substream echo = Wait.value(connection.openKnown(TransportHost.ECHO));
    HashingSubscriber reader = HashingSubscriber.all(echo.inbound());
    ChunkPublisher.of("fine").subscribe(echo.outbound());
    Wait.value(reader.hash());
    assertThat(reader.text()).isEqualTo("fine");
  }

  private static Probe request(QuicChannel channel, Http3HeadersFrame request) {
    channel
        .pipeline()
        .addLast(new Http3ClientConnectionHandler(null, null, null, Http3Profile.settings(), true));
    Probe probe = new Probe();
    probe.stream =
        channel
            .eventLoop()
            .submit(() -> Http3.newRequestStream(channel, probe).getNow())
            .syncUninterruptibly()
            .getNow();
    ChannelOperations.ignoreResult(probe.stream.writeAndFlush(request));
    return probe;
  }

  private static Probe open(QuicChannel channel, QuicStreamType type, String hex) {
    Probe probe = new Probe();
    probe.stream = channel.createStream(type, probe).syncUninterruptibly().getNow();
    probe.send(hex);
    return probe;
  }

  private static String proposal() {
    return Bytes.utf8("\023/multistream/1.0.0\n\014/echo/1.0.0\n").hex();
  }

  private static ByteBuf buffer(String hex) {
    return Unpooled.wrappedBuffer(Bytes.fromHex(hex).toArray());
  }

  /** A stream of the hostile client, which records the server's reaction. */
  private static final class Probe extends ChannelInboundHandlerAdapter {
    final CompletableFuture<String> status = new CompletableFuture<>();
    final CompletableFuture<Bytes> response = new CompletableFuture<>();
    final CompletableFuture<Long> resetCode = new CompletableFuture<>();
    QuicStreamChannel stream;

    void send(String hex) {
      stream.writeAndFlush(buffer(hex)).awaitUninterruptibly();
    }

    void sendCapsule(Bytes capsule) {
      ChannelOperations.ignoreResult(
          stream.writeAndFlush(
              new DefaultHttp3DataFrame(Unpooled.wrappedBuffer(capsule.toArray()))));
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) {
      if (message instanceof Http3HeadersFrame headers) {
        status.complete(headers.headers().status().toString());
      } else if (message instanceof ByteBuf bytes) {
        response.complete(Bytes.wrap(ByteBufUtil.getBytes(bytes)));
      }
      ReferenceCountUtil.release(message);
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
      if (cause instanceof QuicStreamResetException reset) {
        resetCode.complete(reset.applicationProtocolCode());
      }
    }
  }
}
