package io.kaiku.compat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** Lists source files without descending into build output or downloaded dependencies. */
final class SourceTree {
  private static final Set<String> SKIPPED = Set.of("target", "node_modules", ".git");

  private SourceTree() {}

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
}
