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
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLParameters;

/**
 * Puts WebSockets between TCP connections and those above, for whom they are pipes like others.
 * Thread-safe.
 */
public final class WebSocketInitializer {
  private final WebSocketCertificates certificates;

  /** WebSockets with the certificates of these settings. */
  public WebSocketInitializer(WebSocketConfig config) {
    this.certificates = new WebSocketCertificates(config);
  }

  /**
   * Refuses to listen where nobody could connect.
   *
   * @throws UnusableFileException if there is no certificate
   */
  public void checkListening(Encapsulation wrapping) {
    if (wrapping == Encapsulation.SECURE_WEB_SOCKET) {
      var unused = certificates.showing(complaint -> {});
    }
  }

  /** Appends the handlers of a WebSocket to a connected pipe, if its address speaks of one. */
  public void wrap(RawConnection pipe) {
    if (pipe.direction() == Direction.OUTBOUND) {
      dialed(pipe.channel().pipeline(), pipe.remote());
    } else {
      accepted(pipe);
    }
  }

  private void dialed(ChannelPipeline pipeline, Multiaddr address) {
    Encapsulation wrapping = Encapsulation.of(address);
    if (wrapping == Encapsulation.NONE) {
      return;
    }
    InetAddress ip = address.ip().orElseThrow();
    int port = address.port(Protocol.TCP).orElseThrow();
    Optional<String> name = address.first(Protocol.SNI).map(Component::text);
    String host = name.orElse(ip.getHostAddress());
    if (wrapping == Encapsulation.SECURE_WEB_SOCKET) {
      SslHandler tls = certificates.trusting().newHandler(pipeline.channel().alloc(), host, port);
      name.ifPresent(known -> nameServer(tls.engine(), known));
      pipeline.addLast(bounded(tls));
    }
    boolean ip6 = name.isEmpty() && ip instanceof Inet6Address;
    pipeline.addLast(new WebSocketHandshake.Asking((ip6 ? "[" + host + "]" : host) + ":" + port));
  }

  private void accepted(RawConnection pipe) {
    ChannelPipeline pipeline = pipe.channel().pipeline();
    Encapsulation wrapping = Encapsulation.of(pipe.local());
    if (wrapping == Encapsulation.SECURE_WEB_SOCKET) {
      SslHandler tls =
          certificates
              .showing(
                  complaint ->
                      pipe.context()
                          .events()
                          .onIncident("listener.certificate_unusable", pipe.remote(), complaint))
              .newHandler(pipeline.channel().alloc());
      pipeline.addLast(bounded(tls));
    }
    if (wrapping != Encapsulation.NONE) {
      pipeline.addLast(new WebSocketHandshake.Answering());
    }
  }

  /** The JDK names servers by itself only if there is a dot in the name. */
  private static void nameServer(SSLEngine engine, String name) {
    SSLParameters parameters = engine.getSSLParameters();
    parameters.setServerNames(List.of(new SNIHostName(name)));
    engine.setSSLParameters(parameters);
  }

  /** The deadline is that of the whole upgrade. */
  private static SslHandler bounded(SslHandler tls) {
    tls.setHandshakeTimeoutMillis(0);
    return tls;
  }
}
