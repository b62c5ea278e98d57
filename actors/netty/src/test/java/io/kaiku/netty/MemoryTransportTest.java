package io.kaiku.netty;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.net.Transport;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.netty.testing.LeakRecorder;
import java.util.function.Function;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;

class MemoryTransportTest implements TransportContract, SubstreamContract {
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
    return identity -> netty.memory(identity, "");
  }

  @Override
  public Transport transport(Identity identity, String network) {
    return netty.memory(identity, network);
  }

  @Override
  public long bufferedBytes() {
    return netty.bufferedBytes();
  }

  @Override
  public Multiaddr anyAddress() {
    return Multiaddr.of("/memory/0");
  }
}
