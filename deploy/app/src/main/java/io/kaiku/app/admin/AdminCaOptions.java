package io.kaiku.app.admin;

import io.kaiku.app.trust.InputFile;
import io.kaiku.kernel.x509.TrustAnchors;
import io.kaiku.trust.ClientTls;
import java.nio.file.Path;
import java.util.Optional;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The option with which a command trusts the certificate of an admin server. */
public final class AdminCaOptions {
  @Option(
      names = "--admin-ca-file",
      paramLabel = "FILE",
      description =
          "Reach the admin server over TLS, and trust the CAs in this PEM file instead of the"
              + " JVM's.")
  private @Nullable Path file;

  boolean isSet() {
    return file != null;
  }

  /** Returns the TLS context that trusts those CAs, if the option is set. */
  Optional<SSLContext> context() {
    return Optional.ofNullable(file).map(AdminCaOptions::trusting);
  }

  static SSLContext trusting(Path file) {
    return ClientTls.trusting(InputFile.read(file, TrustAnchors::parse));
  }
}
