package io.kaiku.lab.bench.process;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Creates the directory for a benchmark's temporary files. */
public final class BenchDirectory {
  /** A file system in memory, where writes to a mapped file never wait for a disk. */
  private static final Path SHARED_MEMORY = Path.of("/dev/shm");

  private static final int MAX_DELETE_ATTEMPTS = 10;

  private BenchDirectory() {}

  /** Returns a new directory, in memory if possible, which is deleted when this JVM exits. */
  public static Path create() throws IOException {
    return createIn(
        Files.isWritable(SHARED_MEMORY)
            ? SHARED_MEMORY
            : Path.of(System.getProperty("java.io.tmpdir")));
  }

  /** Returns a new directory in a given one, which is deleted when this JVM exits. */
  public static Path createIn(Path parent) throws IOException {
    Path directory = Files.createTempDirectory(parent.toAbsolutePath(), "kaiku-bench");
    // The hook also runs after an interrupt from the terminal.
    Runtime.getRuntime().addShutdownHook(new Thread(() -> delete(directory), "kaiku-bench-end"));
    return directory;
  }

  /**
   * Tries several times, because the benchmark goes on to create files until the directory is gone.
   */
  private static void delete(Path directory) {
    for (int attempt = 1; Files.exists(directory); attempt++) {
      ProcessHandle.current()
          .children()
          .filter(ProcessHandle::destroyForcibly)
          .forEach(child -> child.onExit().join());
      try {
        FileTrees.delete(directory);
      } catch (IOException | UncheckedIOException e) {
        if (attempt == MAX_DELETE_ATTEMPTS) {
          System.err.println("kaiku: failed to delete " + directory + ": " + e);
          return;
        }
      }
    }
  }
}
