package io.kaiku.app;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.testing.KaikuProcess;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The DHT of two nodes, by the command line. */
@Tag("system")
class DhtCommandTest {
  private static KaikuProcess first;
  private static KaikuProcess second;

  @BeforeAll
  static void start() {
    first = server();
    second = server("--seed", first.address());
    int left = 20;
    while (left > 0 && dht("find-peer", id(first)).exitCode() != 0) {
      left--; // they have still to hear that the other one is a server, too
    }
    assertThat(left).isPositive();
  }

  private static String id(KaikuProcess node) {
    return node.address().replaceFirst(".*/", "");
  }

  private static KaikuProcess server(String... more) {
    var arguments = new String[] {"node", "--json", "--listen", KaikuProcess.LOOPBACK};
    var dht = new String[] {"--dht", "server", "--dht-open", "text"};
    return KaikuProcess.start(concat(concat(arguments, dht), more));
  }

  private static String[] concat(String[] one, String... other) {
    var all = Arrays.copyOf(one, one.length + other.length);
    System.arraycopy(other, 0, all, one.length, other.length);
    return all;
  }

  private static KaikuProcess dht(String... what) {
    return KaikuProcess.run(concat(concat(new String[] {"dht"}, what), "--seed", second.address()));
  }

  @AfterAll
  static void stop() {
    second.close();
    first.close();
  }

  @Test
  void aValueIsStoredAndFound(@TempDir Path folder) throws Exception {
    var file = Files.writeString(folder.resolve("greeting"), "good morning");

    assertThat(dht("put", "/text/greeting", "--file", file.toString()).lines())
        .containsExactly("2 peers have it");
    assertThat(dht("get", "/text/greeting").lines()).containsExactly("good morning");

    var nothing = dht("get", "/text/nothing", "--json");
    assertThat(nothing.event("value").path("value").isNull()).isTrue();
    assertThat(nothing.exitCode()).isEqualTo(1);
    var wrong = dht("put", "greeting", "hello");
    assertThat(wrong.exitCode()).isEqualTo(2);
    assertThat(wrong.complaint()).contains("a key is like /text/greeting, not greeting");
  }

  @Test
  void aPeerIsFoundStepByStep() {
    var found = dht("find-peer", id(first), "--steps");

    assertThat(found.lines()).containsExactly(first.address());
    assertThat(dht("table").lines())
        .hasSizeBetween(1, 2)
        .allMatch(line -> line.matches(" *\\d+  12D3\\w+"));
  }

  @Test
  void aProviderIsFoundWhileItIsThere() {
    try (var providing =
        KaikuProcess.start("dht", "provide", "a song", "--json", "--seed", first.address())) {
      assertThat(providing.await("provided").path("told").asInt()).isEqualTo(2);

      var found = dht("find-providers", "a song", "--json");
      assertThat(found.event("provider").path("peerId").asText())
          .isEqualTo(providing.await("ready").path("peerId").asText());
      assertThat(dht("find-providers", "another song").exitCode()).isEqualTo(1);
    }
  }
}
