package io.kaiku.netty.websocket;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.text.TextReader;
import io.kaiku.kernel.x509.CertificateFiles;
import io.kaiku.kernel.x509.Chains;
import io.kaiku.kernel.x509.TrustAnchors;
import io.kaiku.netty.config.NettyConfig.WebSocketConfig;
import io.kaiku.netty.tls.ServerTrustManager;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Loads the server certificate and the trusted CAs for secure WebSockets from PEM files (RFC 7468).
 * Thread-safe.
 */
final class WebSocketCertificates {
  private static final String SECTION = "kaiku.netty.websocket.";
  private static final String CERTIFICATE = SECTION + "certificate-file";
  private static final String KEY = SECTION + "key-file";
  private static final String TRUST = SECTION + "trust-file";

  private static final String USE_PEM_FILE = "use the PEM file issued by the certificate authority";

  private static final int MAX_BYTES = 16 << 20;

  private final WebSocketConfig config;
  private final Loaded server = new Loaded();
  private final Loaded client = new Loaded();

  private interface Parser<V> {
    V parse(Bytes content) throws MalformedException;
  }

  /** The context that was last created from usable files. */
  private static final class Loaded {
    private @Nullable SslContext context;
    private String version = "";

    SslContext get(String latest, Supplier<SslContext> reader, Consumer<String> onFailure) {
      if (context == null) {
        context = reader.get();
      } else if (!latest.equals(version)) {
        try {
          context = reader.get();
        } catch (UnusableFileException e) {
          onFailure.accept(e.getMessage() + "; the previous certificate stays in use");
        }
      }
      version = latest;
      return context;
    }
  }

  WebSocketCertificates(WebSocketConfig config) {
    this.config = config;
  }

  /**
   * Returns the TLS context for inbound connections. The files are reloaded when they change; if
   * the new content is unusable, the previous certificate stays in use.
   *
   * @param onReloadFailure receives the error message, once for each unusable version of the files
   * @throws UnusableFileException if no certificate has ever been loaded; the message gives the
   *     remedy
   */
  synchronized SslContext serverContext(Consumer<String> onReloadFailure) {
    Path certificate =
        config
            .certificate()
            .orElseThrow(
                () ->
                    new UnusableFileException(
                        CERTIFICATE,
                        "listening on /tls/ws needs a certificate",
                        "set the path of its PEM file, or listen on /ws behind a proxy that"
                            + " terminates TLS",
                        null));
    Path key = config.key().orElse(certificate);
    return server.get(
        version(certificate) + " " + version(key),
        () -> readServer(certificate, key),
        onReloadFailure);
  }

  /**
   * Returns the TLS context for outbound connections, which trusts the JVM's CAs and those in the
   * trust file. That file is reloaded like those of {@link #serverContext}.
   *
   * @throws UnusableFileException if the trust file has never been usable
   */
  synchronized SslContext clientContext(Consumer<String> onReloadFailure) {
    return client.get(
        config.trust().map(WebSocketCertificates::version).orElse(""),
        this::readClient,
        onReloadFailure);
  }

  private SslContext readClient() {
    try {
      SslContextBuilder builder =
          SslContextBuilder.forClient().endpointIdentificationAlgorithm("HTTPS");
      if (config.trust().isPresent()) {
        builder.trustManager(
            ServerTrustManager.withJvmAnchors(
                read(TRUST, config.trust().get(), TrustAnchors::parse)));
      }
      return builder.build();
    } catch (GeneralSecurityException | IOException e) {
      throw new IllegalStateException("cannot create a TLS context: " + Causes.describe(e), e);
    }
  }

  private static SslContext readServer(Path certificateFile, Path keyFile) {
    List<X509Certificate> all = read(CERTIFICATE, certificateFile, CertificateFiles::parse);
    PrivateKey key = read(KEY, keyFile, CertificateFiles::parseKey);
    try {
      return SslContextBuilder.forServer(key, Chains.of(key, all, System.currentTimeMillis()))
          .build();
    } catch (MalformedException e) {
      throw unusable(KEY, keyFile, "use the certificate's own private key", e);
    } catch (IOException e) {
      throw unusable(CERTIFICATE, certificateFile, USE_PEM_FILE, e);
    }
  }

  private static <V> V read(String setting, Path file, Parser<V> parser) {
    try {
      return parser.parse(TextReader.readBytes(Files.newInputStream(file), MAX_BYTES));
    } catch (NoSuchFileException e) {
      throw new UnusableFileException(setting, "there is no file " + file, USE_PEM_FILE, e);
    } catch (AccessDeniedException e) {
      throw new UnusableFileException(
          setting,
          "the file " + file + " is not readable by this user",
          "grant read permission",
          e);
    } catch (IOException | MalformedException e) {
      throw unusable(setting, file, USE_PEM_FILE, e);
    }
  }

  private static UnusableFileException unusable(
      String setting, Path file, String remedy, Exception cause) {
    return new UnusableFileException(
        setting, "the file " + file + " cannot be used: " + Causes.reason(cause), remedy, cause);
  }

  private static String version(Path file) {
    try {
      return Files.getLastModifiedTime(file) + " " + Files.size(file);
    } catch (IOException absent) {
      return "absent";
    }
  }
}
