package io.kaiku.app;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A data directory of a newer format is refused before anything, even a key, is created in it. */
class NewerDataDirectoryTest {
  private static final String ERROR = "has format version 2";

  @TempDir private Path directory;

  @BeforeEach
  void writeNewerVersion() throws IOException {
    Files.writeString(directory.resolve("format-version"), "2\n");
  }

  @AfterEach
  void nothingWasCreated() throws IOException {
    try (var files = Files.list(directory)) {
      assertThat(files).containsExactly(directory.resolve("format-version"));
    }
  }

  @Test
  void theBuilderRejectsIt() {
    assertThatThrownBy(() -> Peer.builder().listen().dataFolder(directory).startBlocking().close())
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining(ERROR);
  }

  @Test
  @Tag("system")
  void aNodeRejectsIt() {
    var key = directory.resolve("node.key").toString();

    try (var node = KaikuProcess.run("node", "--data-dir", directory.toString(), "--key", key)) {
      assertThat(node.exitCode()).isEqualTo(2);
      assertThat(node.stderr()).contains(ERROR, "(--data-dir)");
    }
  }
}
