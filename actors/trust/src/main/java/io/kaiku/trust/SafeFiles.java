package io.kaiku.trust;

import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.SYNC;
import static java.nio.file.StandardOpenOption.WRITE;

import io.kaiku.node.storage.OwnerOnly;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFilePermissions;
import org.slf4j.LoggerFactory;

/**
 * Writes the files of certificates and policies, which running peers read and a crash must not
 * undo.
 */
public final class SafeFiles {
  private SafeFiles() {}

  /**
   * Replaces a file atomically, and creates its directory if necessary.
   *
   * @param isSecret whether only the owner may read it
   */
  public static void replace(Path file, String content, boolean isSecret) throws IOException {
    Path directory = Files.createDirectories(file.toAbsolutePath().resolve("..").normalize());
    Path temporary = Files.createTempFile(directory, ".kaiku", null); // Only its owner may read.
    try {
      Files.writeString(temporary, content, WRITE, SYNC);
      var permissions = Files.getFileAttributeView(temporary, PosixFileAttributeView.class);
      if (permissions != null && !isSecret) {
        permissions.setPermissions(PosixFilePermissions.fromString("rw-r--r--"));
      }
      Files.move(temporary, file, ATOMIC_MOVE);
    } finally {
      Files.deleteIfExists(temporary);
    }
    sync(directory);
  }

  /** Takes the access to a file with a secret from other users. */
  public static void restrict(Path file) throws IOException {
    OwnerOnly.restrict(file);
  }

  static void sync(Path directory) {
    try (FileChannel channel = FileChannel.open(directory, READ)) {
      channel.force(true);
    } catch (IOException unsupported) { // Windows cannot open a directory.
      LoggerFactory.getLogger(SafeFiles.class).debug("cannot sync {}", directory, unsupported);
    }
  }
}
