package io.kaiku.app;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.harness.Wait;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests what an operator sees of a takeover. */
@Tag("long")
class StandbyCommandsTest {
  @Test
  void aTakeoverAppearsInTheLogInDoctorInTopAndInTheMetrics() throws IOException {
    try (var standby =
            KaikuProcess.start(
                "node",
                "--json",
                "--standby",
                "--dht",
                "client",
                "--admin=0",
                "--admin-auth=api",
                "--listen",
                KaikuProcess.LOOPBACK);
        var member =
            KaikuProcess.start(
                "node", "--json", "--listen", KaikuProcess.LOOPBACK, "--seed", standby.address())) {
      member.await("ready");
      standby.awaitStderrLine(line -> line.contains("takes over as a DHT server"));
      URI admin = URI.create(standby.await("admin").path("url").asText());

      assertThat(
              KaikuProcess.run("doctor", member.address(), "--listen", KaikuProcess.LOOPBACK)
                  .lines())
          .anyMatch(line -> line.matches("warn +standby +12D3\\w+ is serving in the role dht.*"));
      assertThat(KaikuProcess.run("top", "--once", "--admin", admin.getAuthority()).lines())
          .anyMatch(line -> line.contains("standby: relay unavailable, dht serving, seed ready"));
      Wait.untilAsserted( // Gauges are sampled periodically.
          () -> {
            try (InputStream body = admin.resolve("/metrics").toURL().openStream()) {
              assertThat(new String(body.readAllBytes(), StandardCharsets.UTF_8).lines())
                  .filteredOn(
                      line -> line.matches("kaiku_standby\\{.*state=\"serving\".*} 1(\\.0)?"))
                  .anyMatch(line -> line.contains("role=\"dht\""));
            }
          });
    }
  }
}
