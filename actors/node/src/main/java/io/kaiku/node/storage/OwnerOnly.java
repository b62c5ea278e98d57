package io.kaiku.node.storage;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFilePermissions;

/** Keeps other users of a machine away from what a peer stores. */
public final class OwnerOnly {
  private OwnerOnly() {}

  /** Creates a directory that only its owner may enter. An existing one is left as it is. */
  public static void createDirectories(Path directory) throws IOException {
    if (!Files.isDirectory(directory)) {
      var view =
          Files.getFileAttributeView(
              Files.createDirectories(directory), PosixFileAttributeView.class);
      if (view != null) {
        view.setPermissions(PosixFilePermissions.fromString("rwx------"));
      }
    }
  }

  /**
   * Takes all access to a file or a directory from other users. It does nothing without POSIX
   * permissions, or if only the group has access, which is how Kubernetes shares a volume.
   */
  public static void restrict(Path path) throws IOException {
    var view = Files.getFileAttributeView(path, PosixFileAttributeView.class);
    if (view != null
        && !PosixFilePermissions.toString(view.readAttributes().permissions()).endsWith("---")) {
      view.setPermissions(
          PosixFilePermissions.fromString(Files.isDirectory(path) ? "rwx------" : "rw-------"));
    }
  }
}
