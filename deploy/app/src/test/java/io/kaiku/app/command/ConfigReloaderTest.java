package io.kaiku.app.command;

import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigUtil;
import io.kaiku.app.Kaiku;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.harness.Wait;
import io.kaiku.streams.Peer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine.Model.CommandSpec;

/** Tests what a reload applies, and the keys under which it reports changed options. */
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

    try (var live = CommandPeer.start(Peer.builder().proxy(url))) {
      assertThat(new ConfigReloader(live, node.getCommandSpec()).settings())
          .contains("kaiku.options.proxy = socks5://***@127.0.0.1:1")
          .noneMatch(line -> line.contains("secret"));
    }
  }

  @Test
  void appliesTheSettingsAlthoughTheMemberListIsDamaged() throws IOException {
    try (var other = startPeer()) {
      var command = configureMember(other);
      try (var live = CommandPeer.start(Peer.builder().listen(KaikuProcess.LOOPBACK))) {
        var peer = live.peer();
        var reloader = new ConfigReloader(live, command);
        Files.writeString(directory.resolve("members"), "damaged");
        addSetting("kaiku.swarm.gater.deny-peers = [" + other.id() + "]");
        addSetting("kaiku.options.seed = [\"" + other.addresses().getFirst() + "\"]");

        assertThatThrownBy(reloader::get).hasMessageContaining("'damaged' is not a PeerId");
        assertThat(peer.settings().get("kaiku.swarm.gater.deny-peers"))
            .contains(other.id().toString());
        assertThat(reloader.hasSeeds()).isTrue();
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"{", "kaiku.swarm.gater.deny-peers = [nobody]"})
  void appliesTheMemberListAlthoughASettingIsInvalid(String invalid) throws IOException {
    try (var other = startPeer()) {
      var command = configureMember(other);
      try (var live = CommandPeer.start(Peer.builder().listen(KaikuProcess.LOOPBACK))) {
        var peer = live.peer();
        var reloader = new ConfigReloader(live, command);
        String address = other.addresses().getFirst().toString();
        Files.writeString(directory.resolve("members"), peer.id().toString());
        addSetting("kaiku.options.seed = [\"" + address + "\"]");
        addSetting(invalid);

        assertThatThrownBy(reloader::get).message().containsAnyOf("HOCON", "deny-peers");
        assertThat(reloader.hasSeeds()).isFalse();
        assertThatThrownBy(() -> Wait.value(peer.connect(address)))
            .hasMessageContaining("members-file");
      }
    }
  }

  private static Peer startPeer() {
    return Peer.builder().listen(KaikuProcess.LOOPBACK).startBlocking();
  }

  /** Installs a configuration file with a member list, and returns the command that names it. */
  private CommandSpec configureMember(Peer member) throws IOException {
    Path members = Files.writeString(directory.resolve("members"), member.id().toString());
    addSetting("kaiku.node.members-file = " + ConfigUtil.quoteString(members.toString()));
    var arguments = new String[] {"node", "--config", directory.resolve("kaiku.conf").toString()};
    return Kaiku.commandLine(arguments).parseArgs(arguments).subcommand().commandSpec();
  }

  private void addSetting(String line) throws IOException {
    Files.writeString(directory.resolve("kaiku.conf"), line + "\n", CREATE, APPEND);
  }
}
