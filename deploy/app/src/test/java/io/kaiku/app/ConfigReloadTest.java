package io.kaiku.app;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import io.kaiku.app.testing.KaikuProcess;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Changes the configuration file of a running node. */
class ConfigReloadTest {
  private static final String BEFORE =
      """
      kaiku.options { listen = ["/ip4/127.0.0.1/tcp/0"], data-centre = eu, log-format = json }
      """;

  @TempDir private Path directory;

  /** Returns whether this JVM ignores SIGHUP, as under nohup. Child processes inherit that. */
  private static boolean isHangupIgnored() throws IOException {
    var status = Path.of("/proc/self/status");
    return Files.exists(status)
        && Files.readAllLines(status).stream()
            .anyMatch(line -> line.matches("SigIgn:.*[13579bdf]")); // SIGHUP is the lowest bit
  }

  @Test
  void appliesReloadableSettingsAndReportsTheRest() throws Exception {
    assumeFalse(isHangupIgnored(), "SIGHUP does nothing here, as below nohup");
    var file = Files.writeString(directory.resolve("kaiku.conf"), BEFORE);
    var token = Files.writeString(directory.resolve("token"), "0123456789abcdef");
    var key = directory.resolve("new.key");
    try (var other = KaikuProcess.start("node", "--listen", KaikuProcess.LOOPBACK, "--json");
        var node =
            KaikuProcess.start(
                "node",
                "--config",
                file.toString(),
                "--key",
                key.toString(),
                "--admin",
                "0",
                "--admin-token-file",
                token.toString(),
                "--json")) {
      assertThat(node.await("key").path("peerId")).isEqualTo(node.await("ready").path("peerId"));
      assertThat(key).exists();

      change(file, "seed = [\"" + other.address() + "\"], log-level = [INFO]");
      signal(node, "HUP");

      assertThat(node.await(event -> setting(event).equals("kaiku.options.seed")).path("taken"))
          .hasToString("true");
      assertThat(node.await("connected").path("peerId"))
          .isEqualTo(other.await("ready").path("peerId"));

      var peer = other.await("ready").path("peerId").asText();
      Files.writeString(
          file,
          "kaiku.swarm.gater.deny-peers = [" + peer + "]\n",
          java.nio.file.StandardOpenOption.APPEND);
      Files.writeString(file, "kaiku.ping.timeout = 7s\n", java.nio.file.StandardOpenOption.APPEND);
      var response = reload(node);

      assertThat(response).contains("\"taken\":[\"kaiku.swarm.gater.deny-peers\"]");
      assertThat(response).contains("\"afterRestart\":[\"kaiku.ping.timeout\"]");
      assertThat(node.await("disconnected").path("peerId").asText()).isEqualTo(peer);

      Files.writeString(file, "kaiku.ping.timout = 7s");
      assertThat(reload(node)).contains("did you mean kaiku.ping.timeout?");

      Files.writeString(file, "kaiku.durable.topic.max-age = 30");
      assertThat(reload(node)).contains("max-age must be auto or at least 1h");
      Files.writeString(file, "kaiku.options.topic = ['orders']");
      assertThat(reload(node)).contains("the quotes in kaiku.options.topic", "kaiku.conf: 1");

      node.handle().destroy();
      assertThat(node.exitCode()).isEqualTo(143);
      var log = KaikuProcess.json(node.stderr().lines().findFirst().orElseThrow());
      assertThat(log.path("dataCentre").asText()).isEqualTo("eu");
      assertThat(log.path("self")).isEqualTo(node.await("ready").path("peerId"));
      assertThat(log.path("level").asText()).isIn("INFO", "WARN");
    }
  }

  private static void change(Path file, String options) throws IOException {
    Files.writeString(file, BEFORE.replace(" }", ", " + options + " }"));
  }

  private static String setting(com.fasterxml.jackson.databind.JsonNode event) {
    return event.path("setting").asText();
  }

  private static void signal(KaikuProcess node, String name) throws Exception {
    var kill = new ProcessBuilder("kill", "-" + name, "" + node.handle().pid()).start();
    assertThat(kill.waitFor(10, TimeUnit.SECONDS)).isTrue();
  }

  private static String reload(KaikuProcess node) throws Exception {
    var url = URI.create(node.await("admin").path("url").asText()).resolve("/api/reload");
    var request =
        HttpRequest.newBuilder(url)
            .header("Authorization", "Bearer 0123456789abcdef")
            .POST(HttpRequest.BodyPublishers.noBody())
            .build();
    try (var client = HttpClient.newHttpClient()) {
      return client.send(request, BodyHandlers.ofString()).body();
    }
  }
}
