package io.kaiku.app;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.testing.KaikuProcess;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("system")
class OtherLanguagesTest {
  private static final String TOKEN = "0123456789abcdef";

  @TempDir Path directory;

  @Test
  void aCommandAcknowledgesTheEventsOfANatsClientOnlyByItsSuccess() throws IOException {
    Path token =
        Files.writeString(
            directory.resolve("token"), "\uFEFF# For all clients\r\n" + TOKEN + "\r\n");
    String node = "node --json --keeper --keep orders --nats 0 --listen " + KaikuProcess.LOOPBACK;
    try (var keeper =
        KaikuProcess.start(
            (node + " --nats-token-file " + token + " --data-dir " + directory).split(" "))) {
      URI url = URI.create(keeper.await("nats").path("url").asText());
      assertThat(publish(url, "guess", "forged")).isEqualTo("-ERR 'Authorization Violation'");
      assertThat(publish(url, TOKEN, "poison")).startsWith("MSG _INBOX.a");
      assertThat(publish(url, TOKEN, "$(tea)")).startsWith("MSG _INBOX.a");

      String command =
          "read -r text; echo $EVENT_OFFSET $EVENT_ATTEMPT $EVENT_KEY $text; [ $text != poison ]";
      var handler =
          KaikuProcess.run(
              "sub",
              "orders",
              "--subscription",
              "billing",
              "--exec",
              command,
              "--attempts",
              "2",
              "--count",
              "1",
              "--seed",
              keeper.address());

      assertThat(handler.lines())
          .as("%s", handler)
          .containsExactly("1 1 k poison", "1 2 k poison", "2 1 k $(tea)");
      assertThat(handler.stderr()).contains("the command has exited with 1", "orders.dead");
      assertThat(handler.exitCode()).isZero();
    }
  }

  /** Publishes six bytes with a key, and returns the first line of the response. */
  private static String publish(URI url, String token, String payload) throws IOException {
    try (var socket = new Socket(url.getHost(), url.getPort())) {
      String commands =
          "CONNECT {\"auth_token\":\""
              + token
              + "\"}\r\nSUB _INBOX.a 1\r\n"
              + "HPUB orders _INBOX.a 26 32\r\nNATS/1.0\r\nKaiku-Key: k\r\n\r\n"
              + payload
              + "\r\n";
      socket.getOutputStream().write(commands.getBytes(UTF_8));
      var lines = new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8));
      return lines.lines().skip(1).findFirst().orElseThrow();
    }
  }

  @Test
  @Tag("long")
  void anOpenGatewayBeyondLoopbackIsRefusedWithTheOptionsThatHelp() {
    var node = KaikuProcess.run("node", "--listen", KaikuProcess.LOOPBACK, "--nats", "0.0.0.0:0");

    assertThat(node.exitCode()).isEqualTo(2);
    assertThat(node.stderr())
        .contains("any host that reaches", "--nats-token-file", "--nats-anonymous");
  }
}
