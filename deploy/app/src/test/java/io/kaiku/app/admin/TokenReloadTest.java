package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;

import io.kaiku.app.command.NodeCommand;
import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.app.testing.TrustFixtures;
import io.kaiku.kernel.bytes.MalformedException;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;
import picocli.CommandLine.Model.OptionSpec;

/** Damages each token file of a running node in turn. */
@Timeout(300)
class TokenReloadTest {
  private static final List<Holder> HOLDERS =
      List.of(
          new Holder("--admin-token-file", "", "admin", "orders"),
          new Holder("--admin-read-token-file", "", "read", "billing"),
          new Holder("--admin-service-token", "orders=", "orders", "billing"),
          new Holder("--admin-service-token", "billing=", "billing", "admin"),
          new Holder("--nats-token-file", "", "nats", "nats-billing"),
          new Holder("--nats-service-token", "orders=", "nats-orders", "nats"),
          new Holder("--nats-service-token", "billing=", "nats-billing", "nats-orders"));

  @TempDir Path directory;
  private final SoftAssertions softly = new SoftAssertions();
  private URI admin;
  private URI nats;

  /** An option with its file, and another file whose token the test copies into it. */
  private record Holder(String option, String prefix, String file, String copied) {}

  @Test
  void everyTokenOptionIsCovered() {
    assertThat(new CommandLine(new NodeCommand()).getCommandSpec().options())
        .extracting(OptionSpec::longestName)
        .filteredOn(name -> name.contains("token"))
        .hasSameElementsAs(HOLDERS.stream().map(Holder::option).toList());
  }

  @Test
  @Tag("system")
  void aBadFileAffectsOnlyItsTokenAndIsLoggedOnce() throws IOException, MalformedException {
    List<String> log;
    try (var node = startNode()) {
      admin = URI.create(node.await("admin").path("url").asText());
      nats = URI.create(node.await("nats").path("url").asText());
      for (Holder holder : HOLDERS) {
        Files.delete(path(holder.file));
        assertRefused("deleted", holder.file);
        Files.writeString(path(holder.file), "short");
        assertRefused("short", holder.file);
        Files.writeString(path(holder.file), token(holder.copied));
        assertRefused("copied", holder.file, holder.copied);
        Files.writeString(path(holder.file), token(holder.file));
        assertRefused("restored");
      }
      softly
          .assertThat(http("POST /api/reload", "wrong"))
          .contains(" 401 ")
          .doesNotContain("--admin");
      Files.writeString(path("read"), token("admin"));
      assertRefused("the administrator's", "read");
      Files.writeString(path("read"), token("read"));
      assertStreamsEndWithTheirTokens();
      node.handle().destroy();
      log = node.stderr().lines().toList();
    }
    for (Holder holder : HOLDERS) {
      assertLoggedOnce(log, "no such file", holder.file);
      assertLoggedOnce(log, "at least 16 characters", holder.file);
      assertLoggedOnce(log, "same token", holder.file, holder.copied);
    }
    assertLoggedOnce(log, "can also make changes", "read", "admin");
    softly.assertThat(log).noneMatch(line -> line.contains(token("")));
    softly.assertAll();
  }

  private void assertStreamsEndWithTheirTokens() throws IOException {
    String events = "/api/topics/news/events";
    try (var ofAdmin = openStream(events, "admin");
        var ofReader = openStream("/api/stream", "read");
        var ofBilling = openStream(events, "billing");
        var ofOrders = openStream(events, "orders")) {
      for (String file : List.of("admin", "read", "orders")) {
        Files.writeString(path("next"), token("next-" + file));
        Files.move(path("next"), path(file), StandardCopyOption.ATOMIC_MOVE);
      }
      for (InputStream stream : List.of(ofAdmin, ofReader, ofOrders)) {
        assertTimeoutPreemptively(
            Duration.ofSeconds(60), () -> stream.transferTo(OutputStream.nullOutputStream()));
      }
      assertThat(http("POST " + events + "?key=later", token("billing"))).contains(" 200 ");
      var lines = new BufferedReader(new InputStreamReader(ofBilling, UTF_8)).lines();
      assertThat(lines.anyMatch(line -> line.contains("later"))).isTrue();
    }
  }

  private InputStream openStream(String route, String file) throws IOException {
    InputStream in = send("GET " + route, token(file)).getInputStream();
    assertThat(in.readNBytes(12)).asString(UTF_8).isEqualTo("HTTP/1.1 200");
    return in;
  }

  private KaikuProcess startNode() throws IOException, MalformedException {
    Path signer = TrustFixtures.createAdministrator(directory.resolve("pki"));
    Files.writeString(
        directory.resolve("signed"),
        TrustFixtures.sign("* may act-for, publish, subscribe *", signer));
    var command =
        new StringBuilder("node --json --service-certificates @pki/admin --policy-file @signed")
            .append(" --admin 0 --admin-auth api --nats 0 --listen " + KaikuProcess.LOOPBACK);
    for (Holder holder : HOLDERS) {
      Files.writeString(path(holder.file), token(holder.file));
      command.append(" " + holder.option + " " + holder.prefix + path(holder.file));
    }
    return KaikuProcess.start(arguments(command.toString()));
  }

  private String[] arguments(String command) {
    return command.replace("@", directory + "/").split(" ");
  }

  private Path path(String file) {
    return directory.resolve(file + ".token");
  }

  private static String token(String file) {
    return "sesame-sesame-sesame-" + file;
  }

  private void assertLoggedOnce(List<String> log, String rule, String... files) {
    softly
        .assertThat(log)
        .filteredOn(line -> line.contains(rule))
        .filteredOn(
            line -> List.of(files).stream().allMatch(file -> line.contains(path(file).toString())))
        .as("%s: %s", List.of(files), rule)
        .hasSize(1);
  }

  private void assertRefused(String state, String... files) throws IOException {
    List<String> refused = new ArrayList<>();
    for (Holder holder : HOLDERS) {
      // The route responds with 403 to a service that it has recognised.
      boolean isKnown =
          holder.option.startsWith("--nats")
              ? connectsToNats(token(holder.file))
              : http("GET /api/peers", token(holder.file)).matches("(?s)HTTP/1.1 (200|403).*");
      if (!isKnown) {
        refused.add(holder.file);
      }
    }
    softly.assertThat(refused).as(state).containsExactlyInAnyOrder(files);
  }

  private String http(String request, String token) throws IOException {
    try (var socket = send(request, token)) {
      return new String(socket.getInputStream().readAllBytes(), UTF_8);
    }
  }

  private Socket send(String request, String token) throws IOException {
    var socket = new Socket(admin.getHost(), admin.getPort());
    String headers = "Host: localhost\r\nConnection: close\r\nAuthorization: Bearer " + token;
    socket
        .getOutputStream()
        .write((request + " HTTP/1.1\r\n" + headers + "\r\n\r\n").getBytes(UTF_8));
    return socket;
  }

  private boolean connectsToNats(String token) throws IOException {
    try (var socket = new Socket(nats.getHost(), nats.getPort());
        var in = new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8))) {
      assertThat(in.readLine()).startsWith("INFO");
      String connect = "CONNECT {\"verbose\":false,\"auth_token\":\"" + token + "\"}\r\nPING\r\n";
      socket.getOutputStream().write(connect.getBytes(UTF_8));
      return "PONG".equals(in.readLine());
    }
  }
}
