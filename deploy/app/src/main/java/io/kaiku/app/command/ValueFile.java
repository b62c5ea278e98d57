package io.kaiku.app.command;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.text.TextReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Reads the {@code --file} of {@code dht put} and {@code records write}. */
final class ValueFile {
  /** Exceeds every valid value, so that the API reports its exact limit for most files. */
  private static final int MAX_BYTES = 64 << 10;

  private ValueFile() {}

  static Bytes read(Path file) {
    try {
      return TextReader.readBytes(Files.newInputStream(file), MAX_BYTES);
    } catch (IOException e) {
      throw new CommandException(
          ExitCode.USAGE, "cannot read " + file + ": " + Causes.reason(e) + "; correct --file", e);
    }
  }
}
