package io.kaiku.kernel.net;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import org.junit.jupiter.api.Test;

class DialTest {
  @Test
  void hostIsTheSniComponent() {
    Multiaddr named = Multiaddr.of("/ip4/192.0.2.1/tcp/443/tls/sni/eu.example/ws");
    assertThat(Dial.to(named).host()).contains("eu.example");
    assertThat(Dial.to(Multiaddr.of("/ip4/192.0.2.1/tcp/4001")).host()).isEmpty();
  }
}
