package io.kaiku.netty.websocket;

import io.kaiku.netty.config.NettyConfig.WebSocketConfig;
import io.netty.buffer.ByteBufAllocator;
import java.nio.file.Path;
import java.util.Optional;
import javax.net.ssl.SSLEngine;

/** The TLS engines of secure WebSockets, for the files of a directory. */
public final class WebSocketEngines {
  private final WebSocketCertificates certificates;

  /** Uses {@code tls.crt}, {@code tls.key} and {@code ca.crt}. */
  public WebSocketEngines(Path directory) {
    certificates =
        new WebSocketCertificates(
            new WebSocketConfig(
                Optional.of(directory.resolve("tls.crt")),
                Optional.of(directory.resolve("tls.key")),
                Optional.of(directory.resolve("ca.crt"))));
  }

  /** Returns the engine of an inbound connection. */
  public SSLEngine server() {
    return certificates.serverContext(problem -> {}).newEngine(ByteBufAllocator.DEFAULT);
  }

  /** Returns the engine of a connection to a host. */
  public SSLEngine client(String host) {
    return certificates.clientContext(problem -> {}).newEngine(ByteBufAllocator.DEFAULT, host, 443);
  }
}
