package io.kaiku.lab.bench;

import io.kaiku.lab.bench.bus.FileTrees;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Creates the directory for a benchmark's temporary files. */
final class BenchDirectory {
  /** A file system in memory, where writes to a mapped file never wait for a disk. */
  private static final Path SHARED_MEMORY = Path.of("/dev/shm");

  private BenchDirectory() {}

  /** Returns a new directory, in memory if possible, which is deleted when this JVM exits. */
  static Path create() throws IOException {
    return createIn(
        Files.isWritable(SHARED_MEMORY)
            ? SHARED_MEMORY
            : Path.of(System.getProperty("java.io.tmpdir")));
  }

  /** Returns a new directory in a given one, which is deleted when this JVM exits. */
  static Path createIn(Path parent) throws IOException {
    Path directory = Files.createTempDirectory(parent.toAbsolutePath(), "kaiku-bench");
    // The hook also runs after an interrupt from the terminal.
    Runtime.getRuntime().addShutdownHook(new Thread(() -> delete(directory), "kaiku-bench-end"));
    return directory;
  }

  private static void delete(Path directory) {
    // A server that is still running would create new files.
    ProcessHandle.current()
        .children()
        .filter(ProcessHandle::destroyForcibly)
        .forEach(child -> child.onExit().join());
    try {
      FileTrees.delete(directory);
    } catch (IOException e) {
      System.err.println("kaiku: failed to delete " + directory + ": " + e);
    }
  }
}
