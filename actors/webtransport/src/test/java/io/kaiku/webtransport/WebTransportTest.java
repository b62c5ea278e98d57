package io.kaiku.webtransport;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.Transport;
import io.kaiku.netty.SubstreamContract;
import io.kaiku.netty.TransportContract;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.config.NettyConfig.TimeoutConfig;
import io.kaiku.netty.socket.QuicTransport;
import io.kaiku.netty.testing.ChunkPublisher;
import io.kaiku.netty.testing.HashingSubscriber;
import io.kaiku.netty.testing.HostPair;
import io.kaiku.netty.testing.NettyConfigs;
import io.kaiku.netty.testing.TransportFixture;
import io.kaiku.netty.testing.TransportHost;
import io.kaiku.netty.testing.UdpProxy;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicSslEngine;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import javax.net.ssl.SSLException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@SuppressWarnings("JUnitMethodInvoked") // slow cases are overridden only to tag them
class WebTransportTest extends TransportFixture implements TransportContract, SubstreamContract {
  static final Multiaddr ANY_PORT = Multiaddr.of("/ip4/127.0.0.1/udp/0/quic-v1/webtransport");

  @Override
  protected NettyConfig config(Path directory) {
    // The first handshake loads all of HTTP/3, which takes long on a busy machine.
    return NettyConfigs.with(new TimeoutConfig(60_000, 15_000, 100_000, 2_000, 15_000));
  }

  @Override
  public Function<Identity, Transport> transports() {
    return identity -> transport(identity, "");
  }

  @Override
  public Transport transport(Identity identity, String network) {
    return TestClient.withServer(netty.environment(identity, network));
  }

  @Override
  public Multiaddr anyAddress() {
    return ANY_PORT;
  }

  @Override
  public String muxer() {
    return "/webtransport";
  }

  @Test
  @Tag("long")
  @Override
  public void bigTransferBothWays() {
    SubstreamContract.super.bigTransferBothWays();
  }

  @Test
  @Tag("long")
  @Override
  public void aSlowReaderStallsOnlyItsWriter() {
    SubstreamContract.super.aSlowReaderStallsOnlyItsWriter();
  }

  @Test
  @Tag("long")
  @Override
  public void cancelledDialsReleaseTheirPermits() {
    TransportContract.super.cancelledDialsReleaseTheirPermits();
  }

  @Test
  void theJarProvidesATransportThatOnlyListens() {
    try (TransportHost host =
        new TransportHost(
            1,
            identity ->
                netty.optional(identity, "").stream()
                    .filter(one -> one.listens(ANY_PORT))
                    .findFirst()
                    .orElseThrow())) {
      Multiaddr address = host.listen(ANY_PORT).addresses().getFirst();

      assertThat(address.toString())
          .matches("/ip4/127.0.0.1/udp/\\d+/quic-v1/webtransport(/certhash/uEi[\\w-]{44}){2}");
      assertThat(host.transport().dials(address)).isFalse();
      assertThat(host.transport().stunPorts()).isEmpty();
      assertThat(netty.quic(host.identity(), "").dials(address)).isFalse();
    }
  }

  @Test
  void aPingIsAnsweredWhileUnreadSubstreamsFillTheConnectionWindow() {
    try (HostPair pair = pair()) {
      Connection listening = pair.listener().nextInbound();
      List<Substream> substreams = new ArrayList<>();
      for (int i = 0; i < 100; i++) {
        substreams.add(Wait.value(listening.open(List.of(TransportHost.KEEP))));
      }
      List<ChunkPublisher> writers = new ArrayList<>();
      for (Substream substream : substreams) {
        writers.add(new ChunkPublisher(() -> Bytes.wrap(new byte[10_000])));
        writers.getLast().subscribe(substream.outbound());
      }

      int pingsWithoutProgress = 0;
      while (pingsWithoutProgress < 5) {
        long before = writers.stream().mapToLong(ChunkPublisher::sent).sum();
        assertThat(Wait.value(listening.ping())).isPositive();
        boolean stalled = writers.stream().mapToLong(ChunkPublisher::sent).sum() == before;
        pingsWithoutProgress = stalled ? pingsWithoutProgress + 1 : 0;
      }
    }
  }

  @Test
  void theServedCertificateFollowsTheAddress() throws GeneralSecurityException, SSLException {
    AtomicReference<Instant> now = new AtomicReference<>(Instant.now());
    AtomicReference<QuicChannel> dialed = new AtomicReference<>();
    try (TransportHost listener =
            new TransportHost(
                1,
                identity ->
                    WebTransportProvider.create(
                        netty.environment(identity, ""), CertificateSchedule.PERIOD, now::get));
        TransportHost dialer =
            new TransportHost(
                2,
                identity ->
                    new QuicTransport(
                        netty.environment(identity, ""),
                        new TestClient(netty.environment(identity, "")) {
                          @Override
                          public QuicSslEngine newEngine(QuicChannel channel, Direction direction) {
                            dialed.set(channel);
                            return super.newEngine(channel, direction);
                          }
                        }))) {
      Listener at = listener.listen(ANY_PORT);
      for (int rotation = 0; rotation < 3; rotation++) {
        dialer.dial(at, listener.peerId());

        byte[] served = dialed.get().sslEngine().getSession().getPeerCertificates()[0].getEncoded();
        assertThat(
                at.addresses().getFirst().first(Protocol.CERTHASH).orElseThrow().value().slice(2))
            .isEqualTo(Sha256.of(Bytes.wrap(served)));
        now.set(now.get().plus(CertificateSchedule.PERIOD));
      }
    }
  }

  @Test
  void aTransferSurvivesLossAndReordering() {
    try (TransportHost listener = new TransportHost(1, transports());
        TransportHost dialer = new TransportHost(2, transports());
        UdpProxy proxy = new UdpProxy(listener.listen(ANY_PORT))) {
      proxy.dropOneIn(23);
      proxy.reorderOneIn(5);
      Dial dial = Dial.to(proxy.address().encapsulate(Multiaddr.of("/webtransport")));
      Connection connection = Wait.value(dialer.transport().dial(dial).connection());

      Substream echo = Wait.value(connection.openKnown(TransportHost.ECHO));
      HashingSubscriber reader = HashingSubscriber.all(echo.inbound());
      ChunkPublisher.random(1, MIB, 10_000).subscribe(echo.outbound());

      assertThat(Wait.value(reader.hash())).isEqualTo(ChunkPublisher.hashOf(1, MIB, 10_000));
    }
  }
}
