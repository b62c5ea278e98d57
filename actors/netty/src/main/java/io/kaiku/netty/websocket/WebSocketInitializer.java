package io.kaiku.netty.websocket;

import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.netty.config.NettyConfig.WebSocketConfig;
import io.kaiku.netty.connection.RawConnection;
import io.netty.channel.ChannelPipeline;
import io.netty.handler.ssl.SslHandler;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLParameters;

/**
 * Adds the TLS and WebSocket handlers to a TCP channel, so that later handlers see a plain byte
 * stream. Thread-safe.
 */
public final class WebSocketInitializer {
  private final WebSocketCertificates certificates;

  /** Creates an initializer that uses the certificates in these settings. */
  public WebSocketInitializer(WebSocketConfig config) {
    this.certificates = new WebSocketCertificates(config);
  }

  /**
   * Checks that connections with this encapsulation can be accepted.
   *
   * @throws UnusableFileException if a certificate is required but missing or unusable
   */
  public void checkCanListen(Encapsulation encapsulation) {
    if (encapsulation == Encapsulation.SECURE_WEB_SOCKET) {
      var unused = certificates.serverContext(problem -> {});
    }
  }

  /** Appends the handlers that the connection's address requires, if it is a WebSocket address. */
  public void addHandlers(RawConnection raw) {
    if (raw.direction() == Direction.OUTBOUND) {
      addClientHandlers(raw);
    } else {
      addServerHandlers(raw);
    }
  }

  private void addClientHandlers(RawConnection raw) {
    ChannelPipeline pipeline = raw.channel().pipeline();
    Multiaddr address = raw.remote();
    Encapsulation encapsulation = Encapsulation.of(address);
    if (encapsulation == Encapsulation.NONE) {
      return;
    }
    Optional<InetAddress> ip = address.ip(); // empty for a name that a proxy resolves
    int port = address.port(Protocol.TCP).orElseThrow();
    Optional<String> name =
        address
            .first(Protocol.SNI)
            .or(() -> address.components().stream().findFirst().filter(first -> ip.isEmpty()))
            .map(Component::text);
    String host = name.orElseGet(() -> ip.orElseThrow().getHostAddress());
    if (encapsulation == Encapsulation.SECURE_WEB_SOCKET) {
      SslHandler tls =
          certificates
              .clientContext(reporterOf(raw))
              .newHandler(pipeline.channel().alloc(), host, port);
      name.ifPresent(known -> setSni(tls.engine(), known));
      pipeline.addLast(withoutHandshakeTimeout(tls));
    }
    boolean ip6 = name.isEmpty() && ip.orElseThrow() instanceof Inet6Address;
    pipeline.addLast(new WebSocketHandshake.Client((ip6 ? "[" + host + "]" : host) + ":" + port));
  }

  private void addServerHandlers(RawConnection raw) {
    ChannelPipeline pipeline = raw.channel().pipeline();
    Encapsulation encapsulation = Encapsulation.of(raw.local());
    if (encapsulation == Encapsulation.SECURE_WEB_SOCKET) {
      SslHandler tls =
          certificates.serverContext(reporterOf(raw)).newHandler(pipeline.channel().alloc());
      pipeline.addLast(withoutHandshakeTimeout(tls));
    }
    if (encapsulation != Encapsulation.NONE) {
      pipeline.addLast(new WebSocketHandshake.Server());
    }
  }

  private static Consumer<String> reporterOf(RawConnection raw) {
    return problem ->
        raw.context().observer().onIncident("listener.certificate_unusable", raw.remote(), problem);
  }

  /** Sets the SNI explicitly, because the JDK sends it only for names that contain a dot. */
  private static void setSni(SSLEngine engine, String name) {
    SSLParameters parameters = engine.getSSLParameters();
    parameters.setServerNames(List.of(new SNIHostName(name)));
    engine.setSSLParameters(parameters);
  }

  /** Disables the TLS handshake timeout, since the upgrade timeout already covers it. */
  private static SslHandler withoutHandshakeTimeout(SslHandler tls) {
    tls.setHandshakeTimeoutMillis(0);
    return tls;
  }
}
