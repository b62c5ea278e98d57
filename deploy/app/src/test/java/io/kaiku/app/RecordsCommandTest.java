package io.kaiku.app;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.streams.Keys;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code kaiku records} against a server node. */
@Tag("long")
class RecordsCommandTest {
  @TempDir private static Path directory;

  @AutoClose private static KaikuProcess server;
  private static String ownerId;
  private static String shopId;

  @BeforeAll
  static void start() {
    server =
        KaikuProcess.start(
            "node", "--json", "--listen", KaikuProcess.LOOPBACK, "--dht", "server", "--records");
    ownerId = Keys.plain(Path.of(file("owner.key"))).create(KeyType.ED25519).peerId().toString();
    shopId = Keys.plain(Path.of(file("shop.key"))).create(KeyType.ED25519).peerId().toString();
  }

  private static String file(String name) {
    return directory.resolve(name).toString();
  }

  private static String[] records(String command, Stream<String> first, String... rest) {
    return Stream.of(Stream.of("records", command), first, Stream.of(rest))
        .flatMap(words -> words)
        .toArray(String[]::new);
  }

  private static String grant(String name, int slot, String... more) throws IOException {
    var options = Stream.of(name, "--key", file("owner.key"), "--slot", "" + slot);
    var lines = KaikuProcess.run(records("grant", options, more)).lines();
    return Files.write(directory.resolve(name + slot), lines).toString();
  }

  private static String[] withGrant(String command, String grant, String key, String... more) {
    return records(
        command, Stream.of("--seed", server.address(), "--grant", grant, "--key", file(key)), more);
  }

  private static KaikuProcess read(String name, String... more) {
    return KaikuProcess.run(
        records("read", Stream.of(ownerId + "/" + name, "--seed", server.address()), more));
  }

  @Test
  void twoWritersShareARecord() throws IOException {
    String own = grant("visitors", 0);
    String shop = grant("visitors", 1, "--writer", shopId);

    assertThat(KaikuProcess.run(withGrant("write", own, "owner.key", "two\nlines")).lines())
        .singleElement()
        .asString()
        .matches("1 of 1 server stored slot 0; without --renew, it expires at \\S+Z");
    KaikuProcess.run(withGrant("write", shop, "shop.key", "40"));
    try (var renewing =
        KaikuProcess.start(
            withGrant("write", shop, "shop.key", "--add", "2", "--renew", "--json"))) {
      assertThat(renewing.await("written").path("copies").asInt()).isEqualTo(1);
      assertThat(read("visitors").lines())
          .containsExactly("  0  " + ownerId + "  two\\u000alines", "  1  " + shopId + "  42");
      assertThat(renewing.handle().isAlive()).isTrue();
    }
    assertThat(read("visitors", "--sum", "--json").event("sum").path("sum").asInt()).isEqualTo(42);
    KaikuProcess.run(withGrant("delete", shop, "shop.key"));
    assertThat(read("visitors", "--union").lines()).containsExactly("lines", "two");
  }

  @Test
  void failuresHaveACauseAndAnExitCode() throws IOException {
    String expired = grant("old", 0, "--not-before", "2020-01-01T00:00:00Z", "--valid-days", "1");

    var late = KaikuProcess.run(withGrant("write", expired, "owner.key", "a"));
    assertThat(late.stderr()).contains("the grant expired at 2020-01-02T00:00:00Z");
    assertThat(late.exitCode()).isEqualTo(1);
    var wrongKey = KaikuProcess.run(withGrant("write", expired, "shop.key", "a"));
    assertThat(wrongKey.stderr()).contains("the grant is for " + ownerId, "(--key)");
    assertThat(wrongKey.exitCode()).isEqualTo(2);
    var nothing = KaikuProcess.run(withGrant("write", grant("old", 1), "owner.key", "--renew"));
    assertThat(nothing.stderr()).contains("the slot has no value to renew");
    assertThat(nothing.exitCode()).isEqualTo(1);
    var empty = read("old", "--json");
    assertThat(empty.event("record").path("entries").asInt()).isZero();
    assertThat(empty.exitCode()).isEqualTo(1);
  }
}
