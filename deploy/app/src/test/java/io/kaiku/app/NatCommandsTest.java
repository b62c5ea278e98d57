package io.kaiku.app;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.testing.KaikuProcess;
import java.net.URI;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests {@code relay}, {@code doctor} and {@code peers --explain} on loopback. The NAT lab tests
 * them behind NATs.
 */
@Tag("system")
class NatCommandsTest {
  @Test
  void peersExplainsARelayReservation() {
    try (var relay =
            KaikuProcess.start(
                "relay", "--json", "--unlimited", "--listen", KaikuProcess.LOOPBACK);
        var node =
            KaikuProcess.start(
                "node",
                "--json",
                "--admin",
                "0",
                "--log-level",
                "io.kaiku=INFO",
                "--static-relay",
                relay.address())) {
      node.awaitStderrLine(line -> line.contains("is reached through the relay"));
      String admin = URI.create(node.await("admin").path("url").asText()).getAuthority();

      var explained =
          KaikuProcess.run(
              "peers", "--admin", admin, "--explain", relay.await("ready").path("peerId").asText());

      assertThat(explained.lines())
          .anyMatch(line -> line.contains("reserve with it: 80 % (90 % interval"));
    }
  }

  @Test
  void doctorReportsTheFailedCheck() {
    var doctor = KaikuProcess.run("doctor", "--json", "/ip4/127.0.0.1/tcp/1");

    assertThat(doctor.exitCode()).isEqualTo(1);
    assertThat(doctor.events())
        .filteredOn(event -> event.path("verdict").asText().equals("fail"))
        .singleElement()
        .asString()
        .contains("\"connect\"", "Connection refused");
  }
}
