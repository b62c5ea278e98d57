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

/** Tests {@code kaiku dht} against two server nodes. */
@Tag("long")
class DhtCommandTest {
  private static KaikuProcess first;
  private static KaikuProcess second;

  @BeforeAll
  static void start() {
    first = server();
    second = server("--seed", first.address());
    int attempts = 20;
    while (attempts > 0 && dht("find-peer", id(first)).exitCode() != 0) {
      attempts--; // retry until each node has learned that the other is a server
    }
    assertThat(attempts).isPositive();
  }

  private static String id(KaikuProcess node) {
    return node.address().replaceFirst(".*/", "");
  }

  private static KaikuProcess server(String... more) {
    var arguments = new String[] {"node", "--json", "--listen", KaikuProcess.LOOPBACK};
    var dht = new String[] {"--dht", "server", "--dht-open-namespace", "text"};
    return KaikuProcess.start(concat(concat(arguments, dht), more));
  }

  private static String[] concat(String[] one, String... other) {
    var all = Arrays.copyOf(one, one.length + other.length);
    System.arraycopy(other, 0, all, one.length, other.length);
    return all;
  }

  private static KaikuProcess dht(String... arguments) {
    return KaikuProcess.run(
        concat(concat(new String[] {"dht"}, arguments), "--seed", second.address()));
  }

  @AfterAll
  static void stop() {
    second.close();
    first.close();
  }

  @Test
  void putStoresAValueThatGetReturns(@TempDir Path directory) throws Exception {
    var file = Files.writeString(directory.resolve("greeting"), "good morning");

    assertThat(dht("put", "/text/greeting", "--file", file.toString()).lines())
        .containsExactly("2 peers stored the value");
    assertThat(dht("get", "/text/greeting").lines()).containsExactly("good morning");

    var nothing = dht("get", "/text/nothing", "--json");
    assertThat(nothing.event("value").path("value").isNull()).isTrue();
    assertThat(nothing.exitCode()).isEqualTo(1);
    var wrong = dht("put", "greeting", "hello");
    assertThat(wrong.exitCode()).isEqualTo(2);
    assertThat(wrong.stderr()).contains("such as /text/greeting, not greeting");
  }

  @Test
  void findPeerReturnsTheAddress() {
    var found = dht("find-peer", id(first), "--steps");

    assertThat(found.lines()).containsExactly(first.address());
    assertThat(dht("table").lines())
        .hasSizeBetween(1, 2)
        .allMatch(line -> line.matches(" *\\d+  12D3\\w+"));
  }

  @Test
  void findProvidersReturnsARunningProvider() {
    try (var providing =
        KaikuProcess.start("dht", "provide", "a song", "--json", "--seed", first.address())) {
      assertThat(providing.await("provided").path("told").asInt()).isEqualTo(2);

      var found = dht("find-providers", "a song", "--json");
      assertThat(found.event("provider").path("peerId").asText())
          .isEqualTo(providing.await("ready").path("peerId").asText());
      assertThat(dht("find-providers", "another song").exitCode()).isEqualTo(1);
      assertThat(providing.handle().isAlive()).isTrue();
    }
  }
}
