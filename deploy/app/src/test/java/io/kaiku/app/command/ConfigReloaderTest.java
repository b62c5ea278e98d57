package io.kaiku.app.command;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import io.kaiku.app.Kaiku;
import io.kaiku.streams.Peer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/** Tests the keys under which a reload reports changed options. */
@Isolated // the configuration file is global
class ConfigReloaderTest {
  @TempDir private Path directory;

  @AfterEach
  void resetGlobalState() {
    System.clearProperty("config.file");
    ConfigFactory.invalidateCaches();
  }

  @Test
  void hidesThePasswordOfTheProxy() {
    var url = "socks5://me:secret@127.0.0.1:1";
    var arguments = new String[] {"node", "--proxy", url};
    var node = Kaiku.commandLine(arguments).parseArgs(arguments).asCommandLineList().getLast();

    try (var peer = Peer.builder().proxy(url).startBlocking()) {
      assertThat(new ConfigReloader(peer, node.getCommandSpec()).settings())
          .contains("kaiku.options.proxy = socks5://***@127.0.0.1:1")
          .noneMatch(line -> line.contains("secret"));
    }
  }

  @Test
  void reportsARenamedOptionUnderTheKeyThatTheFileUses() throws IOException {
    var file = directory.resolve("kaiku.conf");
    Files.writeString(file, "kaiku.options { folder = removed, relay-service = false }");
    var arguments = new String[] {"node", "--config", file.toString()};
    var node = Kaiku.commandLine(arguments).parseArgs(arguments).asCommandLineList().getLast();

    try (var peer = Peer.builder().listen().startBlocking()) {
      var reloader = new ConfigReloader(peer, node.getCommandSpec());
      Files.writeString(file, "kaiku.options { lan = true, relay-service = true }");

      assertThat(reloader.get())
          .containsOnlyKeys(
              "kaiku.options.folder", "kaiku.options.lan", "kaiku.options.relay-service");
    }
  }
}
