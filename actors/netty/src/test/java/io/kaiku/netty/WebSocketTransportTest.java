package io.kaiku.netty;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.net.Transport;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.config.NettyConfig.WebSocketConfig;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.netty.testing.LeakRecorder;
import io.kaiku.netty.testing.NettyConfigs;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Function;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** Runs the transport contracts over WebSockets. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class WebSocketTransportTest implements TransportContract, SubstreamContract {
  private NettyTransports netty;

  @BeforeAll
  void start(@TempDir Path directory) throws Exception {
    netty =
        NettyTransports.start(
            NettyConfigs.with(NettyConfig.TimeoutConfig.defaults(), certificates(directory)),
            DnsConfig.defaults(),
            TransportObserver.NONE);
  }

  @AfterAll
  void stop() {
    Wait.value(netty.close());
    assertThat(LeakRecorder.leaks()).isEmpty();
  }

  WebSocketConfig certificates(Path directory) throws Exception {
    return WebSocketConfig.defaults();
  }

  @Override
  public Function<Identity, Transport> transports() {
    return identity -> transport(identity, "");
  }

  @Override
  public Transport transport(Identity identity, String network) {
    return netty.tcp(identity, network, List::of);
  }

  @Override
  public long bufferedBytes() {
    return netty.bufferedBytes();
  }

  @Override
  public Multiaddr anyAddress() {
    return Multiaddr.of("/ip4/127.0.0.1/tcp/0/ws");
  }
}
