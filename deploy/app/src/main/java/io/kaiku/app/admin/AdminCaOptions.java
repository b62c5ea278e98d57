package io.kaiku.app.admin;

import io.kaiku.app.trust.InputFile;
import io.kaiku.node.trust.core.Certificates;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.util.Optional;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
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
    try {
      KeyStore store = KeyStore.getInstance("PKCS12");
      store.load(null, null);
      for (X509Certificate authority : InputFile.read(file, Certificates::parsePem)) {
        store.setCertificateEntry("ca-" + store.size(), authority);
      }
      var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
      trust.init(store);
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(null, trust.getTrustManagers(), null);
      return context;
    } catch (GeneralSecurityException | IOException e) {
      throw new IllegalStateException("cannot create a TLS context: " + e.getMessage(), e);
    }
  }
}
