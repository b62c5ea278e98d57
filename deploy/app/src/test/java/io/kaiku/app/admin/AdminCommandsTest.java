package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.streams.Keys;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests {@code top}, {@code trace} and {@code support-bundle} against a node that has two
 * neighbours and every kind of secret.
 */
@Tag("long")
class AdminCommandsTest {
  private static final String TOKEN = "a-token-of-the-node";
  private static final String PASSWORD = "a-password-of-a-key";
  private static final String PROPERTY = "a-secret-of-another-library";

  private static Path directory;
  private static Path token;
  private static KaikuProcess eu;
  private static List<KaikuProcess> others;
  private static String admin;

  @BeforeAll
  static void start(@TempDir Path temporary) throws IOException {
    directory = temporary;
    token = Files.writeString(directory.resolve("token"), TOKEN + "\n");
    Files.writeString(directory.resolve("password"), PASSWORD + "\n");
    assertThat(KaikuProcess.run("key", "network", file("swarm.key")).exitCode()).isZero();
    eu =
        node(
            "eu-1",
            "-Dother.password=" + PROPERTY,
            "-Dkaiku.other.password=" + PROPERTY,
            "--key",
            file("eu-1.key"),
            "--password-file",
            file("password"),
            "--admin",
            "0",
            "--admin-auth",
            "writes",
            "--admin-token-file",
            token.toString(),
            "--log-level",
            "ROOT=TRACE",
            "org.eclipse.jetty=TRACE");
    others =
        List.of(
            node("us-1", "--seed", eu.address()),
            node("us-2", "-Dkaiku.streams.overlay=off", "--seed", eu.address(), "--admin", "0"));
    admin = admin(eu);
    others.forEach(other -> other.await("subscribed"));
  }

  private static KaikuProcess node(String name, String... more) {
    var arguments = new ArrayList<>(List.of("node", "--name", name, "--json"));
    arguments.addAll(List.of("--data-centre", name.substring(0, 2)));
    arguments.addAll(List.of("--network-key", file("swarm.key"), "--topic", "orders"));
    arguments.addAll(List.of("--listen", KaikuProcess.LOOPBACK));
    arguments.addAll(Arrays.asList(more));
    return KaikuProcess.start(arguments.toArray(String[]::new));
  }

  private static String file(String name) {
    return directory.resolve(name).toString();
  }

  private static String admin(KaikuProcess node) {
    return URI.create(node.await("admin").path("url").asText()).getAuthority();
  }

  @AfterAll
  static void stop() {
    eu.close();
    others.forEach(KaikuProcess::close);
  }

  @Test
  void topPrintsOneReportWithoutATerminal() {
    var top = KaikuProcess.run("top", "--admin", admin);

    assertThat(top.exitCode()).isZero();
    assertThat(top.lines().getFirst())
        .startsWith("Kaiku overlay seen from eu-1")
        .contains("3 peers in");
    assertThat(top.lines())
        .anyMatch(line -> line.startsWith("delivered"))
        .contains("eu", "us")
        .anyMatch(line -> line.matches("  eu-1 +kaiku/\\S+ +2 .*"))
        .anyMatch(line -> line.startsWith("  us-1 "))
        .anyMatch(line -> line.matches("orders +3 .*"));
    assertThat(String.join("", top.lines())).doesNotContain("\033");
  }

  @Test
  void topPrintsOneLineOfJson() {
    var top = KaikuProcess.run("top", "--admin", admin, "--json");

    assertThat(top.event("overlay").path("peers")).hasSizeGreaterThan(1);
  }

  @Test
  void topRestoresTheTerminal() throws IOException {
    try (var top = KaikuProcess.startRaw("-Dkaiku.terminal=true", "top", "--admin", admin)) {
      var shown = until(top.bytes(), "us-1");
      top.handle().destroy();
      var rest = new String(top.bytes().readAllBytes(), UTF_8);

      assertThat(shown).startsWith("\033[?1049h");
      assertThat(rest).endsWith("\033[?1049l");
      assertThat(top.exitCode()).isEqualTo(143);
    }
  }

  @Test
  void topExitsWhenTheNodeStops() throws IOException {
    try (var node = node("ap-1", "--admin", "0");
        var top = KaikuProcess.startRaw("-Dkaiku.terminal=true", "top", "--admin", admin(node))) {
      until(top.bytes(), "ap-1");
      node.handle().destroy();

      assertThat(new String(top.bytes().readAllBytes(), UTF_8)).endsWith("\033[?1049l");
      assertThat(top.exitCode()).isEqualTo(4);
      assertThat(top.stderr()).contains("cannot reach a node at");
    }
  }

  private static String until(InputStream in, String text) throws IOException {
    var read = new StringBuilder();
    while (read.indexOf(text) < 0) {
      int next = in.read();
      assertThat(next).as("end of %s", read).isNotNegative();
      read.append((char) next);
    }
    return read.toString();
  }

  @Test
  void traceShowsThePathOfAnEvent() {
    var json = trace("orders", "one", "--json");
    var text = trace("orders", "two");
    var latest = KaikuProcess.run("trace", "orders", "--admin", admin, "--json");

    assertThat(json.exitCode()).isZero();
    var tree = json.event("trace");
    assertThat(tree.path("arrivals")).hasSize(1);
    assertThat(tree.path("arrivals").path(0).path("name").asText()).isEqualTo("us-1");
    assertThat(tree.path("arrivals").path(0).path("via").asText()).isNotEmpty();
    assertThat(tree.path("missing").path(0).path("reports").asBoolean(true)).isFalse();
    assertThat(text.exitCode()).isZero();
    assertThat(text.lines().getFirst()).isEqualTo("eu-1 (eu) published it");
    assertThat(text.lines()) // received from the publisher, or from us-2 if that was faster
        .anyMatch(line -> line.matches("└─ us-1 \\(us\\)  [\\d.,]+ ms(  \\(sender's score: .+)?"));
    assertThat(latest.exitCode()).isZero();
    assertThat(latest.event("trace").path("topic").asText()).isEqualTo("orders");
  }

  private static KaikuProcess trace(String... arguments) {
    var all = new ArrayList<>(List.of("trace", "--admin", admin));
    all.addAll(List.of("--admin-token-file", token.toString()));
    all.addAll(Arrays.asList(arguments));
    return KaikuProcess.run(all.toArray(String[]::new));
  }

  @Test
  void traceExplainsItsFailures() {
    assertThat(trace("order", "x").stderr()).contains("did you mean orders?");
    assertThat(KaikuProcess.run("trace", "order", "--admin", admin).stderr())
        .contains("did you mean orders?");
    assertThat(KaikuProcess.run("trace", "orders", "x", "--admin", admin).stderr())
        .contains("--admin-token-file");
    assertThat(KaikuProcess.run("trace", "orders", "--admin", admin(others.getLast())).stderr())
        .contains("kaiku.streams.overlay");
    assertThat(KaikuProcess.run("trace", "orders", "--admin", "1").exitCode()).isEqualTo(4);
  }

  @Test
  void aSupportBundleContainsAllPartsAndNoSecrets() throws IOException {
    var file = file("bundle.zip");
    var bundle =
        KaikuProcess.run(
            "support-bundle", file, "--admin", admin, "--admin-token-file", token.toString());
    var again = KaikuProcess.run("support-bundle", file, "--admin", admin);

    assertThat(bundle.exitCode()).isZero();
    assertThat(String.join("\n", bundle.lines()))
        .contains("addresses and names of peers and topics", "threads.txt", file)
        .doesNotContain("MISSING");
    assertThat(again.stderr()).contains("already exists");
    var parts = unzipped(file);
    assertThat(parts.get("process.txt")).contains("version = kaiku ", "os = ");
    assertThat(parts.get("settings.txt"))
        .contains("kaiku.options.name = eu-1", "kaiku.node.network-key-file = ", "swarm.key");
    assertThat(parts.get("ready.txt")).isEqualTo("ready\n");
    assertThat(parts.get("peers.json")).contains("\"us\"");
    assertThat(parts.get("topics.json")).contains("orders");
    assertThat(parts.get("overlay.json")).contains("us-1");
    assertThat(parts.get("metrics.txt")).contains("kaiku_");
    assertThat(parts.get("log.txt")).contains("listens on");
    assertThat(parts.get("threads.txt")).contains("kaiku-admin");
    var all = String.join("\n", parts.values());
    for (var secret : secrets()) {
      assertThat(secret).hasSizeGreaterThan(10);
      assertThat(all).doesNotContain(secret);
    }
  }

  private static Map<String, String> unzipped(String file) throws IOException {
    var parts = new TreeMap<String, String>();
    try (var zip = new ZipFile(file)) {
      for (var entry : zip.stream().toList()) {
        parts.put(
            entry.getName().replaceFirst(".*/", ""),
            new String(zip.getInputStream(entry).readAllBytes(), UTF_8));
      }
    }
    return parts;
  }

  private static List<String> secrets() throws IOException {
    var key =
        Keys.encrypted(directory.resolve("eu-1.key"), PASSWORD.toCharArray()).load().encoded();
    var seed = key.slice(4, 36);
    var secrets = new ArrayList<>(List.of(TOKEN, PASSWORD, PROPERTY, key.hex(), seed.hex()));
    secrets.add(Base64.getEncoder().encodeToString(key.toArray()));
    secrets.add(Base64.getEncoder().withoutPadding().encodeToString(seed.toArray()));
    secrets.add(Files.readAllLines(directory.resolve("swarm.key")).getLast());
    return secrets;
  }

  @Test
  void aSupportBundleListsMissingParts() throws IOException {
    var open =
        KaikuProcess.run("support-bundle", file("open.zip"), "--admin", admin, "--json")
            .event("supportBundle");
    var none = KaikuProcess.run("support-bundle", file("none.zip"), "--admin", "1");

    assertThat(open.path("missing")).extracting(JsonNode::asText).contains("threads.txt");
    assertThat(unzipped(file("open.zip")))
        .containsKey("overlay.json")
        .doesNotContainKey("threads.txt");
    assertThat(unzipped(file("open.zip")).get("contents.txt"))
        .containsPattern("threads.txt +MISSING: .*--admin-token-file");
    assertThat(none.exitCode()).isEqualTo(4);
    assertThat(unzipped(file("none.zip")).get("contents.txt")).contains("cannot reach a node");
  }
}
