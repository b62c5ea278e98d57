package io.kaiku.leaf;

import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.file.FileDisk;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.disk.Disk;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyFiles;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.text.TextReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.security.SecureRandom;

/** Opens the directory of a leaf, and the private key in it. */
final class LeafDirectory {
  private static final String KEY = "key";
  private static final String NEW_KEY = "key.new";
  private static final int MAX_KEY_BYTES = 64 << 10;

  private LeafDirectory() {}

  /** Creates the directory if necessary, and locks it. */
  static Disk lock(Path directory) throws IOException {
    try {
      return FileDisk.open(directory);
    } catch (StoreException.Failed e) {
      throw new IOException(
          e.getCause() == null
              ? directory + " is in use; give each leaf a directory of its own"
              : directory + " cannot be used as the directory of a leaf: " + e.getCause(),
          e.getCause());
    }
  }

  /** Reads the key, or generates and stores one. */
  static Identity identity(Disk disk, Path directory, SecureRandom random) throws IOException {
    Path file = directory.resolve(KEY);
    if (disk.size(KEY) < 0) {
      disk.delete(NEW_KEY);
      Files.createFile(directory.resolve(NEW_KEY), FileDisk.permissions(directory, "rw-------"));
      disk.write(NEW_KEY, 0, Identity.generate(KeyType.ED25519, random).encoded());
      disk.sync(NEW_KEY);
      disk.rename(NEW_KEY, KEY);
      disk.syncDirectory("");
    }
    if (FileDisk.isPosix(file)
        && Files.getPosixFilePermissions(file).contains(PosixFilePermission.OTHERS_READ)) {
      throw new IOException("other users can read the private key; run: chmod 600 " + file);
    }
    try {
      return KeyFiles.decode(TextReader.readBytes(Files.newInputStream(file), MAX_KEY_BYTES), null);
    } catch (MalformedException e) {
      throw new IOException(file + " holds no valid, unencrypted key: " + e.getMessage(), e);
    }
  }
}
