package io.kaiku.lab.bench.process;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;

/** Keeps the rivals' servers in the user's cache directory, so that releases need not have them. */
public final class ToolCache {
  /** Creates a file or a directory. */
  @FunctionalInterface
  public interface Installer {
    /** Creates the target, whose parent is an empty directory for temporary files. */
    void install(Path target) throws IOException;
  }

  private ToolCache() {}

  /** Returns the file or directory of a tool, and installs it first unless the cache has it. */
  public static Path get(String name, String version, Installer installer) throws IOException {
    String configured = System.getenv().getOrDefault("XDG_CACHE_HOME", "");
    Path cache =
        configured.isEmpty()
            ? Path.of(System.getProperty("user.home"), ".cache")
            : Path.of(configured).toAbsolutePath();
    Path directory = cache.resolve("kaiku").resolve(name + "-" + version);
    Path tool = directory.resolve(name);
    if (Files.exists(tool)) {
      return tool;
    }
    System.err.println("kaiku: installing " + name + " " + version + ", which can take minutes");
    // An interrupted or concurrent installation must not leave a partial tool in the cache.
    Path staging = Files.createTempDirectory(Files.createDirectories(directory), "build");
    try {
      installer.install(staging.resolve(name));
      Files.move(staging.resolve(name), tool, StandardCopyOption.ATOMIC_MOVE);
    } finally {
      FileTrees.delete(staging);
    }
    return tool;
  }
}
