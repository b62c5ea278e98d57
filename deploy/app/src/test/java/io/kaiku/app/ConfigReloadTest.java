package io.kaiku.app;

import static java.util.Map.entry;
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
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Changes the configuration file of a running node. */
class ConfigReloadTest {
  private static final String BEFORE =
      """
      kaiku.options { listen = ["/ip4/127.0.0.1/tcp/0"], data-centre = eu, log-format = json }
      """;

  /** Additions with which the node cannot start, each with a part of the reason. */
  private static final Map<String, String> REFUSALS =
      Map.ofEntries(
          entry("kaiku.ping.timout = 7s", "did you mean kaiku.ping.timeout?"),
          entry("kaiku.durable.topic.max-age = 30", "max-age must be auto or at least 1h"),
          entry("kaiku.mdns.enabled = on", "is for peers on other machines"),
          entry("kaiku.options.topic = ['orders']", "kaiku.conf: 2"),
          entry("kaiku.options.topik = [orders]", "did you mean kaiku.options.topic?"),
          entry("kaiku.options.topic = [\"\"]", "topic"),
          entry("kaiku.options.mdns = true", "is for peers on other machines"),
          entry("kaiku.options.proxy = nonsense", "the proxy URL is invalid"),
          entry("kaiku.options { proxy = \"socks5://127.0.0.1:1\" }", "a peer with a proxy"),
          entry("kaiku.options.listen = [nonsense]", "is not a valid address"),
          entry("kaiku.options.seed = [nonsense]", "is not a valid address"),
          entry("kaiku.options.dht = sometimes", "--dht must be"),
          entry("kaiku.options { records = true, dht = client }", "stores no records"),
          entry(
              "kaiku.options { records = true, dht = server }, kaiku.records.max-entries = -1",
              "max-entries"),
          entry("kaiku.options.log-level = [LOUD]", "unknown log level"),
          entry(
              "kaiku.options { topic = a, signature-policy = maybe }", "unknown signature policy"),
          entry("kaiku.options.members = /nowhere/members", "/nowhere/members"),
          entry("kaiku.options.admin-auth = some", "--admin-auth"),
          entry("kaiku.options.nats = here", "here"),
          entry("kaiku.options.nats = \"0.0.0.0:0\"", "--nats-anonymous"),
          entry("kaiku.options.nats-anonymous = true", "has no effect"));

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
      var response = reload(node, 200);

      assertThat(response).contains("\"taken\":[\"kaiku.swarm.gater.deny-peers\"]");
      assertThat(response).contains("\"afterRestart\":[\"kaiku.ping.timeout\"]");
      assertThat(node.await("disconnected").path("peerId").asText()).isEqualTo(peer);

      for (var refusal : REFUSALS.entrySet()) {
        change(file, "log-level = [ERROR]");
        Files.writeString(file, refusal.getKey(), java.nio.file.StandardOpenOption.APPEND);
        assertThat(reload(node, 400)).as(refusal.getKey()).contains(refusal.getValue());
      }
      // No refused file has applied its log level, and only the new options allow the new setting.
      change(file, "log-level = [ERROR], open = true");
      Files.writeString(file, "kaiku.mdns.enabled = on", java.nio.file.StandardOpenOption.APPEND);
      var changes = KaikuProcess.json(reload(node, 200));
      assertThat(changes.path("taken").toString()).contains("options.log-level");
      assertThat(changes.path("afterRestart").toString()).contains("options.open", "mdns.enabled");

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

  private static String reload(KaikuProcess node, int status) throws Exception {
    var url = URI.create(node.await("admin").path("url").asText()).resolve("/api/reload");
    var request =
        HttpRequest.newBuilder(url)
            .header("Authorization", "Bearer 0123456789abcdef")
            .POST(HttpRequest.BodyPublishers.noBody())
            .build();
    try (var client = HttpClient.newHttpClient()) {
      var response = client.send(request, BodyHandlers.ofString());
      assertThat(response.statusCode()).as(response.body()).isEqualTo(status);
      return response.body();
    }
  }
}
