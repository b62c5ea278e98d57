package io.kaiku.app.admin;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.trust.ReloadingTls;
import java.nio.file.Path;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLParameters;

/** The TLS engines of the admin server and of the commands, for the files of a directory. */
public record AdminEngines(Path directory) {
  /** Returns the engine that the admin server and the NATS gateway use. */
  public SSLEngine server() throws MalformedException {
    SSLEngine engine =
        new ReloadingTls(directory.resolve("tls.crt"), directory.resolve("tls.key"), null)
            .context()
            .createSSLEngine();
    engine.setUseClientMode(false);
    return engine;
  }

  /** Returns the engine of an HTTPS connection to a host. */
  public SSLEngine client(String host) {
    SSLEngine engine =
        AdminCaOptions.trusting(directory.resolve("ca.crt")).createSSLEngine(host, 443);
    engine.setUseClientMode(true);
    SSLParameters parameters = engine.getSSLParameters();
    parameters.setEndpointIdentificationAlgorithm("HTTPS");
    engine.setSSLParameters(parameters);
    return engine;
  }
}
