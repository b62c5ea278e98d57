package io.kaiku.netty;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Role;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.Transport;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.config.NettyConfig.Security;
import io.kaiku.netty.config.NettyConfig.ThreadConfig;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.netty.engine.IoEngine;
import io.kaiku.netty.testing.ChunkPublisher;
import io.kaiku.netty.testing.DelayingTcpProxy;
import io.kaiku.netty.testing.HashingSubscriber;
import io.kaiku.netty.testing.LeakRecorder;
import io.kaiku.netty.testing.RawYamuxPeer;
import io.kaiku.netty.testing.TransportHost;
import io.kaiku.netty.testing.Wait;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** What every engine of TCP keeps. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class TcpContract implements TransportContract, SubstreamContract {
  private final IoEngine engine;
  private NettyTransports netty;

  TcpContract(IoEngine engine) {
    this.engine = engine;
  }

  @BeforeAll
  void start() {
    assumeTrue(
        engine.unavailability() == null, () -> engine + " is not here: " + engine.unavailability());
    NettyConfig config = NettyConfig.defaults();
    netty =
        NettyTransports.start(
            new NettyConfig(
                securities(),
                new ThreadConfig(List.of(engine), config.threads().count()),
                config.sockets(),
                config.timeouts(),
                config.substreams(),
                config.yamux(),
                config.webSocket()),
            DnsConfig.defaults(),
            TransportObserver.NONE);
  }

  /** What its connections are secured with. */
  List<Security> securities() {
    return NettyConfig.defaults().security();
  }

  @AfterAll
  void stop() {
    if (netty != null) {
      Wait.value(netty.close());
      assertThat(LeakRecorder.leaks()).isEmpty();
    }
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
  public long held() {
    return netty.bufferedBytes();
  }

  @Override
  public Multiaddr anywhere() {
    return Multiaddr.of("/ip4/127.0.0.1/tcp/0");
  }

  /** When both dial at once, one of them has to answer. */
  @Test
  void whoDialsMayAnswer() throws IOException {
    try (ServerSocket other = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        TransportHost dialer = host(2)) {
      Multiaddr there = Multiaddr.of("/ip4/127.0.0.1/tcp/" + other.getLocalPort());
      CompletionStage<Connection> answered =
          dialer.transport().dial(Dial.to(there).as(Role.RESPONDER)).connection();
      try (RawYamuxPeer initiator = new RawYamuxPeer(other.accept())) {
        initiator.upgrade();
        assertThat(Wait.value(answered).direction()).isEqualTo(Direction.OUTBOUND);
      }
    }
  }

  /** A NAT lets those in who come to the port that it has seen. */
  @Test
  void whoListensDialsFromTheSamePort() {
    try (TransportHost listener = host(1);
        TransportHost dialer = host(2)) {
      Multiaddr own = dialer.listen(anywhere()).addresses().getFirst();
      int port = own.port(Protocol.TCP).orElseThrow();
      Multiaddr there = listener.listen(anywhere()).addresses().getFirst();
      Connection connection =
          Wait.value(dialer.transport().dial(Dial.to(there).from(port)).connection());
      assertThat(connection.facts().localAddress()).isEqualTo(own);
      assertThat(listener.nextInbound().remoteAddress()).isEqualTo(own);
    }
  }

  /** One for TCP, one for the handshake, and one for the question and its answer. */
  @Test
  void theFirstAnswerComesAfterThreeRoundTrips() throws IOException {
    try (TransportHost listener = host(1);
        TransportHost dialer = host(2);
        DelayingTcpProxy link =
            new DelayingTcpProxy(listener.listen(anywhere()).addresses().getFirst())) {
      Dial there = Dial.to(link.address()).expecting(listener.peerId());
      Connection connection = Wait.value(dialer.transport().dial(there).connection());
      Substream echo = Wait.value(connection.openKnown(TransportHost.ECHO));
      HashingSubscriber answer = HashingSubscriber.all(echo.inbound());
      ChunkPublisher.of("question").subscribe(echo.outbound());
      Wait.until("an answer", () -> answer.size() > 0);
      assertThat(link.roundTrips()).isEqualTo(3);
    }
  }

  final TransportHost host(int number) {
    return new TransportHost(number, identity -> netty.tcp(identity, "", List::of));
  }
}
