package io.kaiku.app;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.testing.KaikuProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Kills a node and restarts it with its data directory but without a seed. */
@Tag("system")
class CrashRecoveryTest {

  @Test
  void rejoinsWithTheSamePeerId(@TempDir Path directory) throws IOException {
    try (var other = node()) {
      var ready = other.await("ready");
      String id;
      try (var killed = node("--data-dir", directory.toString(), "--seed", other.address())) {
        id = killed.await("ready").path("peerId").asText();
        while (!isWritten(other.address(), directory.resolve("known.db"))) {
          Thread.onSpinWait(); // a crash may lose the last second of writes
        }
      }
      try (var restarted = node("--data-dir", directory.toString())) {
        assertThat(restarted.await("ready").path("peerId").asText()).isEqualTo(id);
        assertThat(restarted.await("connected").path("peerId")).isEqualTo(ready.path("peerId"));
      }
    }
  }

  private static KaikuProcess node(String... more) {
    var arguments = new ArrayList<>(List.of("node", "--json", "--listen", KaikuProcess.LOOPBACK));
    arguments.addAll(Arrays.asList(more));
    return KaikuProcess.start(arguments.toArray(String[]::new));
  }

  /** Returns whether the file contains the peer's TCP port in binary multiaddr form. */
  private static boolean isWritten(String address, Path file) throws IOException {
    int port = Integer.parseInt(address.replaceFirst(".*/tcp/(\\d+)/.*", "$1"));
    String tcp = new String(new byte[] {6, (byte) (port >> 8), (byte) port}, ISO_8859_1);
    return new String(Files.readAllBytes(file), ISO_8859_1).contains(tcp);
  }
}
