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
 * The certificate that WebSockets in TLS show, and the authorities that they trust, in PEM files
 * (RFC 7468). Thread-safe.
 */
final class WebSocketCertificates {
  private static final String SECTION = "kaiku.netty.websocket.";
  private static final String CERTIFICATE = SECTION + "certificate-file";
  private static final String KEY = SECTION + "key-file";
  private static final String TRUST = SECTION + "trust-file";

  private static final String OTHER = "give the PEM file that the authority has made";

  private static final int MAX_BYTES = 16 << 20;

  private final WebSocketConfig config;
  private @Nullable SslContext showing;
  private String shown = "";
  private @Nullable SslContext trusting;

  WebSocketCertificates(WebSocketConfig config) {
    this.config = config;
  }

  /**
   * For those whom we accept. Files that have changed are read again; where they cannot be used,
   * what they said before holds.
   *
   * @param complaint hears once what is wrong with them
   * @throws UnusableFileException if there is nothing to show, which says what to do
   */
  synchronized SslContext showing(Consumer<String> complaint) {
    Path certificate =
        config
            .certificate()
            .orElseThrow(
                () ->
                    new UnusableFileException(
                        CERTIFICATE,
                        "who listens at /tls/ws needs a certificate",
                        "name its PEM file, or listen at /ws behind a proxy that speaks TLS",
                        null));
    Path key = config.key().orElse(certificate);
    String now = version(certificate) + " " + version(key);
    SslContext before = showing;
    if (before != null && now.equals(shown)) {
      return before;
    }
    try {
      SslContext read = read(certificate, key);
      showing = read;
      shown = now;
      return read;
    } catch (UnusableFileException unusable) {
      if (before == null) {
        throw unusable;
      }
      shown = now;
      complaint.accept(unusable.getMessage() + "; until then the one before is shown");
      return before;
    }
  }

  /**
   * For those whom we dial: trusts whom this JVM trusts, and who else is named.
   *
   * @throws UnusableFileException if that file cannot be used, which says what to do
   */
  synchronized SslContext trusting() {
    SslContext known = trusting;
    if (known == null) {
      try {
        SslContextBuilder builder =
            SslContextBuilder.forClient().endpointIdentificationAlgorithm("HTTPS");
        if (config.trust().isPresent()) {
          List<X509Certificate> authorities = certificates(TRUST, config.trust().get());
          Collections.addAll(authorities, authoritiesOfJvm());
          builder.trustManager(authorities);
        }
        known = builder.build();
      } catch (GeneralSecurityException | IOException e) {
        throw new IllegalStateException("this JVM has no TLS: " + e.getMessage(), e);
      }
      trusting = known;
    }
    return known;
  }

  private static SslContext read(Path certificate, Path key) {
    List<X509Certificate> chain = certificates(CERTIFICATE, certificate);
    PublicKey open = chain.getFirst().getPublicKey();
    PrivateKey secret = privateKey(key, open);
    try {
      return SslContextBuilder.forServer(secret, chain).build();
    } catch (IOException e) {
      throw unusable(CERTIFICATE, certificate, "cannot be used: " + e.getMessage(), OTHER);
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
      throw unusable(setting, file, "has a malformed certificate: " + e.getMessage(), OTHER);
    }
    if (found.isEmpty()) {
      throw unusable(setting, file, "has no -----BEGIN CERTIFICATE-----", OTHER);
    }
    return found;
  }

  private static PrivateKey privateKey(Path file, PublicKey open) {
    List<byte[]> keys = blocks(KEY, file, "PRIVATE KEY");
    if (keys.isEmpty()) {
      throw unusable(
          KEY,
          file,
          "has no -----BEGIN PRIVATE KEY-----",
          "other kinds of keys are written so by `openssl pkcs8 -topk8 -nocrypt -in " + file + "`");
    }
    try {
      PrivateKey secret =
          KeyFactory.getInstance(open.getAlgorithm())
              .generatePrivate(new PKCS8EncodedKeySpec(keys.getFirst()));
      if (belongTogether(secret, open)) {
        return secret;
      }
    } catch (GeneralSecurityException e) {
      // It is of another kind.
    }
    throw unusable(
        KEY, file, "has not the key of the certificate", "give the one it was made with");
  }

  private static boolean belongTogether(PrivateKey secret, PublicKey open)
      throws GeneralSecurityException {
    Signature signature =
        Signature.getInstance(
            switch (open.getAlgorithm()) {
              case "RSA" -> "SHA256withRSA";
              case "EC" -> "SHA256withECDSA";
              default -> open.getAlgorithm();
            });
    signature.initSign(secret);
    signature.update(open.getEncoded());
    byte[] signed = signature.sign();
    signature.initVerify(open);
    signature.update(open.getEncoded());
    return signature.verify(signed);
  }

  private static X509Certificate[] authoritiesOfJvm() throws GeneralSecurityException {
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

  /** The contents of all blocks with a label. */
  private static List<byte[]> blocks(String setting, Path file, String label) {
    try {
      return Pem.parse(TextReader.readBytes(Files.newInputStream(file), MAX_BYTES)).stream()
          .filter(block -> block.label().equals(label))
          .map(block -> block.content().toArray())
          .toList();
    } catch (NoSuchFileException e) {
      throw new UnusableFileException(setting, "there is no file " + file, OTHER, e);
    } catch (AccessDeniedException e) {
      throw unusable(setting, file, "may not be read by this user", "let it read the file");
    } catch (IOException | MalformedException e) {
      throw unusable(setting, file, "cannot be read: " + TextReader.describe(e), OTHER);
    }
  }

  private static UnusableFileException unusable(
      String setting, Path file, String why, String remedy) {
    return new UnusableFileException(setting, "the file " + file + " " + why, remedy, null);
  }

  private static String version(Path file) {
    try {
      return Files.getLastModifiedTime(file) + " " + Files.size(file);
    } catch (IOException absent) {
      return "absent";
    }
  }
}
