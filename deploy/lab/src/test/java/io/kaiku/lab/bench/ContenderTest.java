package io.kaiku.lab.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What contests ask of their processes. */
@Tag("system")
class ContenderTest {
  private static final CpuAffinity ANY = CpuAffinity.any("");

  @Test
  void weDoWhatIsMeasured() throws IOException {
    var we = Contender.of(Contender.OURS, "quic");
    try (var server = we.start(ANY, 0);
        var client = we.start(ANY, 1)) {
      var address = server.ready().path("address").asText();
      assertThat(client.ask("perf " + address + " 1000000 4").path("firstNanos").asLong())
          .isPositive();
      assertThat(client.ask("requests " + address + " 10 4").path("eachNanos")).hasSize(10);
      client.ask("dialers 2");
      var took = client.ask("handshakes " + address);
      assertThat(took.path("answeredNanos").asLong()).isGreaterThan(took.path("nanos").asLong());
      client.ask("connect " + address + " 2");
      assertThat(server.ask("settle").path("heapBytes").asLong()).isPositive();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"noise", "tls", "quic"})
  @EnabledOnOs(OS.LINUX)
  void plainNettyCarriesBytesToo(String transport) throws IOException {
    try (var floor = Contender.of(Contender.FLOOR, transport).start(ANY, 0)) {
      var port = floor.ready().path("address").asText();
      assertThat(floor.ask("perf " + port + " 1000000").path("nanos").asLong()).isPositive();
    }
  }
}
