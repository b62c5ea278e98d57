package io.kaiku.app.admin;

import com.typesafe.config.ConfigFactory;
import io.kaiku.kernel.error.Causes;
import io.kaiku.trust.NetworkDirectory;
import io.kaiku.trust.SafeFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.Optional;
import org.slf4j.LoggerFactory;

/**
 * The tokens that a node of a closed network creates if it is given none. They are in the user's
 * home directory, where that user's commands find them.
 */
enum HomeTokens {
  ADMIN("admin.token"),
  READ("read.token"),
  NATS("nats.token");

  private static final int BYTES = 32;

  private final String name;

  HomeTokens(String name) {
    this.name = name;
  }

  /** Returns the token, which is not configured if no node has created it. */
  TokenFile find() {
    return TokenFile.created(path().filter(Files::exists).orElse(null));
  }

  /** Returns the token, which is not configured if it cannot be stored. */
  TokenFile findOrCreate() {
    Path file = path().orElse(null);
    if (file != null && !Files.exists(file)) {
      byte[] token = new byte[BYTES];
      new SecureRandom().nextBytes(token);
      try {
        // If two nodes do this at once, both use the later token, because each use reads the file.
        SafeFiles.replace(file, HexFormat.of().formatHex(token) + "\n", true);
      } catch (IOException e) {
        LoggerFactory.getLogger(HomeTokens.class)
            .warn("cannot create {} ({}); name a token file instead", file, Causes.reason(e));
      }
    }
    return find();
  }

  /** Records that this process serves a port with these tokens, for as long as it runs. */
  static void claim(int port) {
    try {
      Path file = inHome("ports/" + port).orElseThrow(() -> new IOException("there is no home"));
      SafeFiles.replace(file, Long.toString(ProcessHandle.current().pid()), true);
      file.toFile().deleteOnExit();
    } catch (IOException e) {
      LoggerFactory.getLogger(HomeTokens.class)
          .warn("commands will need --admin-token-file: {}", Causes.reason(e));
    }
  }

  /** Returns whether a node of this user has the port. Any other server must not get a token. */
  static boolean isClaimed(int port) {
    try {
      Path file = inHome("ports/" + port).filter(Files::exists).orElse(null);
      return file != null && ProcessHandle.of(Long.parseLong(Files.readString(file))).isPresent();
    } catch (IOException | NumberFormatException e) {
      return false;
    }
  }

  private Optional<Path> path() {
    return inHome(name);
  }

  private static Optional<Path> inHome(String name) {
    return NetworkDirectory.home(ConfigFactory.load().getConfig("kaiku.trust"))
        .map(home -> home.resolve(NetworkDirectory.NAME).resolve(name));
  }
}
