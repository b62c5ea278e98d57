package io.kaiku.streams.internal;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.harness.CapturedLog;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.node.PeerConfig;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;

@ResourceLock(CapturedLog.LOCK)
class ProxyWarningTest {
  @Test
  void aSeedThatTheProxyCouldImpersonateIsReported() {
    Config given = ConfigFactory.parseString("kaiku.proxy.url = \"socks5://127.0.0.1:9050\"");
    Config all = new ReloadableSettings(List.of(given)).initial();
    Multiaddr seed = Multiaddr.of("/dns4/seed.invalid/tcp/4001");

    try (var log = new CapturedLog()) {
      ProxySettings.checkAddresses(all, PeerConfig.parse(all), List.of(List.of(seed)));

      log.awaitLine(seed.toString(), "names no PeerId");
    }
  }
}
