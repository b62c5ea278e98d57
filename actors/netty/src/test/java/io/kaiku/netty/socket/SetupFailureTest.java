package io.kaiku.netty.socket;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Transport;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.kernel.net.TransportException.ListenFailed;
import io.kaiku.netty.NettyTransports;
import io.kaiku.netty.TransportEvents;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.connection.FairBudget;
import io.kaiku.netty.connection.LoopContext;
import io.kaiku.netty.engine.Engine;
import io.kaiku.netty.testing.Await;
import io.kaiku.netty.testing.Gate;
import io.kaiku.netty.testing.Host;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A listen or dial that cannot be set up fails with its real cause, and never stays pending. */
class SetupFailureTest {
  private static final NettyConfig CONFIG = NettyConfig.defaults();
  private static final Multiaddr QUIC = Multiaddr.of("/ip4/127.0.0.1/udp/0/quic-v1");

  private static NettyTransports netty;
  private static EventLoopGroup loops;

  @BeforeAll
  static void start() {
    netty = NettyTransports.start(CONFIG, DnsConfig.defaults(), TransportEvents.NONE);
    loops = new MultiThreadIoEventLoopGroup(1, Engine.NIO.ioHandlers());
  }

  @AfterAll
  static void stop() {
    Await.value(netty.close());
    loops.shutdownGracefully(0, 5, TimeUnit.SECONDS).syncUninterruptibly();
  }

  @Test
  void linkageErrorFailsTheListen() {
    try (Host host = brokenQuicHost()) {
      assertThat(listenFailure(host.transport(), QUIC))
          .hasMessageContaining("NoSuchMethodError: newerMethod")
          .satisfies(failure -> assertThat(failure.remedy()).doesNotContain("port"));
    }
  }

  @Test
  void linkageErrorFailsTheDial() {
    try (Host listener = new Host(2, identity -> netty.quic(identity, ""));
        Host host = brokenQuicHost()) {
      Dial dial = Dial.to(listener.listen(QUIC).addresses().getFirst());
      assertThat(Await.failure(host.transport().dial(dial).connection()))
          .isInstanceOf(TransportException.Refused.class)
          .hasMessageContaining("NoSuchMethodError: newerMethod");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"/ip4/127.0.0.1/tcp/0", "/ip4/127.0.0.1/udp/0/quic-v1"})
  void portInUseSuggestsAnotherPort(String anywhere) {
    Multiaddr address = Multiaddr.of(anywhere);
    boolean quic = address.equals(QUIC);
    try (Host host = new Host(1, id -> quic ? netty.quic(id, "") : netty.tcp(id, "", List::of))) {
      Multiaddr taken = host.listen(address).addresses().getFirst();
      assertThat(listenFailure(host.transport(), taken).remedy()).contains("a port that is free");
    }
  }

  private static ListenFailed listenFailure(Transport transport, Multiaddr address) {
    return (ListenFailed) Await.failure(transport.listen(address, Gate.OPEN.then(unused -> {})));
  }

  /** Returns a host whose QUIC behaves as it does on a Netty that lacks a method. */
  private static Host brokenQuicHost() {
    return new Host(
        1,
        identity ->
            new QuicTransport(
                Engine.NIO,
                loops,
                CONFIG,
                netty.names(),
                () ->
                    new LoopContext(
                        identity, "", CONFIG, TransportEvents.NONE, new FairBudget(1 << 24)),
                () -> {
                  throw new NoSuchMethodError("newerMethod");
                }));
  }
}
