package io.kaiku.netty;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.net.Transport;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.config.NettyConfig.WebSocketConfig;
import io.kaiku.netty.testing.NettyConfigs;
import io.kaiku.netty.testing.TransportFixture;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Function;

/** Runs the transport contracts over WebSockets. */
class WebSocketTransportTest extends TransportFixture
    implements TransportContract, SubstreamContract {

  @Override
  protected NettyConfig config(Path directory) throws Exception {
    return NettyConfigs.with(NettyConfigs.patient().timeouts(), certificates(directory));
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
  public Multiaddr anyAddress() {
    return Multiaddr.of("/ip4/127.0.0.1/tcp/0/ws");
  }
}
