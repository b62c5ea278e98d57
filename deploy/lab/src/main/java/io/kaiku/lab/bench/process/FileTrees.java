package io.kaiku.lab.bench.process;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Deletes temporary files. */
public final class FileTrees {
  private FileTrees() {}

  /** Deletes a directory with all its contents. It does not follow links. */
  public static void delete(Path directory) throws IOException {
    try (var files = Files.walk(directory)) {
      for (Path file : files.toList().reversed()) {
        Files.deleteIfExists(file);
      }
    }
  }
}
