package io.kaiku.app.admin;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.trust.ReloadingTls;
import java.nio.file.Path;
import javax.net.ssl.SSLEngine;
import org.eclipse.jetty.util.ssl.SslContextFactory;

/**
 * Gives each TLS connection of the admin server the certificate that the PEM files currently
 * contain.
 */
final class AdminTls extends SslContextFactory.Server {
  private final ReloadingTls tls;

  /** Reads the files, and throws a usage error if they are unusable. */
  AdminTls(Path certificateFile, Path keyFile) {
    try {
      this.tls = new ReloadingTls(certificateFile, keyFile, null);
    } catch (MalformedException e) {
      throw new CommandException(ExitCode.USAGE, String.valueOf(e.getMessage()), e);
    }
    setSslContext(tls.context());
  }

  @Override
  public SSLEngine newSSLEngine() {
    SSLEngine engine = tls.context().createSSLEngine();
    customize(engine);
    return engine;
  }

  @Override
  public SSLEngine newSSLEngine(String host, int port) {
    return newSSLEngine();
  }
}
