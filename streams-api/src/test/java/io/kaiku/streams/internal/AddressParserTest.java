package io.kaiku.streams.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.addr.Protocol;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.internal.flow.Blocking;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class AddressParserTest {

  @ParameterizedTest
  @CsvSource({
    "localhost:4001, /dns/localhost/tcp/4001",
    "kaiku-0.kaiku:4001, /dns/kaiku-0.kaiku/tcp/4001",
    "b\u00fccher.example:1, /dns/xn--bcher-kva.example/tcp/1",
    "10.0.0.1:1, /ip4/10.0.0.1/tcp/1",
    "[fd00::1]:1, /ip6/fd00::1/tcp/1",
    "/dns4/eu.example/tcp/1, /dns4/eu.example/tcp/1",
  })
  void parsesHostAndPortOrMultiaddr(String text, String address) {
    assertThat(AddressParser.parse("seeds", text)).hasToString(address);
  }

  @ParameterizedTest
  @ValueSource(strings = {"localhost", "a..b:1", "localhost:99999", "fd00::1:1", ":1", ""})
  void malformedAddressIsRejectedWithTheSettingName(String text) {
    assertThatThrownBy(() -> AddressParser.parse("seeds", text))
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining("seeds")
        .hasMessageContaining("host:port");
  }

  @Test
  void hostAndPortAlsoReachesAQuicListener() {
    try (Peer quic = Peer.builder().listen("/ip4/127.0.0.1/udp/0/quic-v1").startBlocking()) {
      int port = quic.addresses().getFirst().port(Protocol.UDP).orElseThrow();
      try (Peer seeded = Peer.builder().listen().seeds("127.0.0.1:" + port).startBlocking()) {
        assertThat(Blocking.join(seeded.seeded())).isEqualTo(quic.id());
      }
      try (Peer other = Peer.builder().listen().startBlocking()) {
        assertThat(Blocking.join(other.connect("localhost:" + port))).isEqualTo(quic.id());
        assertThatThrownBy(() -> Blocking.join(other.connect("/ip4/127.0.0.1/tcp/" + port)))
            .isInstanceOf(KaikuException.Unreachable.class);
      }
    }
  }
}
