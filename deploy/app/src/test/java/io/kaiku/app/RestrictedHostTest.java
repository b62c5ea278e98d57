package io.kaiku.app;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.harness.ChildProcess;
import io.kaiku.harness.Jvm;
import io.kaiku.harness.Wait;
import io.kaiku.node.storage.DataDirectory;
import io.kaiku.streams.Peer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Commands fail on a host whose restrictions would make them lose data. */
@Tag("system")
class RestrictedHostTest {
  @Test
  void aNodeDoesNotStartOnAReadOnlyDatabase(@TempDir Path directory) throws IOException {
    Path data = directory.resolve("data");
    DataDirectory.open(data).close();
    Path database = data.resolve("known.db");
    Files.setPosixFilePermissions(database, PosixFilePermissions.fromString("r--------"));
    Path log = directory.resolve("log");
    var node = new ProcessBuilder(Jvm.command(Jvm.shortLived("-Xmx256m"), Main.class));
    node.command()
        .addAll(
            List.of(
                "node",
                "--open",
                "--listen",
                KaikuProcess.LOOPBACK,
                "--data-dir",
                data.toString()));
    if (Files.isWritable(database)) {
      // Permissions stop root only without this capability.
      node.command().addAll(0, List.of("setpriv", "--bounding-set=-dac_override"));
    }

    try (var child = new ChildProcess(node.redirectError(log.toFile()))) {
      assertThat(Wait.value(child.process().onExit()).exitValue()).isEqualTo(2);
    }
    assertThat(log).content().contains("known.db is read-only");
  }

  @Test
  void aSubscriptionIsNotPrintedToAPipeThatCannotBeObserved() {
    try (Peer seed = Peer.builder().listen(KaikuProcess.LOOPBACK).startBlocking();
        var sub =
            KaikuProcess.start(
                "-Djna.nounpack=true",
                "-Djna.nosys=true",
                "sub",
                "orders",
                "--subscription=billing",
                "--seed=" + seed.addresses().getFirst())) {
      assertThat(sub.exitCode()).isEqualTo(1);
      assertThat(sub.stderr()).contains("JNA cannot be loaded");
    }
  }
}
