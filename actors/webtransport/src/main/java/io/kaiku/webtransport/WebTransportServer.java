package io.kaiku.webtransport;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Role;
import io.kaiku.netty.connection.QuicApplication;
import io.kaiku.netty.connection.QuicHandshake;
import io.kaiku.netty.connection.RawConnection;
import io.kaiku.netty.connection.UpgradeHandler;
import io.kaiku.netty.engine.NettyVersion;
import io.kaiku.netty.tls.PeerKeyManager;
import io.kaiku.netty.tls.PeerTrustManager;
import io.kaiku.webtransport.CertificateSchedule.Certificates;
import io.kaiku.wire.noise.ChaChaPoly;
import io.kaiku.wire.noise.NoiseProtocol;
import io.kaiku.wire.tls.DerivedCertificate;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoop;
import io.netty.handler.codec.http3.Http3ServerConnectionHandler;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicSslContext;
import io.netty.handler.codec.quic.QuicSslContextBuilder;
import io.netty.handler.codec.quic.QuicSslEngine;
import java.security.SecureRandom;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/** The server side of libp2p over WebTransport, for one peer. Thread-safe. */
final class WebTransportServer implements QuicApplication {
  static final Multiaddr SUFFIX = Multiaddr.of("/quic-v1/webtransport");

  private final Identity identity;
  private final String network;
  private final CertificateSchedule schedule;
  private final Map<EventLoop, NoiseProtocol> noiseByLoop = new ConcurrentHashMap<>();
  private @Nullable Tls tls;

  private record Tls(Certificates certificates, QuicSslContext context) {}

  WebTransportServer(Identity identity, String network, CertificateSchedule schedule) {
    this.identity = identity;
    this.network = network;
    this.schedule = schedule;
  }

  @Override
  public String name() {
    return "webtransport";
  }

  @Override
  public Multiaddr suffix() {
    return SUFFIX;
  }

  @Override
  public Multiaddr certificateHashes() {
    return schedule.now().advertised();
  }

  @Override
  public boolean dials() {
    return false;
  }

  @Override
  public int maxUnidirectionalStreams() {
    return WebTransportSession.MAX_UNIDIRECTIONAL_STREAMS;
  }

  @Override
  public void prepare() {
    try {
      var unused = http3(new ChannelInboundHandlerAdapter());
    } catch (LinkageError e) {
      throw new IllegalStateException(
          "this version of Netty's HTTP/3 codec is too old; " + NettyVersion.REMEDY, e);
    }
    var unused = tls();
  }

  @Override
  public QuicSslEngine newEngine(QuicChannel channel, Direction direction) {
    return tls().context().newEngine(channel.alloc());
  }

  @Override
  public QuicHandshake newHandshake(
      RawConnection raw, Executor afterRead, long timeoutMs, UpgradeHandler.Callback callback) {
    WebTransportSession session = new WebTransportSession(raw);
    session.install(http3(new ConnectRequestHandler(session)));
    List<Bytes> hashes = schedule.now().confirmed();
    EventLoop loop = raw.channel().eventLoop();
    return new SessionHandshake(
        raw,
        session,
        () -> noise(loop).newAuthentication(Role.RESPONDER, Optional.empty(), Bytes.EMPTY, hashes),
        afterRead,
        timeoutMs,
        callback);
  }

  private static Http3ServerConnectionHandler http3(ChannelHandler requests) {
    return new Http3ServerConnectionHandler(
        requests,
        null,
        null,
        Http3Profile.settings(),
        true,
        null,
        null,
        Http3Profile.MAX_FRAME_BYTES);
  }

  private NoiseProtocol noise(EventLoop loop) {
    return noiseByLoop.computeIfAbsent(
        loop, absent -> new NoiseProtocol(identity, network, new ChaChaPoly(), new SecureRandom()));
  }

  private synchronized Tls tls() {
    Certificates certificates = schedule.now();
    if (tls == null || tls.certificates.period() != certificates.period()) {
      DerivedCertificate current = certificates.current();
      QuicSslContext context =
          QuicSslContextBuilder.forServer(
                  new PeerKeyManager(current.certificate(), current.key()), null)
              // Clients send no certificate, but without a trust manager the JDK's would be loaded.
              .trustManager(new PeerTrustManager(InstantSource.system()))
              .applicationProtocols("h3")
              .build();
      tls = new Tls(certificates, context);
    }
    return tls;
  }
}
