package io.kaiku.app;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.testing.KaikuProcess;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests the error messages and exit codes for invalid input. */
@Tag("system")
class UsageTest {
  private static final String NOWHERE = "/ip4/127.0.0.1/tcp/1";

  static Stream<Arguments> invalidInputs() {
    return Stream.of(
        invalid(2, "did you mean --count?", "sub", "t", "--counts", "3"),
        invalid(2, "did you mean --data-centre?", "node", "--data-center", "eu"),
        invalid(2, "Unknown options: '--via'", "topics", "create", "t", "--via", "keeper"),
        invalid(2, "did you mean ping?", "pingg"),
        invalid(2, "Missing required parameter: 'ADDR'", "ping"),
        invalid(2, "--seed needs an address", "peers", "--seed"),
        invalid(2, "\"nonsense\" is not a valid address", "ping", "nonsense"),
        invalid(
            2,
            "\"/ip4/1.2.3/tcp/1\" is not a valid address",
            "node",
            "--listen",
            "/ip4/1.2.3/tcp/1"),
        invalid(2, "(--seed)", "peers", "--seed", "/ip4/127.0.0.1/tcp/99999"),
        invalid(2, "'echo' is not a protocol id", "listen", "echo"),
        invalid(
            2, "use --signature-policy sign or nosign", "sub", "t", "--signature-policy", "maybe"),
        invalid(2, "specify one with --seed, or accept", "pub", "t"),
        invalid(2, "specify a running peer with --seed", "peers"),
        invalid(2, "/nowhere/events does not exist", "demo", "--input", "/nowhere/events"),
        invalid(2, "specify a subcommand: new, show or network", "key"),
        invalid(2, "did you mean kaiku.node.listen?", "-Dkaiku.node.lisen=[]", "node"),
        invalid(2, "/nowhere.conf does not exist", "node", "--config", "/nowhere.conf"),
        invalid(2, "/nowhere.conf does not exist", "node", "--config", "/nowhere.conf", "--echo"),
        invalid(2, "is not a valid [HOST:]PORT, such as 9100", "node", "--admin", "here"),
        invalid(3, "create it with `kaiku key new /nowhere/k`", "sub", "t", "--key", "/nowhere/k"),
        invalid(3, "/udp/4001/quic-v1", "node", "--listen", "/ip4/127.0.0.1/udp/0/quic"),
        invalid(4, "/udp/4001/quic-v1", "ping", "/ip4/127.0.0.1/udp/1/quic"),
        invalid(4, "Connection refused); is the peer running", "ping", NOWHERE),
        invalid(4, "no seed is reachable: cannot reach", "peers", "--seed", NOWHERE),
        invalid(4, "(--seed)", "pub", "t", "--wait", "1", "--seed", NOWHERE));
  }

  private static Arguments invalid(int exitCode, String message, String... arguments) {
    return Arguments.of(exitCode, message, arguments);
  }

  @ParameterizedTest
  @MethodSource("invalidInputs")
  void invalidInputIsReportedWithARemedy(int exitCode, String message, String[] arguments) {
    var command = KaikuProcess.runWith("an event\n", arguments);

    assertThat(command.stderr()).contains("kaiku: ").contains(message);
    assertThat(command.stderr()).doesNotContain("Exception").doesNotContain("\tat ");
    assertThat(command.exitCode()).isEqualTo(exitCode);
  }

  @Test
  void errorsAreJsonInJsonMode() {
    var command = KaikuProcess.run("ping", NOWHERE, "--json");

    var error = command.event("error");
    assertThat(error.path("exitCode").asInt()).isEqualTo(4).isEqualTo(command.exitCode());
    assertThat(error.path("setting").asText()).isEqualTo("ADDR");
    assertThat(error.path("message").asText()).contains("is the peer running");
    assertThat(command.stderr()).isEmpty();
  }

  @Test
  void reportsAPortInUse() throws IOException {
    try (var taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      var address = "/ip4/127.0.0.1/tcp/" + taken.getLocalPort();

      var node = KaikuProcess.run("node", "--listen", address);
      var admin = KaikuProcess.run("node", "--admin", String.valueOf(taken.getLocalPort()));

      assertThat(node.exitCode()).isEqualTo(3);
      assertThat(node.stderr())
          .contains("cannot listen on " + address + ": Address already in use")
          .contains("choose an address of this host and a port that is free")
          .contains("(--listen)");
      assertThat(admin.exitCode()).isEqualTo(3);
      assertThat(admin.stderr()).contains("choose another port with --admin");
    }
  }

  @Test
  void rejectsAWorldReadableKeyFile(@TempDir Path directory) throws IOException {
    var key = Files.writeString(directory.resolve("key"), "not a key");
    Files.setPosixFilePermissions(key, PosixFilePermissions.fromString("rw-r--r--"));
    var shared = KaikuProcess.run("node", "--key", key.toString());
    Files.setPosixFilePermissions(key, PosixFilePermissions.fromString("rw-------"));
    var broken = KaikuProcess.run("node", "--key", key.toString());

    assertThat(shared.exitCode()).isEqualTo(3);
    assertThat(shared.stderr()).contains("chmod 600 " + key).contains("(--key)");
    assertThat(broken.exitCode()).isEqualTo(3);
    assertThat(broken.stderr()).contains(key + " holds no valid key");
  }

  @Test
  void healthReportsAnUnreachableNode() {
    var health = KaikuProcess.run("health", "--admin", "1");

    assertThat(health.exitCode()).isEqualTo(1);
    assertThat(health.lines())
        .singleElement()
        .asString()
        .startsWith("not ready: cannot reach a node at http://127.0.0.1:1/readyz");
  }

  @Test
  void helpListsCommandsAndExitCodes() {
    var help = KaikuProcess.run("--help");

    assertThat(help.exitCode()).isZero();
    assertThat(String.join("\n", help.lines()))
        .contains(
            "demo", "node", "pub", "sub", "ping", "identify", "stream", "listen", "peers", "key")
        .contains("health", "top", "trace", "support-bundle")
        .contains("completion", "Exit codes:", "130", "143")
        .doesNotContain("demo-member");
  }

  @Test
  void printsTheBuildVersion() {
    assertThat(KaikuProcess.run("--version").lines().getFirst())
        .matches("kaiku \\d+\\.\\d+\\.\\d+\\S* \\(Java .*\\)");
  }

  @Test
  void theCompletionScriptCompletes(@TempDir Path directory) throws Exception {
    var script = directory.resolve("completion");
    Files.write(script, KaikuProcess.run("completion").lines());

    var bash =
        new ProcessBuilder(
                "bash",
                "-c",
                "source \"$1\" && COMP_WORDS=(kaiku ident) COMP_CWORD=1 COMP_LINE='kaiku ident'"
                    + " && _complete_kaiku && echo \"${COMPREPLY[@]}\"",
                "bash",
                script.toString())
            .redirectErrorStream(true)
            .start();

    assertThat(
            new String(
                bash.getInputStream().readAllBytes(), java.nio.charset.StandardCharsets.UTF_8))
        .isEqualToIgnoringWhitespace("identify");
    assertThat(bash.waitFor(60, TimeUnit.SECONDS)).isTrue();
  }
}
