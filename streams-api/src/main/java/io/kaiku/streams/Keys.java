package io.kaiku.streams;

import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.node.storage.KeyFile;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;

/**
 * The files that keep private keys, readable by their owner only: as a plain libp2p protobuf, or
 * encrypted with a password. Reading and writing block, and throw {@link
 * KaikuException.KeyUnusable}.
 *
 * <p>Ed25519, RSA, P-256 and secp256k1 keys from {@code openssl genpkey} and {@code ssh-keygen} are
 * read as they are, with or without a password.
 */
public final class Keys {

  private final Path path;
  private final KeyFile file;

  private Keys(Path path, KeyFile file) {
    this.path = path;
    this.file = file;
  }

  /** A key file that is not encrypted. */
  public static Keys plain(Path path) {
    return new Keys(path, KeyFile.plain(path));
  }

  /** A key file that is encrypted with a password when it is written; it may be plain when read. */
  public static Keys encrypted(Path path, char[] password) {
    return new Keys(path, KeyFile.encrypted(path, password));
  }

  /** Reads the key. */
  public Identity load() {
    return used(file::load);
  }

  /** Makes a key and writes it; a file that exists is left alone, and refused. */
  public Identity create(KeyType type) {
    SecureRandom random = new SecureRandom();
    Identity identity = Identity.generate(type, random);
    return used(
        () -> {
          file.create(identity, random);
          return identity;
        });
  }

  /** Reads the key, or makes an Ed25519 key if there is no file. */
  public Identity loadOrCreate() {
    SecureRandom random = new SecureRandom();
    return used(() -> file.loadOrCreate(() -> Identity.generate(KeyType.ED25519, random), random));
  }

  /**
   * Makes the key of a private network and writes it; a file that exists is left alone, and
   * refused. Every member needs a copy.
   */
  public static void createNetworkKey(Path file) {
    var unused =
        plain(file)
            .used(
                () -> {
                  KeyFile.createNetworkKey(file, new SecureRandom());
                  return file;
                });
  }

  private interface Use<T> {
    T run() throws IOException;
  }

  private <T> T used(Use<T> use) {
    try {
      return use.run();
    } catch (IOException e) {
      throw new KaikuException.KeyUnusable(path, e);
    }
  }
}
