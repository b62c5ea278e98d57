package io.kaiku.netty;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.PendingDial;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.connection.Libp2pQuic;
import io.kaiku.netty.connection.QuicApplication;
import io.kaiku.netty.connection.QuicHandshake;
import io.kaiku.netty.connection.QuicTls;
import io.kaiku.netty.connection.RawConnection;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.netty.connection.UpgradeHandler;
import io.kaiku.netty.socket.QuicTransport;
import io.kaiku.netty.testing.AdmissionGate;
import io.kaiku.netty.testing.ChunkPublisher;
import io.kaiku.netty.testing.HashingSubscriber;
import io.kaiku.netty.testing.TransportHost;
import io.kaiku.netty.testing.UdpProxy;
import io.kaiku.netty.tls.PeerTrustManager;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicSslContext;
import io.netty.handler.codec.quic.QuicSslContextBuilder;
import io.netty.handler.codec.quic.QuicSslEngine;
import java.io.IOException;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A dial that resumes a QUIC session, with its request as early data. */
class QuicResumptionTest {

  private static final Multiaddr QUIC = Multiaddr.of("/ip4/127.0.0.1/udp/0/quic-v1");
  private static final int REQUEST_BYTES = 1_500;

  /** One way. A side that needs more than twice this to respond adds a round trip to the count. */
  private static final long DELAY_MS = 300;

  private final NettyTransports netty =
      NettyTransports.start(NettyConfig.defaults(), DnsConfig.defaults(), TransportObserver.NONE);
  private final List<TransportHost> hosts = new ArrayList<>();
  private final List<Connection> accepted = new CopyOnWriteArrayList<>();
  private final TransportHost dialer = newHost(2);
  private final TransportHost listener = newHost(1);
  private final Multiaddr address = listen(listener);

  private TransportHost newHost(long seed) {
    hosts.add(new TransportHost(seed, identity -> netty.quic(identity, "")));
    return hosts.getLast();
  }

  private Multiaddr listen(TransportHost host) {
    return host.listen(
            QUIC,
            AdmissionGate.OPEN,
            connection -> {
              accepted.add(connection);
              connection.accept(host.handler());
            })
        .addresses()
        .getFirst();
  }

  @AfterEach
  void close() {
    hosts.forEach(TransportHost::close);
    Wait.value(netty.close());
  }

  private PendingDial dial(Multiaddr to) {
    return dialer.transport().dial(Dial.to(to).expecting(listener.peerId()).resuming());
  }

  /** Sends a request as soon as the dial allows that, and returns whether it was early. */
  private static CompletionStage<Boolean> echo(PendingDial dial) {
    return dial.early()
        .thenCompose(
            connection -> {
              boolean isEarly = connection.isEarly();
              return connection
                  .openKnown(TransportHost.ECHO)
                  .thenCompose(
                      echo -> {
                        HashingSubscriber response = HashingSubscriber.all(echo.inbound());
                        ChunkPublisher.random(1, REQUEST_BYTES, REQUEST_BYTES)
                            .subscribe(echo.outbound());
                        return response.hash();
                      })
                  .thenApply(
                      hash -> {
                        assertThat(hash)
                            .isEqualTo(ChunkPublisher.hashOf(1, REQUEST_BYTES, REQUEST_BYTES));
                        return isEarly;
                      });
            });
  }

  private boolean visit(Multiaddr to) {
    PendingDial dial = dial(to);
    boolean wasEarly = Wait.value(echo(dial));
    Connection connection = Wait.value(dial.connection());
    Wait.value(connection.ping()); // The ticket and the token have arrived by then.
    connection.close(ErrorCode.NO_ERROR, "done");
    Wait.value(connection.closed());
    return wasEarly;
  }

  private int roundTripsTo(Multiaddr to) {
    try (var proxy = new UdpProxy(to)) {
      proxy.delay(DELAY_MS);
      return Wait.value(echo(dial(proxy.address())).thenApply(wasEarly -> proxy.roundTrips()));
    }
  }

  @Test
  void eachLaterDialIsEarlyAndProvesBothPeers() {
    assertThat(List.of(visit(address), visit(address), visit(address)))
        .containsExactly(false, true, true);
    assertThat(roundTripsTo(address)).isEqualTo(1);
    assertThat(accepted)
        .hasSize(4)
        .allMatch(connection -> connection.remotePeer().equals(dialer.peerId()));
  }

  @Test
  void aRejectedTicketCostsNoMoreThanANewConnection() {
    visit(address);
    assertThat(roundTripsTo(listen(newHost(1)))).isEqualTo(2);
  }

  @Test
  void anotherPeerAtTheAddressGetsNothing() {
    visit(address);
    PendingDial dial = dial(listen(newHost(3)));
    assertThat(Wait.failure(echo(dial))).isNotNull();
    assertThat(Wait.failure(dial.connection()))
        .isInstanceOf(TransportException.PeerIdMismatch.class);
    assertThat(accepted).hasSize(1);
  }

  @Test
  void onlyADialThatAsksForItResumes() {
    visit(address);
    assertThat(
            Wait.value(
                echo(dialer.transport().dial(Dial.to(address).expecting(listener.peerId())))))
        .isFalse();
  }

  @Test
  void recordedPacketsAreServedOnceAndNeverConfirmed() throws IOException {
    visit(address);
    List<Bytes> packets;
    try (var proxy = new UdpProxy(address)) {
      proxy.cut();
      List<Bytes> recorded = proxy.record();
      PendingDial dial = dial(proxy.address());
      CompletionStage<Boolean> response = echo(dial);
      Wait.until(
          "the request is sent",
          () -> recorded.stream().mapToInt(Bytes::size).sum() > 1_200 + REQUEST_BYTES);
      packets = List.copyOf(recorded);
      dial.cancel();
      assertThat(Wait.failure(response)).isInstanceOf(SubstreamResetException.class);
    }
    replay(packets, address);
    Wait.until(
        "the replay is served",
        () -> accepted.size() == 2 && accepted.getLast().stats().substreamsInbound() == 1);

    // Another port of the listener does not know the connection's ID.
    Multiaddr second = listen(listener);
    replay(packets, second);
    assertThat(visit(second)).isFalse();
    assertThat(accepted).extracting(Connection::isEarly).containsExactly(false, true, false);
  }

  private static void replay(List<Bytes> packets, Multiaddr to) throws IOException {
    try (var attacker = new UdpProxy(to)) {
      for (Bytes packet : packets) {
        attacker.sendToListener(packet.toArray());
      }
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 4, 5, 6, 7})
  void aLostPacketLosesNoData(int number) {
    visit(address);
    try (var proxy = new UdpProxy(address)) {
      proxy.dropOnly(number);
      assertThat(Wait.value(echo(dial(proxy.address())))).isTrue();
    }
  }

  @Test
  void aDialerWithoutACertificateIsRefused() throws Exception {
    QuicSslContext tls =
        QuicSslContextBuilder.forClient()
            .trustManager(new PeerTrustManager(InstantSource.system()))
            .endpointIdentificationAlgorithm(null)
            .applicationProtocols("kaiku/1")
            .earlyData(true)
            .build();
    var application = new Libp2pQuic(() -> new QuicTls(dialer.identity(), ""));
    var anonymous =
        new QuicApplication() {
          @Override
          public String name() {
            return application.name();
          }

          @Override
          public Multiaddr suffix() {
            return application.suffix();
          }

          @Override
          public boolean dials() {
            return true;
          }

          @Override
          public void prepare() {}

          @Override
          public QuicSslEngine newEngine(QuicChannel channel, Direction direction) {
            return tls.newEngine(channel.alloc(), "listener", 1);
          }

          @Override
          public QuicHandshake newHandshake(
              RawConnection raw,
              Executor afterRead,
              long timeoutMs,
              UpgradeHandler.Callback callback) {
            return application.newHandshake(raw, afterRead, timeoutMs, callback);
          }
        };
    hosts.add(
        new TransportHost(
            4, identity -> new QuicTransport(netty.environment(identity, ""), anonymous)));
    assertThat(Wait.failure(echo(hosts.getLast().transport().dial(Dial.to(address)))))
        .hasMessageContaining("refused");
    assertThat(accepted).isEmpty();
  }
}
