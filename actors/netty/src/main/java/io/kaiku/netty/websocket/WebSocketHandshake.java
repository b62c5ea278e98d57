package io.kaiku.netty.websocket;

import io.kaiku.netty.engine.Channels;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.Fault;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import io.netty.channel.CombinedChannelDuplexHandler;
import io.netty.channel.PendingWriteQueue;
import io.netty.handler.codec.DecoderException;
import io.netty.handler.codec.http.DefaultFullHttpRequest;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpClientCodec;
import io.netty.handler.codec.http.HttpDecoderConfig;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpMessage;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpServerCodec;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.netty.util.ReferenceCountUtil;
import java.nio.channels.ClosedChannelException;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.cert.CertificateException;
import java.util.Base64;
import java.util.Objects;
import java.util.concurrent.ThreadLocalRandom;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * The opening of a WebSocket: a request and an answer of HTTP (RFC 6455, section 4), after which it
 * gives its place to {@link WebSocketFrameCodec}. What is written before waits, so that nobody
 * above has to know of it.
 */
abstract sealed class WebSocketHandshake extends ChannelDuplexHandler {
  private static final String VERSION = "13";
  private static final String GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
  private static final int KEY_BYTES = 16;

  /** The most bytes of a first line, and of all headers together. */
  private static final int MAX_HEADER = 8 * 1024;

  private final CombinedChannelDuplexHandler<?, ?> http;
  private @Nullable PendingWriteQueue waiting;
  private boolean heard;

  private WebSocketHandshake(CombinedChannelDuplexHandler<?, ?> http) {
    this.http = http;
  }

  /** Takes the first message of the other side. */
  abstract void hear(ChannelHandlerContext ctx, HttpMessage message) throws WireException;

  @Override
  public void handlerAdded(ChannelHandlerContext ctx) {
    ctx.pipeline().addBefore(ctx.name(), null, http);
    waiting = new PendingWriteQueue(ctx);
  }

  @Override
  public void handlerRemoved(ChannelHandlerContext ctx) {
    waiting().removeAndFailAll(new ClosedChannelException());
  }

  @Override
  public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise) {
    waiting().add(message, promise);
  }

  @Override
  public void flush(ChannelHandlerContext ctx) {
    // What waits is flushed when the WebSocket is open.
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    try {
      if (!heard && message instanceof HttpMessage first) {
        heard = true;
        hear(ctx, first);
      }
    } catch (WireException fault) {
      ctx.fireExceptionCaught(fault);
    } finally {
      ReferenceCountUtil.release(message);
    }
  }

  /** That the connection ended meanwhile, the channel itself tells next. */
  @Override
  public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
    if (event instanceof SslHandshakeCompletionEvent tls
        && !tls.isSuccess()
        && !(tls.cause() instanceof ClosedChannelException)) {
      exceptionCaught(ctx, tls.cause());
    }
  }

  /** What was wrong with TLS is told as an event, or as a fault of a decoder, or both. */
  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    Throwable told = cause instanceof DecoderException ? cause.getCause() : cause;
    ctx.fireExceptionCaught(told instanceof SSLException tls ? refusal(tls) : cause);
  }

  /** Puts the frames in the place of HTTP; what has come behind the message passes through them. */
  final void open(ChannelHandlerContext ctx) {
    http.removeOutboundHandler();
    ctx.pipeline().addBefore(ctx.name(), null, new WebSocketFrameCodec(this instanceof Asking));
    var unused = waiting().removeAndWriteAll();
    ctx.flush();
    ctx.pipeline().remove(this);
    ctx.pipeline().remove(http);
  }

  private PendingWriteQueue waiting() {
    return Objects.requireNonNull(waiting, "added");
  }

  private static WireException refusal(SSLException tls) {
    for (Throwable cause = tls; cause != null; cause = cause.getCause()) {
      if (cause instanceof CertificateException) {
        return new WireException(
            Fault.UNTRUSTED_CERTIFICATE,
            "its certificate is not trusted ("
                + cause.getMessage()
                + "); it must be of the name in the address, and of an authority that the JVM or"
                + " kaiku.netty.websocket.trust-file has");
      }
    }
    return new WireException(Fault.MALFORMED_WEBSOCKET, "TLS failed: " + tls.getMessage());
  }

  private static HttpDecoderConfig limits() {
    return new HttpDecoderConfig().setMaxInitialLineLength(MAX_HEADER).setMaxHeaderSize(MAX_HEADER);
  }

  private static String accept(String key) {
    try {
      MessageDigest sha1 = MessageDigest.getInstance("SHA-1");
      byte[] digest = sha1.digest((key + GUID).getBytes(StandardCharsets.ISO_8859_1));
      return Base64.getEncoder().encodeToString(digest);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e);
    }
  }

  /** The side that has dialed. */
  static final class Asking extends WebSocketHandshake {
    private final String host;
    private final String key;

    /** Asks a host, given with its port. */
    Asking(String host) {
      super(new HttpClientCodec(limits(), false, false));
      this.host = host;
      byte[] random = new byte[KEY_BYTES];
      ThreadLocalRandom.current().nextBytes(random);
      this.key = Base64.getEncoder().encodeToString(random);
    }

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) {
      super.handlerAdded(ctx);
      var request = new DefaultFullHttpRequest(HttpVersion.HTTP_1_1, HttpMethod.GET, "/");
      request
          .headers()
          .set(HttpHeaderNames.HOST, host)
          .set(HttpHeaderNames.UPGRADE, HttpHeaderValues.WEBSOCKET)
          .set(HttpHeaderNames.CONNECTION, HttpHeaderValues.UPGRADE)
          .set(HttpHeaderNames.SEC_WEBSOCKET_KEY, key)
          .set(HttpHeaderNames.SEC_WEBSOCKET_VERSION, VERSION);
      Channels.unwatched(ctx.writeAndFlush(request));
    }

    @Override
    void hear(ChannelHandlerContext ctx, HttpMessage message) throws WireException {
      boolean opened =
          message instanceof HttpResponse response
              && response.decoderResult().isSuccess()
              && response.status().equals(HttpResponseStatus.SWITCHING_PROTOCOLS)
              && accept(key).equals(response.headers().get(HttpHeaderNames.SEC_WEBSOCKET_ACCEPT));
      if (!opened) {
        throw new WireException(
            Fault.MALFORMED_WEBSOCKET, "it opened no WebSocket: " + said(message));
      }
      open(ctx);
    }

    private static String said(HttpMessage message) {
      return message instanceof HttpResponse response && response.decoderResult().isSuccess()
          ? "it answered " + response.status()
          : "it does not speak HTTP";
    }
  }

  /** The side that has accepted the connection. */
  static final class Answering extends WebSocketHandshake {
    private static final String NO_PAGE =
        "A libp2p peer listens here for WebSockets. There is no page to see.\n";

    Answering() {
      super(new HttpServerCodec(limits()));
    }

    @Override
    void hear(ChannelHandlerContext ctx, HttpMessage message) throws WireException {
      if (message.decoderResult().isFailure()) {
        Channels.unwatched(ctx.writeAndFlush(refusal(HttpResponseStatus.BAD_REQUEST)));
        throw new WireException(
            Fault.MALFORMED_WEBSOCKET, "its request is no HTTP, or above " + MAX_HEADER + " bytes");
      }
      HttpHeaders headers = message.headers();
      String key = headers.get(HttpHeaderNames.SEC_WEBSOCKET_KEY);
      if (key == null
          || !headers.containsValue(
              HttpHeaderNames.UPGRADE, HttpHeaderValues.WEBSOCKET, /* ignoreCase= */ true)
          || !headers.contains(HttpHeaderNames.SEC_WEBSOCKET_VERSION, VERSION, false)) {
        // A browser, or who looks whether we live: not our peer, and no fault.
        ctx.writeAndFlush(refusal(HttpResponseStatus.UPGRADE_REQUIRED))
            .addListener(sent -> Channels.close(ctx.channel()));
        return;
      }
      var answer =
          new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.SWITCHING_PROTOCOLS);
      answer
          .headers()
          .set(HttpHeaderNames.UPGRADE, HttpHeaderValues.WEBSOCKET)
          .set(HttpHeaderNames.CONNECTION, HttpHeaderValues.UPGRADE)
          .set(HttpHeaderNames.SEC_WEBSOCKET_ACCEPT, accept(key));
      Channels.unwatched(ctx.write(answer));
      open(ctx);
    }

    private static FullHttpResponse refusal(HttpResponseStatus status) {
      var answer =
          new DefaultFullHttpResponse(
              HttpVersion.HTTP_1_1, status, Unpooled.copiedBuffer(NO_PAGE, StandardCharsets.UTF_8));
      answer
          .headers()
          .set(HttpHeaderNames.CONTENT_TYPE, "text/plain; charset=utf-8")
          .set(HttpHeaderNames.CONTENT_LENGTH, answer.content().readableBytes())
          .set(HttpHeaderNames.UPGRADE, HttpHeaderValues.WEBSOCKET)
          .set(HttpHeaderNames.SEC_WEBSOCKET_VERSION, VERSION)
          .set(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE);
      return answer;
    }
  }
}
