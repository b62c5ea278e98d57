package io.kaiku.nats.transport;

import io.kaiku.kernel.text.Printable;
import io.kaiku.node.metrics.LogThrottle;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.FullHttpRequest;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.util.ReferenceCountUtil;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Refuses the WebSocket handshakes of foreign pages, which could otherwise use a visitor's access
 * to the gateway (RFC 6455, section 10.2). Clients other than browsers send no origin.
 */
final class OriginCheck extends ChannelInboundHandlerAdapter {
  private static final Logger LOG = LoggerFactory.getLogger(OriginCheck.class);
  private static final Pattern LOCAL =
      Pattern.compile("https?://(localhost|127\\.0\\.0\\.1|\\[::1])(:\\d+)?");

  private final Set<String> allowed;
  private final LogThrottle refusalLog;

  /** Creates the check for some origins in lower case, or with none, for pages on loopback. */
  OriginCheck(Set<String> allowed, LogThrottle refusalLog) {
    this.allowed = allowed;
    this.refusalLog = refusalLog;
  }

  @Override
  public void channelRead(ChannelHandlerContext context, Object message) {
    String origin =
        message instanceof FullHttpRequest request
            ? request.headers().get(HttpHeaderNames.ORIGIN)
            : null;
    if (origin == null || allows(origin.toLowerCase(Locale.ROOT))) {
      context.fireChannelRead(message);
      return;
    }
    ReferenceCountUtil.release(message);
    if (refusalLog.record(1, System.nanoTime() / 1_000_000) > 0) {
      LOG.warn(
          "refused a WebSocket from a page of {}; if it is yours, allow its origin",
          Printable.replaceControls(origin, '?'));
    }
    var response = new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.FORBIDDEN);
    HttpUtil.setContentLength(response, 0);
    var unused = context.writeAndFlush(response).addListener(ChannelFutureListener.CLOSE);
  }

  private boolean allows(String origin) {
    return allowed.isEmpty()
        ? LOCAL.matcher(origin).matches()
        : allowed.contains(origin) || allowed.contains("*");
  }
}
