package io.kaiku.netty;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.netty.config.NettyConfig.WebSocketConfig;
import io.kaiku.netty.testing.TestCertificate;
import java.nio.file.Path;

/** Nor does TLS below them change anything for those above. */
class SecureWebSocketTransportTest extends WebSocketTransportTest {
  @Override
  WebSocketConfig certificates(Path folder) throws Exception {
    return TestCertificate.of("localhost").write(folder);
  }

  @Override
  public Multiaddr anywhere() {
    return Multiaddr.of("/ip4/127.0.0.1/tcp/0/tls/ws");
  }
}
