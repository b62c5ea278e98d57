package io.kaiku.webtransport;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Inbound;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.PendingDial;
import io.kaiku.kernel.net.Role;
import io.kaiku.kernel.net.Transport;
import io.kaiku.netty.connection.QuicApplication;
import io.kaiku.netty.connection.QuicHandshake;
import io.kaiku.netty.connection.QuicTls;
import io.kaiku.netty.connection.RawConnection;
import io.kaiku.netty.connection.UpgradeHandler;
import io.kaiku.netty.engine.ChannelOperations;
import io.kaiku.netty.socket.QuicTransport;
import io.kaiku.netty.socket.TransportEnvironment;
import io.kaiku.wire.noise.ChaChaPoly;
import io.kaiku.wire.noise.NoiseProtocol;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelInitializer;
import io.netty.handler.codec.http3.DefaultHttp3HeadersFrame;
import io.netty.handler.codec.http3.Http3;
import io.netty.handler.codec.http3.Http3ClientConnectionHandler;
import io.netty.handler.codec.http3.Http3HeadersFrame;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicSslContext;
import io.netty.handler.codec.quic.QuicSslContextBuilder;
import io.netty.handler.codec.quic.QuicSslEngine;
import io.netty.handler.codec.quic.QuicStreamChannel;
import io.netty.handler.codec.quic.QuicStreamType;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.security.SecureRandom;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;

/**
 * The client side that Kaiku does not ship, so that the transport contracts can run. It accepts any
 * certificate; browsers and go-libp2p check the hashes in the interop matrix.
 */
class TestClient implements QuicApplication {
  static final QuicSslContext TLS =
      QuicSslContextBuilder.forClient()
          .trustManager(InsecureTrustManagerFactory.INSTANCE)
          .endpointIdentificationAlgorithm(null)
          .applicationProtocols("h3")
          .build();

  private final TransportEnvironment environment;

  TestClient(TransportEnvironment environment) {
    this.environment = environment;
  }

  /** Returns a transport that listens with the real server, and dials with this client. */
  static Transport withServer(TransportEnvironment environment) {
    return new Both(
        new WebTransportProvider().create(environment),
        new QuicTransport(environment, new TestClient(environment)));
  }

  static Http3HeadersFrame connectRequest() {
    Http3HeadersFrame request = new DefaultHttp3HeadersFrame();
    request
        .headers()
        .method("CONNECT")
        .protocol("webtransport")
        .scheme("https")
        .authority("localhost")
        .path(ConnectRequestHandler.PATH + "?type=noise");
    return request;
  }

  @Override
  public String name() {
    return "webtransport";
  }

  @Override
  public Multiaddr suffix() {
    return WebTransportServer.SUFFIX;
  }

  @Override
  public boolean dials() {
    return true;
  }

  @Override
  public int maxUnidirectionalStreams() {
    return WebTransportSession.MAX_UNIDIRECTIONAL_STREAMS;
  }

  @Override
  public void prepare() {}

  @Override
  public QuicSslEngine newEngine(QuicChannel channel, Direction direction) {
    return TLS.newEngine(channel.alloc());
  }

  @Override
  public QuicHandshake newHandshake(
      RawConnection dialed, Executor afterRead, long timeoutMs, UpgradeHandler.Callback callback) {
    Multiaddr remote = dialed.remote().decapsulate(Protocol.QUIC_V1).encapsulate(suffix());
    RawConnection raw =
        new RawConnection(
            dialed.channel(),
            dialed.context(),
            name(),
            dialed.direction(),
            dialed.role(),
            dialed.local(),
            remote,
            false);
    QuicChannel channel = (QuicChannel) raw.channel();
    WebTransportSession session = new WebTransportSession(raw);
    session.install(
        new Http3ClientConnectionHandler(null, null, null, Http3Profile.settings(), true));
    NoiseProtocol noise =
        new NoiseProtocol(
            environment.identity(), environment.network(), new ChaChaPoly(), new SecureRandom());
    return new SessionHandshake(
        raw,
        session,
        () ->
            noise.newAuthentication(
                Role.INITIATOR,
                Optional.ofNullable(channel.attr(QuicTls.EXPECTED_PEER).get()),
                Bytes.EMPTY,
                List.of()),
        afterRead,
        timeoutMs,
        callback) {
      @Override
      public void channelActive(ChannelHandlerContext ctx) {
        // The codec's count of available streams breaks if one is opened within this event.
        channel.eventLoop().execute(this::openSession);
      }

      private void openSession() {
        QuicStreamChannel connect =
            Http3.newRequestStream(channel, new ResponseHandler(session)).getNow();
        ChannelOperations.ignoreResult(connect.writeAndFlush(connectRequest()));
        var unused =
            channel.createStream(
                QuicStreamType.BIDIRECTIONAL,
                new ChannelInitializer<QuicStreamChannel>() {
                  @Override
                  protected void initChannel(QuicStreamChannel stream) {
                    stream.pipeline().addLast(new HeaderWriter(), newNoiseStream());
                  }
                });
      }
    };
  }

  private static final class HeaderWriter extends ChannelInboundHandlerAdapter {
    @Override
    public void channelActive(ChannelHandlerContext ctx) {
      ChannelOperations.ignoreResult(
          ctx.writeAndFlush(Unpooled.wrappedBuffer(StreamHeaderDecoder.HEADER.toArray())));
      ctx.fireChannelActive();
    }
  }

  private static final class ResponseHandler extends ConnectStreamHandler {
    ResponseHandler(WebTransportSession session) {
      super(session);
    }

    @Override
    protected void channelRead(ChannelHandlerContext ctx, Http3HeadersFrame response) {
      if ("200".contentEquals(response.headers().status())) {
        session.onEstablished((QuicStreamChannel) ctx.channel());
      } else {
        session.onRefused("status " + response.headers().status());
      }
    }
  }

  private record Both(Transport server, Transport client) implements Transport {
    @Override
    public String name() {
      return server.name();
    }

    @Override
    public boolean dials(Multiaddr address) {
      return client.dials(address);
    }

    @Override
    public boolean listens(Multiaddr address) {
      return server.listens(address);
    }

    @Override
    public CompletionStage<Listener> listen(Multiaddr address, Inbound inbound) {
      return server.listen(address, inbound);
    }

    @Override
    public PendingDial dial(Dial dial) {
      return client.dial(dial);
    }

    @Override
    public CompletionStage<Void> close() {
      return server.close().thenAcceptBoth(client.close(), (first, second) -> {});
    }
  }
}
