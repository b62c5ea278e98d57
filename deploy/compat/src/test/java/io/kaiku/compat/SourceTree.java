package io.kaiku.compat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** Lists, reads and copies committed files. */
final class SourceTree {
  private static final Set<String> SKIPPED = Set.of("target", "node_modules", ".git");

  private SourceTree() {}

  /** Lists files without descending into build output or downloaded dependencies. */
  static List<Path> files(Path directory) throws IOException {
    List<Path> found = new ArrayList<>();
    try (Stream<Path> entries = Files.list(directory)) {
      for (Path entry : entries.sorted().toList()) {
        if (!Files.isDirectory(entry)) {
          found.add(entry);
        } else if (!SKIPPED.contains(entry.getFileName().toString())) {
          found.addAll(files(entry));
        }
      }
    }
    return found;
  }

  /** Returns the lines of a file that are neither blank nor comments. */
  static List<String> entries(Path file) throws IOException {
    return Files.readAllLines(file).stream()
        .map(String::strip)
        .filter(line -> !line.isEmpty() && !line.startsWith("#"))
        .toList();
  }

  /** Copies a directory with the permission that keys need, which git does not store. */
  static void copyOwnerOnly(Path from, Path to) throws IOException {
    for (Path file : files(from)) {
      Path copy = to.resolve(from.relativize(file));
      Files.createDirectories(copy.getParent());
      Files.copy(file, copy);
      Files.setPosixFilePermissions(copy, PosixFilePermissions.fromString("rw-------"));
    }
  }
}
