package io.kaiku.app.command;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.app.cli.CommandException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ValueFileTest {
  @Test
  void aMissingOrOversizedFileIsRefusedWithItsCause(@TempDir Path directory) throws IOException {
    Path file = directory.resolve("value");
    assertThatThrownBy(() -> ValueFile.read(file)).hasMessageContaining("no such file");

    Files.write(file, new byte[1 << 20]);
    assertThatThrownBy(() -> ValueFile.read(file))
        .isInstanceOf(CommandException.class)
        .hasMessageContaining("more than 65536 bytes");
  }
}
