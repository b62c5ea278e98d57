package io.kaiku.lab.bench.rival;

import io.kaiku.lab.bench.process.ExternalTool;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.util.Base64;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/**
 * A key and a self-signed certificate for 127.0.0.1, which the rivals use for TLS.
 *
 * @param directory the directory of the files, which only the current user may read
 */
public record TlsCredentials(Path directory) {
  /** The key store format requires a password. The directory is what protects the key. */
  public static final String PASSWORD = "benchmark";

  private static final String ALIAS = "bench";
  private static final int PEM_LINE_LENGTH = 64;

  /** Generates the files with the JDK's keytool. */
  public void generate() throws IOException, GeneralSecurityException {
    ExternalTool.run(
        new ProcessBuilder(
            Path.of(System.getProperty("java.home"), "bin", "keytool").toString(),
            "-genkeypair",
            "-alias",
            ALIAS,
            "-keyalg",
            "RSA", // Zenoh cannot read the EC keys of keytool.
            "-dname",
            "CN=kaiku-bench",
            "-ext",
            "san=ip:127.0.0.1",
            "-keystore",
            keyStore().toString(),
            "-storepass",
            PASSWORD),
        "generate a TLS certificate",
        "use a JDK that includes keytool");
    KeyStore store = load();
    writePem(certificate(), "CERTIFICATE", store.getCertificate(ALIAS).getEncoded());
    writePem(key(), "PRIVATE KEY", store.getKey(ALIAS, PASSWORD.toCharArray()).getEncoded());
  }

  public Path keyStore() {
    return directory.resolve("keys.p12");
  }

  /** Returns the certificate's PEM file. */
  public Path certificate() {
    return directory.resolve("certificate.pem");
  }

  /** Returns the key's PEM file. */
  public Path key() {
    return directory.resolve("key.pem");
  }

  /** Returns a context that trusts only this certificate. */
  SSLContext clientContext() throws IOException, GeneralSecurityException {
    var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    trust.init(load());
    var context = SSLContext.getInstance("TLSv1.3");
    context.init(null, trust.getTrustManagers(), null);
    return context;
  }

  private KeyStore load() throws IOException, GeneralSecurityException {
    return KeyStore.getInstance(keyStore().toFile(), PASSWORD.toCharArray());
  }

  private static void writePem(Path file, String type, byte[] der) throws IOException {
    String body = Base64.getMimeEncoder(PEM_LINE_LENGTH, new byte[] {'\n'}).encodeToString(der);
    Files.writeString(
        file, "-----BEGIN " + type + "-----\n" + body + "\n-----END " + type + "-----\n");
  }
}
