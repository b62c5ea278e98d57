package io.kaiku.lab.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Creates the directory for a benchmark's temporary files. */
final class BenchDirectory {
  /** A file system in memory, where writes to a mapped file never wait for a disk. */
  private static final Path SHARED_MEMORY = Path.of("/dev/shm");

  private BenchDirectory() {}

  /** Returns a new directory, which is deleted when this JVM exits. */
  static Path create() throws IOException {
    Path directory =
        Files.isWritable(SHARED_MEMORY)
            ? Files.createTempDirectory(SHARED_MEMORY, "kaiku-bench")
            : Files.createTempDirectory("kaiku-bench");
    // The hook also runs after an interrupt from the terminal.
    Runtime.getRuntime().addShutdownHook(new Thread(() -> delete(directory), "kaiku-bench-end"));
    return directory;
  }

  private static void delete(Path directory) {
    try (var files = Files.list(directory)) {
      for (Path file : files.toList()) {
        Files.delete(file);
      }
      Files.delete(directory);
    } catch (IOException e) {
      System.err.println("kaiku: failed to delete " + directory + ": " + e);
    }
  }
}
