package io.kaiku.netty;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Listener;
import io.kaiku.netty.config.NettyConfig.Security;
import io.kaiku.netty.engine.IoEngine;
import io.kaiku.netty.testing.CountingGate;
import io.kaiku.netty.testing.TransportHost;
import java.net.Inet4Address;
import java.util.List;
import org.junit.jupiter.api.Test;

class NioTransportTest extends TcpContract {
  NioTransportTest() {
    super(IoEngine.NIO);
  }

  /** Offers only Noise, like an implementation without TLS. */
  @Override
  List<Security> securities() {
    return List.of(Security.NOISE);
  }

  /** Limits and the gater depend on seeing the IPv4 address of a peer on a dual-stack socket. */
  @Test
  void dualStackSocketReportsIp4Addresses() {
    CountingGate gate = new CountingGate();
    try (TransportHost listener = host(1);
        TransportHost dialer = host(2)) {
      Listener at = listener.listen(Multiaddr.of("/ip6/::/tcp/0"), gate, connection -> {});
      int port = at.addresses().getFirst().port(Protocol.TCP).orElseThrow();
      Multiaddr ip4 = Multiaddr.of("/ip4/127.0.0.1/tcp/" + port);
      Connection local =
          Wait.value(
              dialer.transport().dial(Dial.to(ip4).expecting(listener.peerId())).connection());
      Connection remote = listener.nextInbound();
      assertThat(remote.facts().localAddress()).isEqualTo(ip4);
      assertThat(remote.remoteAddress()).isEqualTo(local.facts().localAddress());
      assertThat(remote.remoteAddress().ip().orElseThrow()).isInstanceOf(Inet4Address.class);
    }
  }
}
