package io.kaiku.app.peer;

import io.kaiku.node.CertificateModule;
import io.kaiku.trust.Ticket;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.stream.Stream;

/**
 * The closed network of a command that starts all its peers itself. It must neither join the user's
 * network nor leave a CA behind, least of all in an image that is being built.
 */
public final class OwnNetwork {
  private static final String HOME = "kaiku.trust.home";
  private static final String PREFIX = "kaiku-own-network";

  private OwnNetwork() {}

  /** Selects it for this JVM and its child processes, until this JVM exits. */
  public static void select() {
    System.setProperty(Ticket.SETTING, CertificateModule.NO_TICKET);
    if (System.getenv().getOrDefault("KAIKU_TRUST_HOME", "").contains(PREFIX)) {
      return; // This is such a child.
    }
    try {
      Path home = Files.createTempDirectory(PREFIX);
      System.setProperty(HOME, home.toString());
      Runtime.getRuntime().addShutdownHook(new Thread(() -> delete(home)));
    } catch (IOException e) {
      throw new UncheckedIOException("cannot create a temporary directory", e);
    }
  }

  private static void delete(Path directory) {
    try (Stream<Path> all = Files.walk(directory)) {
      all.sorted(Comparator.reverseOrder()).map(Path::toFile).forEach(File::delete);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
