package io.kaiku.webrtc;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.NettyTransports;
import io.kaiku.netty.config.NettyConfig.TimeoutConfig;
import io.kaiku.netty.testing.ChunkPublisher;
import io.kaiku.netty.testing.CountingGate;
import io.kaiku.netty.testing.HashingSubscriber;
import io.kaiku.netty.testing.NettyConfigs;
import io.kaiku.netty.testing.TransportHost;
import io.kaiku.netty.testing.UdpProxy;
import io.kaiku.webrtc.core.IceChecks;
import io.kaiku.webrtc.core.Mutations;
import io.kaiku.webrtc.dtls.DtlsCredentials;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.Function;
import org.bouncycastle.tls.TlsContext;
import org.bouncycastle.tls.TlsCredentials;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A listener on loopback against forged packets, unfinished handshakes and a failing path. */
class WebRtcHostileTest extends WebRtcFixture {
  private final CountingGate gate = new CountingGate();
  private final TransportHost server = new TransportHost(1, transports());
  private final TransportHost client = new TransportHost(2, transports());
  private final DialingTransport dialer = (DialingTransport) client.transport();
  private final Listener listener =
      server.listen(anyAddress(), gate, connection -> connection.accept(server.handler()));

  @Override
  long lingerMs() {
    return 1;
  }

  @AfterEach
  void allPermitsAreReleased() {
    client.close();
    server.close();
    Wait.until("all permits are released", gate::allReleased);
  }

  @Test
  void nothingIsAdmittedBeforeTheCookieReturnsFromItsAddress() throws IOException {
    try (RawClient first = new RawClient(listener);
        RawClient second = new RawClient(listener)) {
      Bytes hello = RawClient.hello(Bytes.EMPTY);
      Bytes verifyRequest = first.exchange(hello);
      Bytes withCookie = RawClient.hello(RawClient.cookieOf(verifyRequest));

      assertThat(verifyRequest.size()).isLessThan(hello.size());
      assertThat(RawClient.cookieOf(second.exchange(withCookie)))
          .isNotEqualTo(RawClient.cookieOf(verifyRequest));
      assertThat(gate.admitted()).isZero();

      assertThat(first.exchange(withCookie).at(13)).as("a ServerHello").isEqualTo((byte) 2);
      assertThat(gate.admitted()).isOne();
    }
  }

  @Test
  void unfinishedHandshakesAreLimitedAndDoNotLockOthersOut() throws IOException {
    List<RawClient> stalled = new ArrayList<>();
    try {
      while (stalled.size() < WebRtcEndpoint.MAX_HANDSHAKES) {
        stalled.add(new RawClient(listener));
        stalled.getLast().startHandshake();
      }

      assertEchoes(client.dial(listener, server.peerId()));

      assertThat(incidents).containsKey("listener.busy");
      assertThat(gate.inUse()).isEqualTo(WebRtcEndpoint.MAX_HANDSHAKES);
    } finally {
      stalled.forEach(RawClient::close);
    }
  }

  @Test
  @Tag("long")
  void aRefusedDialerDisplacesNoHandshake() throws IOException {
    CountingGate full = new CountingGate(WebRtcEndpoint.MAX_HANDSHAKES);
    Listener refusing = server.listen(anyAddress(), full, connection -> {});
    List<RawClient> stalled = new ArrayList<>();
    try {
      while (stalled.size() < WebRtcEndpoint.MAX_HANDSHAKES) {
        stalled.add(new RawClient(refusing));
        stalled.getLast().startHandshake();
      }

      Wait.failure(dialer.dial(Dial.to(refusing.addresses().getFirst())).connection());

      assertThat(full.refused()).isPositive();
      assertThat(full.inUse()).isEqualTo(WebRtcEndpoint.MAX_HANDSHAKES);
    } finally {
      stalled.forEach(RawClient::close);
    }
  }

  @Test
  void anUnfinishedHandshakeTimesOut() throws IOException {
    NettyTransports impatient = start(NettyConfigs.with(new TimeoutConfig(1, 50, 1, 1, 15_000)));
    try (TransportHost host =
            new TransportHost(3, id -> new DialingTransport(impatient.environment(id, "")));
        RawClient raw = new RawClient(host.listen(anyAddress(), gate, connection -> {}))) {
      raw.startHandshake();

      Wait.until("the permit is released", () -> gate.admitted() > 0 && gate.allReleased());
    } finally {
      Wait.value(impatient.close());
    }
  }

  @Test
  void aClientWithoutACertificateIsRejected() {
    Throwable failure =
        dialWith(
            credentials ->
                new DtlsClient(credentials) {
                  @Override
                  TlsCredentials clientCredentials(TlsContext tls) {
                    return null;
                  }
                });

    assertThat(failure).hasMessageContaining("handshake_failure");
    Wait.until("it is reported", () -> incidents.containsKey("upgrade.dtls_failed"));
  }

  /** A man in the middle has DTLS connections with both sides, under other certificates. */
  @Test
  void noiseFailsIfTheSidesSawDifferentCertificates() {
    DtlsCredentials other = new DtlsCredentials(server.identity());

    Throwable failure = dialWith(credentials -> new DtlsClient(other));

    assertThat(failure).isInstanceOf(TransportException.HandshakeFailed.class);
    Wait.until("it is reported", () -> incidents.containsKey("upgrade.forged_record"));
  }

  @Test
  void forgedAndReplayedPacketsDoNotDisturbAConnection() throws IOException {
    SplittableRandom random = new SplittableRandom(1);
    try (UdpProxy path = new UdpProxy(listener)) {
      Connection connection = dial(path);
      assertEchoes(connection);
      Bytes record = path.lastDialerPacket();
      Bytes fatalAlert = Bytes.fromHex("15fefd0000000000000fff00020228");
      List<Bytes> samples =
          List.of(
              record, fatalAlert, RawClient.hello(Bytes.EMPTY), IceChecks.request(dialer.ufrag));

      for (int i = 0; i < 2_000; i++) {
        Bytes sample = samples.get(i % samples.size());
        path.sendToListener((i < 8 ? sample : Mutations.of(sample, random)).toArray());
        if (i % 100 == 0) {
          Wait.value(connection.ping());
        }
      }

      assertEchoes(connection);
      assertThat(gate.admitted()).isOne();
    }
  }

  @Test
  void damagedClientHellosCreateNothing() throws IOException {
    SplittableRandom random = new SplittableRandom(1);
    try (RawClient raw = new RawClient(listener)) {
      for (int i = 0; i < 3_000; i++) {
        raw.send(Mutations.of(RawClient.hello(Mutations.random(32, random)), random));
        if (i % 100 == 99) {
          raw.checkConnectivity();
        }
      }
    }

    assertThat(gate.admitted()).isZero();
  }

  @Test
  void aConnectionFollowsItsDialerToAnotherAddress() throws IOException {
    try (UdpProxy path = new UdpProxy(listener)) {
      Connection connection = dial(path);
      assertEchoes(connection);

      path.rebind();
      path.sendToListener(IceChecks.request(dialer.ufrag).toArray());

      assertEchoes(connection);
      assertThat(gate.admitted()).isOne();
    }
  }

  /** The dialer's packets come from an address at which it does not receive. */
  @Test
  void dataIsNotSentToAnAddressThatHasNotAcknowledgedAHeartbeat() throws IOException {
    try (UdpProxy path = new UdpProxy(listener);
        RawClient victim = new RawClient(listener)) {
      Connection connection = dial(path);
      assertEchoes(connection);
      victim.send(IceChecks.request(dialer.ufrag));
      victim.receive();
      path.cut();
      Bytes before = path.lastDialerPacket();
      var unused = connection.ping();
      Wait.until("a packet is held back", () -> !path.lastDialerPacket().equals(before));

      victim.send(path.lastDialerPacket());
      ChunkPublisher.random(1, 100_000, 10_000)
          .subscribe(Wait.value(server.nextInbound().openKnown(TransportHost.KEEP)).outbound());

      assertThat(victim.receive().size()).as("one heartbeat").isEqualTo(65);
      assertThat(victim.checkConnectivity()).as("further packets").isZero();
    }
  }

  @Test
  void aDeadPathIsDetected() {
    NettyTransports impatient =
        start(NettyConfigs.with(new TimeoutConfig(50_000, 50_000, 50_000, 1, 2_000)));
    try (TransportHost host =
            new TransportHost(3, id -> new DialingTransport(impatient.environment(id, "")));
        UdpProxy path = new UdpProxy(host.listen(anyAddress()))) {
      dial(path);
      Connection inbound = host.nextInbound();

      path.cut();

      assertThat(Wait.value(inbound.closed()).by()).isEqualTo(End.By.NETWORK);
    } finally {
      Wait.value(impatient.close());
    }
  }

  @Test
  @Tag("long")
  void echoesOnALossyPath() {
    try (UdpProxy path = new UdpProxy(listener)) {
      path.dropOneIn(50);
      path.reorderOneIn(37);
      Substream echo = Wait.value(dial(path).open(List.of(TransportHost.ECHO)));
      HashingSubscriber reader = HashingSubscriber.all(echo.inbound());

      ChunkPublisher.random(1, 1 << 20, 50_000).subscribe(echo.outbound());

      assertThat(Wait.value(reader.hash())).isEqualTo(ChunkPublisher.hashOf(1, 1 << 20, 50_000));
    }
  }

  private Connection dial(UdpProxy path) {
    Multiaddr address = WebRtcDirectTransport.addressOf(path.socketAddress());
    return Wait.value(dialer.dial(Dial.to(address)).connection());
  }

  private Throwable dialWith(Function<DtlsCredentials, DtlsClient> clients) {
    dialer.clients = clients;
    return Wait.failure(dialer.dial(Dial.to(listener.addresses().getFirst())).connection());
  }

  static void assertEchoes(Connection connection) {
    Substream echo = Wait.value(connection.open(List.of(TransportHost.ECHO)));
    HashingSubscriber reader = HashingSubscriber.all(echo.inbound());
    ChunkPublisher.of("still here").subscribe(echo.outbound());
    Wait.value(reader.hash());
    assertThat(reader.text()).isEqualTo("still here");
  }
}
