package io.kaiku.netty.testing;

import io.kaiku.netty.config.NettyConfig.WebSocketConfig;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/** A certificate for this machine, which is its own authority. */
public record TestCertificate(X509Bundle bundle) {

  /** One for a name, and for 127.0.0.1. */
  public static TestCertificate of(String name) throws Exception {
    return new TestCertificate(
        new CertificateBuilder()
            .subject("CN=" + name)
            .addSanDnsName(name)
            .addSanIpAddress(InetAddress.getLoopbackAddress())
            .setIsCertificateAuthority(true)
            .buildSelfSigned());
  }

  /** Writes it, its key, and whom to trust, in place of what is there. */
  public WebSocketConfig write(Path folder) throws IOException {
    Path certificate = folder.resolve("certificate.pem");
    Path key = folder.resolve("key.pem");
    Files.writeString(certificate, bundle.getCertificatePathPEM());
    Files.writeString(key, bundle.getPrivateKeyPEM());
    return new WebSocketConfig(
        Optional.of(certificate), Optional.of(key), Optional.of(certificate));
  }
}
