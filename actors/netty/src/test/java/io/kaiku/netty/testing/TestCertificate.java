package io.kaiku.netty.testing;

import io.kaiku.netty.config.NettyConfig.WebSocketConfig;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/** A self-signed CA certificate that also serves as a server certificate. */
public record TestCertificate(X509Bundle bundle) {

  /** Creates a certificate for a DNS name and for 127.0.0.1. */
  public static TestCertificate of(String name) throws Exception {
    return new TestCertificate(
        new CertificateBuilder()
            .subject("CN=" + name)
            .addSanDnsName(name)
            .addSanIpAddress(InetAddress.getLoopbackAddress())
            .setIsCertificateAuthority(true)
            .buildSelfSigned());
  }

  /**
   * Writes or overwrites the certificate and key files, and returns settings that use and trust
   * them.
   */
  public WebSocketConfig write(Path directory) throws IOException {
    Path certificate = directory.resolve("certificate.pem");
    Path key = directory.resolve("key.pem");
    Files.writeString(certificate, bundle.getCertificatePathPEM());
    Files.writeString(key, bundle.getPrivateKeyPEM());
    return new WebSocketConfig(
        Optional.of(certificate), Optional.of(key), Optional.of(certificate));
  }
}
