package io.kaiku.netty.socket;

import io.kaiku.kernel.net.TransportException;
import io.kaiku.kernel.proxy.ProxyUrl;
import io.kaiku.kernel.proxy.ProxyUrl.Credentials;
import io.kaiku.netty.config.NettyConfig.TimeoutConfig;
import io.kaiku.netty.engine.ChannelOperations;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.util.concurrent.Future;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The client side of a SOCKS5 CONNECT (RFC 1928) with password authentication (RFC 1929).
 *
 * <p>Later handlers see the channel become active only when the proxy has reached the target, and
 * otherwise receive one exception. This handler then removes itself. It buffers at most one read
 * beyond an incomplete reply, which has up to 262 bytes.
 */
final class Socks5Handshake extends ByteToMessageDecoder {
  private static final int VERSION = 5;
  private static final int NO_AUTHENTICATION = 0;
  private static final int PASSWORD = 2;
  private static final int PASSWORD_VERSION = 1;
  private static final int CONNECT = 1;
  private static final int SUCCEEDED = 0;
  private static final int IP4 = 1;
  private static final int NAME = 3;
  private static final int IP6 = 4;

  private static final String CHECK_URL = "; check " + ProxyUrl.SETTING;

  /** The response that the proxy must send next. */
  private enum State {
    METHOD,
    AUTHENTICATION,
    REPLY,
    ENDED
  }

  private final ProxyUrl proxy;
  private final Credentials credentials;
  private final InetSocketAddress target;
  private final TimeoutConfig timeouts;
  private State state = State.METHOD;
  private @Nullable Future<?> timeout;

  /**
   * Creates the handler for one connection.
   *
   * @param target an IP address, or an unresolved name of at most 255 ASCII characters
   */
  Socks5Handshake(
      ProxyUrl proxy, Credentials credentials, InetSocketAddress target, TimeoutConfig timeouts) {
    this.proxy = proxy;
    this.credentials = credentials;
    this.target = target;
    this.timeouts = timeouts;
  }

  @Override
  public void channelActive(ChannelHandlerContext ctx) {
    setTimeout(ctx, timeouts.connectMs(), "did not respond", CHECK_URL);
    send(
        ctx, ctx.alloc().buffer().writeBytes(new byte[] {VERSION, 2, NO_AUTHENTICATION, PASSWORD}));
  }

  @Override
  protected void decode(ChannelHandlerContext ctx, ByteBuf in, List<Object> out) {
    if (in.readableBytes() < 2) {
      return;
    }
    switch (state) {
      case METHOD -> onMethod(ctx, in.readUnsignedByte(), in.readUnsignedByte());
      case AUTHENTICATION -> onAuthentication(ctx, in.skipBytes(1).readUnsignedByte());
      case REPLY -> onReply(ctx, in);
      case ENDED -> in.skipBytes(in.readableBytes());
    }
  }

  @Override
  public void channelInactive(ChannelHandlerContext ctx) throws Exception {
    fail(ctx, "closed the connection");
    super.channelInactive(ctx);
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    fail(ctx, "failed: " + TransportException.describe(cause));
  }

  private void onMethod(ChannelHandlerContext ctx, int version, int method) {
    if (version != VERSION) {
      fail(ctx, "does not speak SOCKS5" + CHECK_URL);
    } else if (method == NO_AUTHENTICATION) {
      sendRequest(ctx);
    } else if (method == PASSWORD) {
      state = State.AUTHENTICATION;
      ByteBuf request = ctx.alloc().buffer().writeByte(PASSWORD_VERSION);
      writeWithLength(request, credentials.user().toArray());
      writeWithLength(request, credentials.password().toArray());
      send(ctx, request);
    } else {
      fail(ctx, "accepts neither a password nor a client without one" + CHECK_URL);
    }
  }

  private void onAuthentication(ChannelHandlerContext ctx, int status) {
    if (status == SUCCEEDED) {
      sendRequest(ctx);
    } else if (proxy.credentials().isPresent()) {
      fail(ctx, "rejected the user name or password" + CHECK_URL);
    } else {
      fail(ctx, "requires a password; write its URL as socks5://USER:PASSWORD@HOST:PORT");
    }
  }

  private void sendRequest(ChannelHandlerContext ctx) {
    state = State.REPLY;
    setTimeout(ctx, timeouts.upgradeMs(), "did not reach the host", "");
    ByteBuf request = ctx.alloc().buffer().writeBytes(new byte[] {VERSION, CONNECT, 0});
    if (target.isUnresolved()) {
      request.writeByte(NAME);
      writeWithLength(request, target.getHostString().getBytes(StandardCharsets.US_ASCII));
    } else {
      byte[] ip = target.getAddress().getAddress();
      request.writeByte(ip.length == 4 ? IP4 : IP6).writeBytes(ip);
    }
    send(ctx, request.writeShort(target.getPort()));
  }

  /** Reads version, reply code, a reserved byte, and the proxy's own address, which is ignored. */
  private void onReply(ChannelHandlerContext ctx, ByteBuf in) {
    int at = in.readerIndex();
    if (in.getByte(at) != VERSION) {
      fail(ctx, "sent a malformed reply");
    } else if (in.getByte(at + 1) != SUCCEEDED) {
      fail(ctx, "reports: " + describe(in.getUnsignedByte(at + 1)));
    } else if (in.readableBytes() > 4) {
      int hostBytes =
          switch (in.getByte(at + 3)) {
            case IP4 -> 4;
            case IP6 -> 16;
            case NAME -> 1 + in.getUnsignedByte(at + 4);
            default -> -1;
          };
      int replyBytes = 4 + hostBytes + Short.BYTES;
      if (hostBytes < 0) {
        fail(ctx, "sent a malformed reply");
      } else if (in.readableBytes() >= replyBytes) {
        in.skipBytes(replyBytes);
        end();
        ctx.fireChannelActive();
        ctx.pipeline().remove(this); // passes on the target's first bytes
      }
    }
  }

  private static String describe(int replyCode) {
    return switch (replyCode) {
      case 1 -> "general failure";
      case 2 -> "its rules do not allow the connection";
      case 3 -> "network unreachable";
      case 4 -> "host unreachable";
      case 5 -> "connection refused";
      case 6 -> "timed out";
      case 7 -> "CONNECT is not supported";
      case 8 -> "this type of address is not supported";
      default -> "error 0x" + Integer.toHexString(replyCode);
    };
  }

  private void setTimeout(ChannelHandlerContext ctx, long delayMs, String problem, String remedy) {
    cancelTimeout();
    Runnable expire = () -> fail(ctx, problem + " within " + delayMs + " ms" + remedy);
    timeout = ctx.executor().schedule(expire, delayMs, TimeUnit.MILLISECONDS);
  }

  private void cancelTimeout() {
    if (timeout != null) {
      timeout.cancel(false);
    }
  }

  private void end() {
    state = State.ENDED;
    cancelTimeout();
  }

  private void fail(ChannelHandlerContext ctx, String problem) {
    if (state != State.ENDED) {
      end();
      ctx.fireExceptionCaught(new IOException("the proxy " + proxy + " " + problem));
    }
  }

  private static void writeWithLength(ByteBuf out, byte[] value) {
    out.writeByte(value.length).writeBytes(value);
  }

  private static void send(ChannelHandlerContext ctx, ByteBuf message) {
    ChannelOperations.ignoreResult(ctx.writeAndFlush(message));
  }
}
