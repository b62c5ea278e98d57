package io.kaiku.compat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** The checkout in which the tests run. */
final class WorkingTree {
  static final Path HOME = Path.of("").toAbsolutePath();
  static final Build BUILD = Build.current(HOME.resolve("../..").normalize());
  static final Release RELEASE = releases().getFirst();

  private WorkingTree() {}

  /** Overlays the classes that contain a name with copies that have another of the same length. */
  static Build renamed(Path overlay, String name, String replacement) throws IOException {
    Build build = BUILD.with(overlay);
    for (var type : build.classFiles().entrySet()) {
      String content = new String(type.getValue(), StandardCharsets.ISO_8859_1);
      if (content.contains(name)) {
        Path copy = overlay.resolve(type.getKey() + ".class");
        Files.createDirectories(copy.getParent());
        Files.writeString(copy, content.replace(name, replacement), StandardCharsets.ISO_8859_1);
      }
    }
    return build;
  }

  static List<Release> releases() {
    try {
      return Release.all(HOME);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
