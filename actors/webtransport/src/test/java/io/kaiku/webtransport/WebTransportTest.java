package io.kaiku.webtransport;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.Transport;
import io.kaiku.netty.NettyTransports;
import io.kaiku.netty.SubstreamContract;
import io.kaiku.netty.TransportContract;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.netty.testing.ChunkPublisher;
import io.kaiku.netty.testing.HashingSubscriber;
import io.kaiku.netty.testing.LeakRecorder;
import io.kaiku.netty.testing.TransportHost;
import io.kaiku.netty.testing.UdpProxy;
import io.kaiku.netty.testing.Wait;
import java.util.function.Function;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

class WebTransportTest implements TransportContract, SubstreamContract {
  static final Multiaddr ANY_PORT = Multiaddr.of("/ip4/127.0.0.1/udp/0/quic-v1/webtransport");

  private static NettyTransports netty;

  @BeforeAll
  static void start() {
    netty =
        NettyTransports.start(NettyConfig.defaults(), DnsConfig.defaults(), TransportObserver.NONE);
  }

  @AfterAll
  static void stop() {
    Wait.value(netty.close());
    assertThat(LeakRecorder.leaks()).isEmpty();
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
  public long bufferedBytes() {
    return netty.bufferedBytes();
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
