package io.kaiku.app;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.testing.KaikuProcess;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.TimeUnit;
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
                "--admin",
                "0",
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
      assertThat(awaitServingGauge(admin.resolve("/metrics"))).contains("role=\"dht\"");
    }
  }

  /** Returns the first line with a serving role. Gauges are sampled periodically. */
  private static String awaitServingGauge(URI metrics) throws IOException {
    long endNanos = System.nanoTime() + TimeUnit.MINUTES.toNanos(1);
    while (System.nanoTime() - endNanos < 0) {
      try (InputStream body = metrics.toURL().openStream()) {
        var serving =
            new String(body.readAllBytes(), StandardCharsets.UTF_8)
                .lines()
                .filter(line -> line.matches("kaiku_standby\\{.*state=\"serving\".*} 1(\\.0)?"))
                .findFirst();
        if (serving.isPresent()) {
          return serving.get();
        }
      }
    }
    throw new AssertionError("no role is reported as serving");
  }
}
