package io.kaiku.netty.websocket;

import io.kaiku.kernel.error.Causes;
import io.kaiku.netty.engine.ChannelOperations;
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
 * Performs the WebSocket opening handshake (RFC 6455, section 4), and then replaces itself with a
 * {@link WebSocketFrameCodec}. Writes are queued until then, so later handlers need not know of the
 * handshake.
 */
abstract sealed class WebSocketHandshake extends ChannelDuplexHandler {
  private static final String VERSION = "13";
  private static final String GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
  private static final int KEY_BYTES = 16;

  /** Maximum bytes of the HTTP start line, and of all headers together. */
  private static final int MAX_HEADER = 8 * 1024;

  private final CombinedChannelDuplexHandler<?, ?> http;
  private @Nullable PendingWriteQueue pendingWrites;
  private boolean received;

  private WebSocketHandshake(CombinedChannelDuplexHandler<?, ?> http) {
    this.http = http;
  }

  /** Handles the remote peer's HTTP request or response. */
  abstract void onHttpMessage(ChannelHandlerContext ctx, HttpMessage message) throws WireException;

  @Override
  public void handlerAdded(ChannelHandlerContext ctx) {
    ctx.pipeline().addBefore(ctx.name(), null, http);
    pendingWrites = new PendingWriteQueue(ctx);
  }

  @Override
  public void handlerRemoved(ChannelHandlerContext ctx) {
    pendingWrites().removeAndFailAll(new ClosedChannelException());
  }

  @Override
  public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise) {
    pendingWrites().add(message, promise);
  }

  @Override
  public void flush(ChannelHandlerContext ctx) {
    // Queued writes are flushed when the handshake completes.
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    try {
      if (!received && message instanceof HttpMessage first) {
        received = true;
        onHttpMessage(ctx, first);
      }
    } catch (WireException fault) {
      ctx.fireExceptionCaught(fault);
    } finally {
      ReferenceCountUtil.release(message);
    }
  }

  /**
   * Reports a failed TLS handshake, unless the cause is a closed channel, which has its own event.
   */
  @Override
  public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
    if (event instanceof SslHandshakeCompletionEvent tls
        && !tls.isSuccess()
        && !(tls.cause() instanceof ClosedChannelException)) {
      exceptionCaught(ctx, tls.cause());
    }
  }

  /** Translates TLS errors, which Netty reports as an event, as a decoder exception, or as both. */
  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    Throwable unwrapped = cause instanceof DecoderException ? cause.getCause() : cause;
    ctx.fireExceptionCaught(unwrapped instanceof SSLException tls ? refusal(tls) : cause);
  }

  /**
   * Replaces the HTTP codec with the frame codec, which also gets any bytes after the HTTP message.
   */
  final void open(ChannelHandlerContext ctx) {
    http.removeOutboundHandler();
    ctx.pipeline().addBefore(ctx.name(), null, new WebSocketFrameCodec(this instanceof Client));
    var unused = pendingWrites().removeAndWriteAll();
    ctx.flush();
    ctx.pipeline().remove(this);
    ctx.pipeline().remove(http);
  }

  private PendingWriteQueue pendingWrites() {
    return Objects.requireNonNull(pendingWrites, "added");
  }

  private static WireException refusal(SSLException tls) {
    for (Throwable cause = tls; cause != null; cause = cause.getCause()) {
      if (cause instanceof CertificateException) {
        return new WireException(
            Fault.UNTRUSTED_CERTIFICATE,
            "the server's certificate is not trusted ("
                + Causes.describe(cause)
                + "); it must match the name in the address, and its CA must be trusted by the JVM"
                + " or listed in kaiku.netty.websocket.trust-file");
      }
    }
    return new WireException(Fault.MALFORMED_WEBSOCKET, "TLS failed: " + tls.getMessage());
  }

  private static HttpDecoderConfig limits() {
    return new HttpDecoderConfig().setMaxInitialLineLength(MAX_HEADER).setMaxHeaderSize(MAX_HEADER);
  }

  private static String acceptKey(String key) {
    try {
      MessageDigest sha1 = MessageDigest.getInstance("SHA-1");
      byte[] digest = sha1.digest((key + GUID).getBytes(StandardCharsets.ISO_8859_1));
      return Base64.getEncoder().encodeToString(digest);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e);
    }
  }

  /** The dialing side of the handshake. */
  static final class Client extends WebSocketHandshake {
    private final String host;
    private final String key;

    /** Creates the handler. {@code host} is the value of the Host header, including the port. */
    Client(String host) {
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
      ChannelOperations.ignoreResult(ctx.writeAndFlush(request));
    }

    @Override
    void onHttpMessage(ChannelHandlerContext ctx, HttpMessage message) throws WireException {
      boolean opened =
          message instanceof HttpResponse response
              && response.decoderResult().isSuccess()
              && response.status().equals(HttpResponseStatus.SWITCHING_PROTOCOLS)
              && acceptKey(key)
                  .equals(response.headers().get(HttpHeaderNames.SEC_WEBSOCKET_ACCEPT));
      if (!opened) {
        throw new WireException(
            Fault.MALFORMED_WEBSOCKET, "the WebSocket handshake failed: " + describe(message));
      }
      open(ctx);
    }

    private static String describe(HttpMessage message) {
      return message instanceof HttpResponse response && response.decoderResult().isSuccess()
          ? "the server responded with " + response.status()
          : "the response is not HTTP";
    }
  }

  /** The listening side of the handshake. */
  static final class Server extends WebSocketHandshake {
    private static final String NOT_A_WEBSOCKET_BODY =
        "This is the WebSocket endpoint of a libp2p peer. It serves no web pages.\n";

    Server() {
      super(new HttpServerCodec(limits()));
    }

    @Override
    void onHttpMessage(ChannelHandlerContext ctx, HttpMessage message) throws WireException {
      if (message.decoderResult().isFailure()) {
        ChannelOperations.ignoreResult(ctx.writeAndFlush(refusal(HttpResponseStatus.BAD_REQUEST)));
        throw new WireException(
            Fault.MALFORMED_WEBSOCKET,
            "the request is not HTTP, or its header exceeds " + MAX_HEADER + " bytes");
      }
      HttpHeaders headers = message.headers();
      String key = headers.get(HttpHeaderNames.SEC_WEBSOCKET_KEY);
      if (key == null
          || !headers.containsValue(
              HttpHeaderNames.UPGRADE, HttpHeaderValues.WEBSOCKET, /* ignoreCase= */ true)
          || !headers.contains(HttpHeaderNames.SEC_WEBSOCKET_VERSION, VERSION, false)) {
        // A browser or a health check, not a misbehaving peer, so no incident is reported.
        ctx.writeAndFlush(refusal(HttpResponseStatus.UPGRADE_REQUIRED))
            .addListener(sent -> ChannelOperations.close(ctx.channel()));
        return;
      }
      var response =
          new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.SWITCHING_PROTOCOLS);
      response
          .headers()
          .set(HttpHeaderNames.UPGRADE, HttpHeaderValues.WEBSOCKET)
          .set(HttpHeaderNames.CONNECTION, HttpHeaderValues.UPGRADE)
          .set(HttpHeaderNames.SEC_WEBSOCKET_ACCEPT, acceptKey(key));
      ChannelOperations.ignoreResult(ctx.write(response));
      open(ctx);
    }

    private static FullHttpResponse refusal(HttpResponseStatus status) {
      var response =
          new DefaultFullHttpResponse(
              HttpVersion.HTTP_1_1,
              status,
              Unpooled.copiedBuffer(NOT_A_WEBSOCKET_BODY, StandardCharsets.UTF_8));
      response
          .headers()
          .set(HttpHeaderNames.CONTENT_TYPE, "text/plain; charset=utf-8")
          .set(HttpHeaderNames.CONTENT_LENGTH, response.content().readableBytes())
          .set(HttpHeaderNames.UPGRADE, HttpHeaderValues.WEBSOCKET)
          .set(HttpHeaderNames.SEC_WEBSOCKET_VERSION, VERSION)
          .set(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE);
      return response;
    }
  }
}
