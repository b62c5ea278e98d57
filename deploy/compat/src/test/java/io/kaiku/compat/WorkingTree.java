package io.kaiku.compat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/** The checkout in which the tests run. */
final class WorkingTree {
  static final Path HOME = Path.of("").toAbsolutePath();
  static final Build BUILD = Build.current(HOME.resolve("../..").normalize());

  private WorkingTree() {}

  static List<Release> releases() throws IOException {
    return Release.all(HOME);
  }
}
