package io.kaiku.netty.websocket;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.text.Pem;
import io.kaiku.kernel.text.TextReader;
import io.kaiku.netty.config.NettyConfig.WebSocketConfig;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Consumer;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;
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
  private @Nullable SslContext serverContext;
  private String loadedVersion = "";
  private @Nullable SslContext clientContext;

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
    String version = version(certificate) + " " + version(key);
    SslContext before = serverContext;
    if (before != null && version.equals(loadedVersion)) {
      return before;
    }
    try {
      SslContext read = read(certificate, key);
      serverContext = read;
      loadedVersion = version;
      return read;
    } catch (UnusableFileException unusable) {
      if (before == null) {
        throw unusable;
      }
      loadedVersion = version;
      onReloadFailure.accept(unusable.getMessage() + "; the previous certificate stays in use");
      return before;
    }
  }

  /**
   * Returns the TLS context for outbound connections, which trusts the JVM's CAs and those in the
   * trust file.
   *
   * @throws UnusableFileException if the trust file is unusable; the message gives the remedy
   */
  synchronized SslContext clientContext() {
    SslContext known = clientContext;
    if (known == null) {
      try {
        SslContextBuilder builder =
            SslContextBuilder.forClient().endpointIdentificationAlgorithm("HTTPS");
        if (config.trust().isPresent()) {
          List<X509Certificate> authorities = certificates(TRUST, config.trust().get());
          Collections.addAll(authorities, jvmTrustAnchors());
          builder.trustManager(authorities);
        }
        known = builder.build();
      } catch (GeneralSecurityException | IOException e) {
        throw new IllegalStateException("cannot create a TLS context: " + e.getMessage(), e);
      }
      clientContext = known;
    }
    return known;
  }

  private static SslContext read(Path certificate, Path key) {
    List<X509Certificate> chain = certificates(CERTIFICATE, certificate);
    PublicKey publicKey = chain.getFirst().getPublicKey();
    PrivateKey privateKey = privateKey(key, publicKey);
    try {
      return SslContextBuilder.forServer(privateKey, chain).build();
    } catch (IOException e) {
      throw unusable(CERTIFICATE, certificate, "cannot be used: " + e.getMessage(), USE_PEM_FILE);
    }
  }

  private static List<X509Certificate> certificates(String setting, Path file) {
    List<X509Certificate> found = new ArrayList<>();
    try {
      CertificateFactory factory = CertificateFactory.getInstance("X.509");
      for (byte[] encoded : blocks(setting, file, "CERTIFICATE")) {
        found.add((X509Certificate) factory.generateCertificate(new ByteArrayInputStream(encoded)));
      }
    } catch (GeneralSecurityException e) {
      throw unusable(setting, file, "has a malformed certificate: " + e.getMessage(), USE_PEM_FILE);
    }
    if (found.isEmpty()) {
      throw unusable(setting, file, "has no -----BEGIN CERTIFICATE-----", USE_PEM_FILE);
    }
    return found;
  }

  private static PrivateKey privateKey(Path file, PublicKey publicKey) {
    List<byte[]> keys = blocks(KEY, file, "PRIVATE KEY");
    if (keys.isEmpty()) {
      throw unusable(
          KEY,
          file,
          "has no -----BEGIN PRIVATE KEY-----",
          "convert the key with `openssl pkcs8 -topk8 -nocrypt -in " + file + "`");
    }
    try {
      PrivateKey privateKey =
          KeyFactory.getInstance(publicKey.getAlgorithm())
              .generatePrivate(new PKCS8EncodedKeySpec(keys.getFirst()));
      if (isKeyPair(privateKey, publicKey)) {
        return privateKey;
      }
    } catch (GeneralSecurityException e) {
      // The key is of another algorithm, so it does not match either.
    }
    throw unusable(
        KEY, file, "does not match the certificate", "use the certificate's own private key");
  }

  private static boolean isKeyPair(PrivateKey privateKey, PublicKey publicKey)
      throws GeneralSecurityException {
    Signature signature =
        Signature.getInstance(
            switch (publicKey.getAlgorithm()) {
              case "RSA" -> "SHA256withRSA";
              case "EC" -> "SHA256withECDSA";
              default -> publicKey.getAlgorithm();
            });
    signature.initSign(privateKey);
    signature.update(publicKey.getEncoded());
    byte[] signed = signature.sign();
    signature.initVerify(publicKey);
    signature.update(publicKey.getEncoded());
    return signature.verify(signed);
  }

  private static X509Certificate[] jvmTrustAnchors() throws GeneralSecurityException {
    TrustManagerFactory factory =
        TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    factory.init((KeyStore) null);
    for (TrustManager manager : factory.getTrustManagers()) {
      if (manager instanceof X509TrustManager trusted) {
        return trusted.getAcceptedIssuers();
      }
    }
    return new X509Certificate[0];
  }

  /** Returns the decoded content of all PEM blocks with the given label. */
  private static List<byte[]> blocks(String setting, Path file, String label) {
    try {
      return Pem.parse(TextReader.readBytes(Files.newInputStream(file), MAX_BYTES)).stream()
          .filter(block -> block.label().equals(label))
          .map(block -> block.content().toArray())
          .toList();
    } catch (NoSuchFileException e) {
      throw new UnusableFileException(setting, "there is no file " + file, USE_PEM_FILE, e);
    } catch (AccessDeniedException e) {
      throw unusable(setting, file, "is not readable by this user", "grant read permission");
    } catch (IOException | MalformedException e) {
      throw unusable(setting, file, "cannot be read: " + TextReader.describe(e), USE_PEM_FILE);
    }
  }

  private static UnusableFileException unusable(
      String setting, Path file, String problem, String remedy) {
    return new UnusableFileException(setting, "the file " + file + " " + problem, remedy, null);
  }

  private static String version(Path file) {
    try {
      return Files.getLastModifiedTime(file) + " " + Files.size(file);
    } catch (IOException absent) {
      return "absent";
    }
  }
}
