package io.kaiku.lab.bench.libp2p;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.lab.bench.process.CpuAffinity;
import java.io.IOException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the commands that benchmarks send to their worker processes. */
@Tag("long")
class ContenderTest {
  private static final CpuAffinity ANY = CpuAffinity.unpinned("");

  @Test
  void theKaikuWorkerExecutesEachCommand() throws IOException {
    var kaiku = Contender.of(Contender.KAIKU, "quic");
    try (var server = kaiku.start(ANY, 0);
        var client = kaiku.start(ANY, 1)) {
      var address = server.ready().path("address").asText();
      assertThat(client.execute("perf " + address + " 1000000 4").path("firstNanos").asLong())
          .isPositive();
      assertThat(client.execute("requests " + address + " 10 4").path("eachNanos")).hasSize(10);
      client.execute("dialers 2");
      var result = client.execute("handshakes " + address);
      assertThat(result.path("answeredNanos").asLong())
          .isGreaterThan(result.path("nanos").asLong());
      client.execute("connect " + address + " 2");
      assertThat(server.execute("settle").path("heapBytes").asLong()).isPositive();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"noise", "tls", "quic"})
  @EnabledOnOs(OS.LINUX)
  void theNettyWorkerTransfersBytes(String transport) throws IOException {
    try (var floor = Contender.of(Contender.FLOOR, transport).start(ANY, 0)) {
      var port = floor.ready().path("address").asText();
      assertThat(floor.execute("perf " + port + " 1000000").path("nanos").asLong()).isPositive();
    }
  }
}
