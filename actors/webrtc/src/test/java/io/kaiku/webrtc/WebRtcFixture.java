package io.kaiku.webrtc;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.net.Transport;
import io.kaiku.netty.NettyTransports;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.config.NettyConfig.TimeoutConfig;
import io.kaiku.netty.testing.NettyConfigs;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;

/** Event loops for one test, whose timeouts a busy machine does not reach. */
abstract class WebRtcFixture {
  /** The last detail of each kind of incident. */
  final Map<String, String> incidents = new ConcurrentHashMap<>();

  final NettyTransports netty =
      start(NettyConfigs.with(new TimeoutConfig(50_000, 50_000, 50_000, lingerMs(), 15_000)));

  @AfterEach
  void stop() {
    Wait.value(netty.close());
    assertThat(incidents.keySet())
        .as("%s", incidents)
        .noneMatch(
            n -> n.endsWith("internal_error") && !incidents.get(n).contains("a bug in a gate"));
  }

  /** Returns how long a closing connection waits for acknowledgements. */
  long lingerMs() {
    return 50_000;
  }

  final NettyTransports start(NettyConfig config) {
    return NettyTransports.start(
        config, DnsConfig.defaults(), (name, remote, detail) -> incidents.put(name, detail));
  }

  public Function<Identity, Transport> transports() {
    return identity -> transport(identity, "");
  }

  public Transport transport(Identity identity, String network) {
    return new DialingTransport(netty.environment(identity, network));
  }

  public Multiaddr anyAddress() {
    return Multiaddr.of("/ip4/127.0.0.1/udp/0/webrtc-direct");
  }
}
