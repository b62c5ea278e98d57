package io.kaiku.netty;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.netty.config.NettyConfig.WebSocketConfig;
import io.kaiku.netty.testing.TestCertificate;
import java.nio.file.Path;

/** Runs the transport contracts over WebSockets in TLS. */
class SecureWebSocketTransportTest extends WebSocketTransportTest {
  @Override
  WebSocketConfig certificates(Path directory) throws Exception {
    return TestCertificate.of("localhost").write(directory);
  }

  @Override
  public Multiaddr anyAddress() {
    return Multiaddr.of("/ip4/127.0.0.1/tcp/0/tls/ws");
  }
}
