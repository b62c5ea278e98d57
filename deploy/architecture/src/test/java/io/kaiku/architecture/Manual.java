package io.kaiku.architecture;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/**
 * The Markdown pages of a repository, and the files that they may refer to.
 *
 * @param files relative to the root, without build output
 */
record Manual(Path root, List<Path> files, List<MarkdownPage> pages) {
  private static final Set<String> GENERATED = Set.of("target", "node_modules", ".git");

  static Manual read(Path root) {
    List<Path> files = new ArrayList<>();
    collect(root, root, files);
    List<MarkdownPage> pages =
        files.stream()
            .filter(file -> file.toString().endsWith(".md"))
            .map(file -> MarkdownPage.parse(file, readString(root.resolve(file))))
            .toList();
    return new Manual(root, files, pages);
  }

  String text(Path file) {
    return readString(root.resolve(file));
  }

  static String readString(Path file) {
    try {
      return Files.readString(file);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static void collect(Path root, Path directory, List<Path> files) {
    try (var entries = Files.list(directory)) {
      for (Path entry : entries.sorted().toList()) {
        if (!Files.isDirectory(entry)) {
          files.add(root.relativize(entry));
        } else if (!GENERATED.contains(entry.getFileName().toString())
            && !Files.isSymbolicLink(entry)) {
          collect(root, entry, files);
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
