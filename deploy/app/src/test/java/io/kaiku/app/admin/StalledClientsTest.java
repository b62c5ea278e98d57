package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.testing.KaikuProcess;
import java.io.IOException;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A node with the chart's heap of 256 MiB, whose clients have 500 MB of unfinished messages. */
@Tag("system")
class StalledClientsTest {
  private static final String TOKEN = "0123456789abcdef";
  private static final byte[] MEGABYTE = new byte[1_000_000];

  private final List<Socket> clients = new ArrayList<>();

  @AfterEach
  void disconnect() throws IOException {
    for (Socket client : clients) {
      client.close();
    }
  }

  @Test
  void httpAndNatsClientsShareOneBudget(@TempDir Path directory) throws IOException {
    Path token = Files.writeString(directory.resolve("token"), TOKEN);
    try (var node =
        KaikuProcess.start(
            "node",
            "--json",
            "--listen",
            KaikuProcess.LOOPBACK,
            "--topic",
            "a",
            "--admin",
            "0",
            "--admin-token-file",
            token.toString(),
            "--nats",
            "0",
            "--nats-anonymous")) {
      URI admin = URI.create(node.await("admin").path("url").asText());
      URI nats = URI.create(node.await("nats").path("url").asText());

      for (int i = 0; i < 250; i++) {
        send(admin, postOf(MEGABYTE.length + 1));
        send(nats, "CONNECT {}\r\nPUB a " + (MEGABYTE.length + 1) + "\r\n");
      }
      Socket complete = send(admin, postOf(MEGABYTE.length));

      assertThat(new String(complete.getInputStream().readNBytes(12), UTF_8))
          .isEqualTo("HTTP/1.1 200");
      node.handle().destroy();
      assertThat(node.exitCode()).isEqualTo(143);
      assertThat(node.stderr())
          .contains("the unfinished messages of all clients exceed")
          .doesNotContain("OutOfMemoryError");
    }
  }

  private static String postOf(int length) {
    return "POST /api/topics/a/events HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer "
        + TOKEN
        + "\r\nContent-Length: "
        + length
        + "\r\n\r\n";
  }

  private Socket send(URI server, String head) throws IOException {
    var client = new Socket(server.getHost(), server.getPort());
    clients.add(client);
    client.getOutputStream().write(head.getBytes(UTF_8));
    client.getOutputStream().write(MEGABYTE);
    return client;
  }
}
