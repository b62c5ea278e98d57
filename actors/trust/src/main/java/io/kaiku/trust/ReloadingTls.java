package io.kaiku.trust;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.x509.CertificateFiles;
import io.kaiku.node.storage.FileParser;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * The TLS context of a server, with the certificate that its PEM files have at present.
 * Thread-safe.
 */
public final class ReloadingTls {
  private static final long RELOAD_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final Path certificateFile;
  private final Path keyFile;
  private final @Nullable TrustManager clients;
  private ServiceCertificate certificate;
  private SSLContext context;
  private long readNanos = System.nanoTime();
  private String problem = "";

  /**
   * Reads the files.
   *
   * @param clients verifies the certificates of clients, or is null if none are requested
   * @throws MalformedException with the name of a file that is unusable, and the reason
   */
  public ReloadingTls(Path certificateFile, Path keyFile, @Nullable TrustManager clients)
      throws MalformedException {
    this.certificateFile = certificateFile;
    this.keyFile = keyFile;
    this.clients = clients;
    this.certificate = read();
    this.context = contextOf(certificate);
  }

  /** Returns the context for a new connection. Unusable files are logged, and change nothing. */
  public synchronized SSLContext context() {
    if (System.nanoTime() - readNanos >= RELOAD_NANOS) {
      readNanos = System.nanoTime();
      try {
        ServiceCertificate latest = read();
        context = latest.equals(certificate) ? context : contextOf(latest);
        certificate = latest;
        problem = "";
      } catch (MalformedException e) {
        if (!problem.equals(e.getMessage())) {
          problem = String.valueOf(e.getMessage());
          LoggerFactory.getLogger(ReloadingTls.class)
              .warn("{}; the previous certificate stays in use", problem);
        }
      }
    }
    return context;
  }

  private ServiceCertificate read() throws MalformedException {
    var chain = FileParser.read(certificateFile, CertificateFiles::parse);
    return FileParser.read(
        keyFile, key -> ServiceCertificate.of(chain, CertificateFiles.parseKey(key)));
  }

  private SSLContext contextOf(ServiceCertificate pair) throws MalformedException {
    try {
      var password = new char[0];
      KeyStore store = KeyStore.getInstance("PKCS12");
      store.load(null, null);
      store.setKeyEntry("server", pair.key(), password, pair.chain().toArray(Certificate[]::new));
      var keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
      keys.init(store, password);
      SSLContext created = SSLContext.getInstance("TLS");
      created.init(
          keys.getKeyManagers(), clients == null ? null : new TrustManager[] {clients}, null);
      return created;
    } catch (GeneralSecurityException | IOException e) {
      throw new MalformedException(
          certificateFile + " cannot be used for TLS: " + Causes.describe(e), e);
    }
  }
}
