package io.kaiku.netty;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Listener;
import io.kaiku.netty.config.NettyConfig.Security;
import io.kaiku.netty.engine.IoEngine;
import io.kaiku.netty.testing.TransportHost;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the TCP contract between peers that prefer TLS. */
class TlsTransportTest extends TcpContract {
  TlsTransportTest() {
    super(IoEngine.NIO);
  }

  @Override
  List<Security> securities() {
    return List.of(Security.TLS, Security.NOISE);
  }

  @Test
  void dialerFallsBackToTheNextSecurityProtocol(@TempDir Path directory) throws Exception {
    var noiseOnly = new NioTransportTest();
    noiseOnly.start(directory);
    try (TransportHost listener = noiseOnly.host(1);
        TransportHost dialer = host(2)) {
      Listener at = listener.listen(anyAddress());
      var remote = Dial.to(at.addresses().getFirst()).expecting(listener.peerId());

      Connection connection = Wait.value(dialer.transport().dial(remote).connection());

      assertThat(connection.facts().security()).isEqualTo("/noise");
    } finally {
      noiseOnly.stop();
    }
  }
}
