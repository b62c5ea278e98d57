package io.kaiku.compat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** A temporary directory, which is deleted with its content when it is closed. */
record WorkDirectory(Path path) implements AutoCloseable {
  WorkDirectory() throws IOException {
    this(Files.createTempDirectory("kaiku-compat"));
  }

  @Override
  public void close() throws IOException {
    delete(path);
  }

  static void delete(Path directory) throws IOException {
    try (var files = Files.walk(directory)) {
      for (Path file : files.toList().reversed()) {
        Files.delete(file);
      }
    }
  }
}
