package io.kaiku.node.storage;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyFiles;
import io.kaiku.kernel.text.TextReader;
import io.kaiku.wire.pnet.NetworkKey;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.SecureRandom;
import java.util.EnumSet;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;

/**
 * A file that holds the private key of a peer and is readable only by its owner.
 *
 * <p>As in OpenSSH, a key that other users can read is rejected, because they could impersonate the
 * peer. The check is skipped on file systems without POSIX permissions. The group may read a key
 * that root has provisioned, as Kubernetes does with a Secret.
 *
 * <p>Keys in the formats of OpenSSL and OpenSSH can be read too; see {@link KeyFiles#decode}.
 */
public final class KeyFile {

  /** The maximum size of a key file, which is larger than an encrypted RSA key of 8,192 bits. */
  private static final int MAX_BYTES = 64 << 10;

  private static final Bytes NETWORK_KEY_PREFIX = Bytes.utf8("/key/swarm/psk/");

  private static final Set<PosixFilePermission> OWNER_ONLY =
      EnumSet.of(PosixFilePermission.OWNER_READ, PosixFilePermission.OWNER_WRITE);

  private final Path path;
  private final Optional<char[]> password;

  private KeyFile(Path path, Optional<char[]> password) {
    this.path = path;
    this.password = password;
  }

  /**
   * Returns an unencrypted key file, in the protobuf format that other libp2p implementations read.
   */
  public static KeyFile plain(Path path) {
    return new KeyFile(path, Optional.empty());
  }

  /** Returns a key file that is encrypted with a password. It can also load an unencrypted key. */
  public static KeyFile encrypted(Path path, char[] password) {
    return new KeyFile(path, Optional.of(password.clone()));
  }

  /**
   * Reads the key.
   *
   * @throws NoSuchFileException if there is no such file
   * @throws IOException if the file is unreadable, is readable by other users, or holds no valid
   *     key
   */
  public Identity load() throws IOException {
    if (Files.isDirectory(path)) { // checked first, because `chmod 600` would lock its owner out
      throw new IOException(path + " is a directory");
    }
    rejectIfExposed();
    Bytes content = read();
    if (content.startsWith(NETWORK_KEY_PREFIX)) {
      throw new IOException(path + " is a network key, not the private key of a peer");
    }
    try {
      return KeyFiles.decode(content, password.orElse(null));
    } catch (MalformedException malformed) {
      throw new IOException(path + " holds no valid key: " + malformed.getMessage(), malformed);
    }
  }

  /**
   * Writes a new key atomically.
   *
   * @throws FileAlreadyExistsException if the file exists; it is not modified
   */
  public void create(Identity identity, SecureRandom random) throws IOException {
    Bytes content =
        password
            .map(secret -> KeyFiles.encodeEncrypted(identity, secret, random))
            .orElseGet(identity::encoded);
    writeNew(path, content, random);
  }

  /**
   * Generates the pre-shared key of a private network, and writes it atomically.
   *
   * @throws FileAlreadyExistsException if the file exists; it is not modified
   */
  public static void createNetworkKey(Path path, SecureRandom random) throws IOException {
    writeNew(path, Bytes.utf8(NetworkKey.generate(random).encoded()), random);
  }

  private static void writeNew(Path path, Bytes content, SecureRandom random) throws IOException {
    Path target = path.toAbsolutePath();
    Path parent = target.getParent();
    if (parent != null) {
      OwnerOnly.createDirectories(parent);
    }
    Path temporary =
        target.resolveSibling(target.getFileName() + ".new-" + Long.toHexString(random.nextLong()));
    try {
      write(temporary, content);
      publish(temporary, target, Files::createLink);
    } finally {
      Files.deleteIfExists(temporary);
    }
  }

  /** Reads the key, or generates and writes one if the file does not exist. */
  public Identity loadOrCreate(Supplier<Identity> generator, SecureRandom random)
      throws IOException {
    if (!Files.exists(path)) {
      try {
        Identity identity = generator.get();
        create(identity, random);
        return identity;
      } catch (FileAlreadyExistsException createdConcurrently) {
        return load();
      }
    }
    return load();
  }

  private Bytes read() throws IOException {
    long size = Files.size(path);
    if (size > MAX_BYTES) {
      throw new IOException(
          path
              + " is not a key file: it has "
              + size
              + " bytes, but a key has at most "
              + MAX_BYTES);
    }
    return TextReader.readBytes(Files.newInputStream(path), MAX_BYTES);
  }

  private void rejectIfExposed() throws IOException {
    if (!isPosix(path)) {
      return;
    }
    Set<PosixFilePermission> granted = Files.getPosixFilePermissions(path);
    if (isExposed(granted, isOwnedByRoot(path), Files.isWritable(path))) {
      throw new IOException(
          "other users can read the private key "
              + path
              + " ("
              + PosixFilePermissions.toString(granted)
              + "); run: chmod 600 "
              + path
              + " (for a Kubernetes Secret, set defaultMode: 0440 and an fsGroup)");
    }
  }

  /**
   * Returns whether the permissions are too wide. Group read access is allowed for a file that root
   * owns and that this process cannot write, because a non-root process can read such a file only
   * through its group.
   */
  static boolean isExposed(
      Set<PosixFilePermission> granted, boolean ownedByRoot, boolean writable) {
    boolean provisioned =
        ownedByRoot
            && !granted.contains(PosixFilePermission.GROUP_WRITE)
            && !(writable && granted.contains(PosixFilePermission.OWNER_WRITE));
    return granted.contains(PosixFilePermission.OTHERS_READ)
        || (granted.contains(PosixFilePermission.GROUP_READ) && !provisioned);
  }

  private static boolean isOwnedByRoot(Path path) throws IOException {
    return path.getFileSystem().supportedFileAttributeViews().contains("unix")
        && Integer.valueOf(0).equals(Files.getAttribute(path, "unix:uid"));
  }

  private static void write(Path temporary, Bytes content) throws IOException {
    Set<StandardOpenOption> options =
        EnumSet.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE);
    Path directory = temporary.getParent();
    boolean posix = directory != null && isPosix(directory);
    try (FileChannel file =
        posix
            ? FileChannel.open(temporary, options, PosixFilePermissions.asFileAttribute(OWNER_ONLY))
            : FileChannel.open(temporary, options)) {
      ByteBuffer rest = content.asByteBuffer();
      while (rest.hasRemaining()) {
        file.write(rest);
      }
      file.force(true);
    }
  }

  /** Creates a hard link, as {@link Files#createLink} does. */
  interface Linker {
    void link(Path link, Path existing) throws IOException;
  }

  /**
   * Gives the temporary file its final name, or fails if that name exists. A rename would silently
   * replace the key of a process that started at the same time. On a file system without hard links
   * (FAT, SMB, many FUSE volumes), the name is therefore reserved by an exclusive create before the
   * rename.
   */
  static void publish(Path temporary, Path target, Linker linker) throws IOException {
    try {
      linker.link(target, temporary);
    } catch (FileAlreadyExistsException exists) {
      throw exists;
    } catch (UnsupportedOperationException | FileSystemException selectsFallback) {
      // The file system has no hard links.
      Files.createFile(target);
      try {
        Files.move(temporary, target, StandardCopyOption.ATOMIC_MOVE);
      } catch (IOException e) {
        Files.deleteIfExists(target);
        throw e;
      }
    }
  }

  private static boolean isPosix(Path path) {
    return Files.getFileAttributeView(path, PosixFileAttributeView.class) != null;
  }
}
