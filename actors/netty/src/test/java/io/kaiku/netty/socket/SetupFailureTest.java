package io.kaiku.netty.socket;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Transport;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.kernel.net.TransportException.ListenFailed;
import io.kaiku.netty.NettyTransports;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.connection.Libp2pQuic;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.netty.testing.AdmissionGate;
import io.kaiku.netty.testing.TransportHost;
import java.util.List;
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

  @BeforeAll
  static void start() {
    netty = NettyTransports.start(CONFIG, DnsConfig.defaults(), TransportObserver.NONE);
  }

  @AfterAll
  static void stop() {
    Wait.value(netty.close());
  }

  @Test
  void linkageErrorFailsTheListen() {
    try (TransportHost host = brokenQuicHost()) {
      assertThat(listenFailure(host.transport(), QUIC))
          .hasMessageContaining("NoSuchMethodError: newerMethod")
          .satisfies(failure -> assertThat(failure.remedy()).doesNotContain("port"));
    }
  }

  @Test
  void linkageErrorFailsTheDial() {
    try (TransportHost listener = new TransportHost(2, identity -> netty.quic(identity, ""));
        TransportHost host = brokenQuicHost()) {
      Dial dial = Dial.to(listener.listen(QUIC).addresses().getFirst());
      assertThat(Wait.failure(host.transport().dial(dial).connection()))
          .isInstanceOf(TransportException.Refused.class)
          .hasMessageContaining("NoSuchMethodError: newerMethod");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"/ip4/127.0.0.1/tcp/0", "/ip4/127.0.0.1/udp/0/quic-v1"})
  void portInUseSuggestsAnotherPort(String anyAddress) {
    Multiaddr address = Multiaddr.of(anyAddress);
    boolean quic = address.equals(QUIC);
    try (TransportHost host =
        new TransportHost(1, id -> quic ? netty.quic(id, "") : netty.tcp(id, "", List::of))) {
      Multiaddr taken = host.listen(address).addresses().getFirst();
      assertThat(listenFailure(host.transport(), taken).remedy()).contains("a port that is free");
    }
  }

  private static ListenFailed listenFailure(Transport transport, Multiaddr address) {
    return (ListenFailed)
        Wait.failure(transport.listen(address, AdmissionGate.OPEN.toInbound(unused -> {})));
  }

  /** Returns a host whose QUIC behaves as it does on a Netty that lacks a method. */
  private static TransportHost brokenQuicHost() {
    return new TransportHost(
        1,
        identity ->
            new QuicTransport(
                netty.environment(identity, ""),
                new Libp2pQuic(
                    () -> {
                      throw new NoSuchMethodError("newerMethod");
                    })));
  }
}
