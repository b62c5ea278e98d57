package io.kaiku.webtransport;

import io.kaiku.netty.engine.ChannelOperations;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.QueryStringDecoder;
import io.netty.handler.codec.http3.DefaultHttp3HeadersFrame;
import io.netty.handler.codec.http3.Http3Headers;
import io.netty.handler.codec.http3.Http3HeadersFrame;
import io.netty.handler.codec.quic.QuicStreamChannel;
import java.util.List;

/** Responds to the extended CONNECT request (RFC 9220) with which a client opens its session. */
final class ConnectRequestHandler extends ConnectStreamHandler {
  static final String PATH = "/.well-known/libp2p-webtransport";

  /** The values of {@code :protocol} before and from draft 15. */
  private static final List<String> PROTOCOLS = List.of("webtransport", "webtransport-h3");

  private boolean responded;

  ConnectRequestHandler(WebTransportSession session) {
    super(session);
  }

  @Override
  protected void channelRead(ChannelHandlerContext ctx, Http3HeadersFrame request) {
    if (responded) {
      return; // trailers
    }
    responded = true;
    HttpResponseStatus status = statusOf(request.headers());
    Http3HeadersFrame response = new DefaultHttp3HeadersFrame();
    response.headers().status(status.codeAsText());
    if (status.equals(HttpResponseStatus.OK)) {
      response.headers().add("sec-webtransport-http3-draft", "draft02");
      ChannelOperations.ignoreResult(ctx.writeAndFlush(response));
      session.onEstablished((QuicStreamChannel) ctx.channel());
    } else {
      ctx.writeAndFlush(response).addListener(QuicStreamChannel.SHUTDOWN_OUTPUT);
      session.onRefused("the HTTP request is not for a libp2p session: status " + status);
    }
  }

  private static HttpResponseStatus statusOf(Http3Headers request) {
    try {
      QueryStringDecoder target = new QueryStringDecoder(String.valueOf(request.path()));
      if (!target.path().equals(PATH)) {
        return HttpResponseStatus.NOT_FOUND;
      }
      boolean valid =
          "CONNECT".equals(String.valueOf(request.method()))
              && PROTOCOLS.contains(String.valueOf(request.protocol()))
              && List.of("noise").equals(target.parameters().get("type"));
      return valid ? HttpResponseStatus.OK : HttpResponseStatus.BAD_REQUEST;
    } catch (IllegalArgumentException invalidEscape) {
      return HttpResponseStatus.BAD_REQUEST;
    }
  }
}
