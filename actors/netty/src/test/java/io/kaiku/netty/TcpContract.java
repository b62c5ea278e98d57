package io.kaiku.netty;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Role;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.Transport;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.config.NettyConfig.Security;
import io.kaiku.netty.config.NettyConfig.ThreadConfig;
import io.kaiku.netty.engine.IoEngine;
import io.kaiku.netty.testing.ChunkPublisher;
import io.kaiku.netty.testing.DelayingTcpProxy;
import io.kaiku.netty.testing.HashingSubscriber;
import io.kaiku.netty.testing.NettyConfigs;
import io.kaiku.netty.testing.RawYamuxPeer;
import io.kaiku.netty.testing.TransportFixture;
import io.kaiku.netty.testing.TransportHost;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

/** The behaviour of TCP on every I/O engine. */
abstract class TcpContract extends TransportFixture
    implements TransportContract, SubstreamContract {
  private final IoEngine engine;

  TcpContract(IoEngine engine) {
    this.engine = engine;
  }

  @Override
  protected NettyConfig config(Path directory) {
    assumeTrue(
        engine.unavailabilityCause() == null,
        () -> engine + " is unavailable: " + engine.unavailabilityCause());
    NettyConfig config = NettyConfigs.patient();
    return new NettyConfig(
        securities(),
        config.preferTls(),
        new ThreadConfig(List.of(engine), config.threads().count()),
        config.sockets(),
        config.timeouts(),
        config.substreams(),
        config.yamux(),
        config.webSocket());
  }

  @Override
  public String security() {
    return securities().contains(Security.TLS) ? "/tls/1.0.0" : "/noise";
  }

  /** Returns the security protocols to offer. */
  List<Security> securities() {
    return NettyConfig.defaults().security();
  }

  @Override
  public Function<Identity, Transport> transports() {
    return identity -> netty.tcp(identity, "", List::of);
  }

  @Override
  public Transport transport(Identity identity, String network) {
    return netty.tcp(identity, network, List::of);
  }

  @Override
  public Multiaddr anyAddress() {
    return Multiaddr.of("/ip4/127.0.0.1/tcp/0");
  }

  /** In a simultaneous open, one of the two dialers must take the responder role. */
  @Test
  void dialerCanActAsResponder() throws IOException {
    try (ServerSocket other = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        TransportHost dialer = host(2)) {
      Multiaddr remote = Multiaddr.of("/ip4/127.0.0.1/tcp/" + other.getLocalPort());
      CompletionStage<Connection> dialed =
          dialer.transport().dial(Dial.to(remote).as(Role.RESPONDER)).connection();
      try (RawYamuxPeer initiator = new RawYamuxPeer(other.accept())) {
        initiator.upgrade();
        assertThat(Wait.value(dialed).direction()).isEqualTo(Direction.OUTBOUND);
      }
    }
  }

  /** Hole punching needs this: a NAT forwards packets only to a port that has sent some. */
  @Test
  void dialCanReuseTheListenPort() {
    try (TransportHost listener = host(1);
        TransportHost dialer = host(2)) {
      Multiaddr listenAddress = dialer.listen(anyAddress()).addresses().getFirst();
      int port = listenAddress.port(Protocol.TCP).orElseThrow();
      Multiaddr remote = listener.listen(anyAddress()).addresses().getFirst();
      Connection connection =
          Wait.value(dialer.transport().dial(Dial.to(remote).from(port)).connection());
      assertThat(connection.facts().localAddress()).isEqualTo(listenAddress);
      assertThat(listener.nextInbound().remoteAddress()).isEqualTo(listenAddress);
    }
  }

  /** One round trip each for TCP, the handshake, and the request and its response. */
  @Test
  void firstResponseTakesThreeRoundTrips() throws IOException {
    try (TransportHost listener = host(1);
        TransportHost dialer = host(2);
        DelayingTcpProxy proxy =
            new DelayingTcpProxy(listener.listen(anyAddress()).addresses().getFirst())) {
      Dial remote = Dial.to(proxy.address()).expecting(listener.peerId());
      Connection connection = Wait.value(dialer.transport().dial(remote).connection());
      Substream echo = Wait.value(connection.openKnown(TransportHost.ECHO));
      HashingSubscriber response = HashingSubscriber.all(echo.inbound());
      ChunkPublisher.of("request").subscribe(echo.outbound());
      Wait.until("a response arrives", () -> response.size() > 0);
      assertThat(proxy.roundTrips()).isEqualTo(3);
    }
  }

  final TransportHost host(int number) {
    return new TransportHost(number, identity -> netty.tcp(identity, "", List::of));
  }
}
