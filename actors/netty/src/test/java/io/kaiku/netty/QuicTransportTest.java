package io.kaiku.netty;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.Transport;
import io.kaiku.netty.testing.ChunkPublisher;
import io.kaiku.netty.testing.HashingSubscriber;
import io.kaiku.netty.testing.TransportFixture;
import io.kaiku.netty.testing.TransportHost;
import io.kaiku.netty.testing.UdpProxy;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

class QuicTransportTest extends TransportFixture implements TransportContract, SubstreamContract {

  @Override
  public Function<Identity, Transport> transports() {
    return identity -> netty.quic(identity, "");
  }

  @Override
  public Transport transport(Identity identity, String network) {
    return netty.quic(identity, network);
  }

  @Override
  public Multiaddr anyAddress() {
    return Multiaddr.of("/ip4/127.0.0.1/udp/0/quic-v1");
  }

  @Override
  public Multiaddr unsupportedAddress() {
    return Multiaddr.of("/ip4/127.0.0.1/tcp/1");
  }

  @Override
  public String security() {
    return "/tls/1.0.0";
  }

  @Override
  public String muxer() {
    return "/quic-v1";
  }

  /** One round trip for the handshake, and one for the request and its response. */
  @Test
  void firstResponseTakesTwoRoundTrips() {
    try (TransportHost listener = new TransportHost(1, transports());
        TransportHost dialer = new TransportHost(2, transports())) {
      Listener remote = listener.listen(anyAddress());
      Wait.value(dialer.transport().dial(Dial.to(remote.addresses().getFirst())).connection());
      // That dial was a warm-up, because the first handshake is slow.
      try (UdpProxy proxy = new UdpProxy(remote)) {
        proxy.delay(400);
        Dial through = Dial.to(proxy.address()).expecting(listener.peerId());
        Connection connection = Wait.value(dialer.transport().dial(through).connection());
        Substream echo = Wait.value(connection.openKnown(TransportHost.ECHO));
        HashingSubscriber response = HashingSubscriber.all(echo.inbound());
        ChunkPublisher.of("request").subscribe(echo.outbound());
        Wait.until("a response arrives", () -> response.size() > 0);
        assertThat(proxy.roundTrips()).isEqualTo(2);
      }
    }
  }
}
