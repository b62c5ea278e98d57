package io.kaiku.streams;

import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.node.storage.KeyFile;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;

/**
 * A file that stores a peer's private key, either in libp2p's protobuf format or encrypted with a
 * password. New files are readable only by their owner.
 *
 * <p>Ed25519, RSA, P-256 and secp256k1 keys from {@code openssl genpkey} and {@code ssh-keygen} can
 * be loaded without conversion, with or without a password.
 *
 * <pre>{@code
 * Identity identity = Keys.plain(Path.of("peer.key")).loadOrCreate();
 * Peer peer = Peer.builder().identity(identity).startBlocking();
 * }</pre>
 *
 * <p>Methods that read or write a file block, and throw {@link KaikuException.KeyUnusable} on
 * failure.
 */
public final class Keys {

  private final Path path;
  private final KeyFile file;

  private Keys(Path path, KeyFile file) {
    this.path = path;
    this.file = file;
  }

  /** Returns the unencrypted key file at a path. The file is not accessed yet. */
  public static Keys plain(Path path) {
    return new Keys(path, KeyFile.plain(path));
  }

  /**
   * Returns the password-protected key file at a path. New keys are encrypted; an existing
   * unencrypted file can still be loaded.
   */
  public static Keys encrypted(Path path, char[] password) {
    return new Keys(path, KeyFile.encrypted(path, password));
  }

  /** Reads the key from the file. */
  public Identity load() {
    return translateFailure(file::load);
  }

  /**
   * Generates a key and writes it to the file. Fails, and leaves the file unchanged, if it already
   * exists.
   */
  public Identity create(KeyType type) {
    SecureRandom random = new SecureRandom();
    Identity identity = Identity.generate(type, random);
    return translateFailure(
        () -> {
          file.create(identity, random);
          return identity;
        });
  }

  /** Reads the key, or generates and writes an Ed25519 key if the file does not exist. */
  public Identity loadOrCreate() {
    SecureRandom random = new SecureRandom();
    return translateFailure(
        () -> file.loadOrCreate(() -> Identity.generate(KeyType.ED25519, random), random));
  }

  /**
   * Generates the pre-shared key of a private network and writes it to a file, of which every
   * member needs a copy. Fails, and leaves the file unchanged, if it already exists.
   *
   * @see PeerBuilder#networkKeyFile
   */
  public static void createNetworkKey(Path file) {
    var unused =
        plain(file)
            .translateFailure(
                () -> {
                  KeyFile.createNetworkKey(file, new SecureRandom());
                  return file;
                });
  }

  private interface KeyFileOperation<T> {
    T run() throws IOException;
  }

  private <T> T translateFailure(KeyFileOperation<T> operation) {
    try {
      return operation.run();
    } catch (IOException e) {
      throw new KaikuException.KeyUnusable(path, e);
    }
  }
}
