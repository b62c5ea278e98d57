package io.kaiku.testkit;

import io.kaiku.kernel.id.PeerId;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.stream.Stream;

/** The directories in which the buses of a test network store events. */
final class TemporaryStores {
  private final Path root;

  TemporaryStores() {
    try {
      root = Files.createTempDirectory("kaiku-test-");
    } catch (IOException e) {
      throw new UncheckedIOException("cannot create a temporary directory for the keepers", e);
    }
  }

  /** Returns the directory of a bus, which the bus creates if it keeps a topic. */
  Path directoryOf(PeerId bus) {
    return root.resolve(bus.toString());
  }

  /** Deletes the store of a bus, and the log of its keeper group, which lies beside it. */
  void delete(PeerId bus) {
    deleteTree(directoryOf(bus));
    deleteTree(root.resolve(bus + "-group-log"));
  }

  void deleteAll() {
    deleteTree(root);
  }

  private static void deleteTree(Path directory) {
    if (Files.notExists(directory)) {
      return;
    }
    try (Stream<Path> paths = Files.walk(directory)) {
      for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(path);
      }
    } catch (IOException e) {
      throw new UncheckedIOException("cannot delete " + directory, e);
    }
  }
}
