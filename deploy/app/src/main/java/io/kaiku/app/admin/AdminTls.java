package io.kaiku.app.admin;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.trust.InputFile;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.node.trust.ServiceCertificate;
import io.kaiku.node.trust.core.Certificates;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import org.eclipse.jetty.util.ssl.SslContextFactory;
import org.slf4j.LoggerFactory;

/** Gives each TLS connection of the admin server the certificate that its files have then. */
final class AdminTls extends SslContextFactory.Server {
  private static final long RELOAD_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final Path certificateFile;
  private final Path keyFile;
  private ServiceCertificate certificate;
  private SSLContext context;
  private long readNanos = System.nanoTime();
  private String problem = "";

  /** Reads the files, and throws a usage error if they are unusable. */
  AdminTls(Path certificateFile, Path keyFile) {
    this.certificateFile = certificateFile;
    this.keyFile = keyFile;
    this.certificate = read();
    this.context = contextOf(certificate);
    setSslContext(context);
  }

  @Override
  public SSLEngine newSSLEngine() {
    SSLEngine engine = currentContext().createSSLEngine();
    customize(engine);
    return engine;
  }

  @Override
  public SSLEngine newSSLEngine(String host, int port) {
    return newSSLEngine();
  }

  private synchronized SSLContext currentContext() {
    if (System.nanoTime() - readNanos >= RELOAD_NANOS) {
      readNanos = System.nanoTime();
      try {
        ServiceCertificate latest = read();
        context = latest.equals(certificate) ? context : contextOf(latest);
        certificate = latest;
        problem = "";
      } catch (CommandException e) {
        if (!problem.equals(e.getMessage())) {
          problem = String.valueOf(e.getMessage());
          LoggerFactory.getLogger(AdminTls.class)
              .warn("{}; the previous certificate stays in use", problem);
        }
      }
    }
    return context;
  }

  private ServiceCertificate read() {
    try {
      return ServiceCertificate.of(
          InputFile.read(certificateFile, Certificates::parsePem),
          InputFile.read(keyFile, ServiceCertificate::parseKey));
    } catch (MalformedException e) {
      throw new CommandException(ExitCode.USAGE, keyFile + ": " + e.getMessage(), e);
    }
  }

  private SSLContext contextOf(ServiceCertificate pair) {
    try {
      var password = new char[0];
      KeyStore store = KeyStore.getInstance("PKCS12");
      store.load(null, null);
      store.setKeyEntry("admin", pair.key(), password, pair.chain().toArray(Certificate[]::new));
      var keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
      keys.init(store, password);
      SSLContext created = SSLContext.getInstance("TLS");
      created.init(keys.getKeyManagers(), null, null);
      return created;
    } catch (GeneralSecurityException | IOException e) {
      throw new CommandException(
          ExitCode.USAGE, certificateFile + " cannot be used for TLS: " + e.getMessage(), e);
    }
  }
}
