package io.kaiku.netty.socket;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.net.Role;
import io.kaiku.kernel.net.Substream;
import io.kaiku.netty.engine.ChannelOperations;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoop;
import io.netty.channel.socket.DuplexChannel;
import io.netty.handler.codec.ByteToMessageDecoder;
import java.io.IOException;
import java.security.SecureRandom;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/**
 * Opens the {@link DedicatedSocket}s of one peer, on its ordinary TCP ports. The listening side
 * sends a token over the authenticated control stream. The other side dials, proposes {@link
 * #PROTOCOL} in place of a security protocol, and presents the token, which is valid once.
 *
 * <p>An attempt fails when its control stream ends, so the caller limits its time by that.
 * Thread-safe.
 */
public final class DedicatedSockets {
  /** The ID in multistream-select. */
  public static final String PROTOCOL = "/kaiku/socket/1.0.0";

  /** The size of a token. */
  public static final int TOKEN_BYTES = 32;

  /** What both sides send first. */
  private static final Bytes PREFIX =
      Varint.delimited(Bytes.utf8("/multistream/1.0.0\n"))
          .concat(Varint.delimited(Bytes.utf8(PROTOCOL + "\n")));

  /** How long a part of that is held back. Another dialer may await the response to its header. */
  private static final long HOLD_MS = 100;

  private final ByteStreamTransport transport;
  private final Map<Bytes, Attempt> expected = new ConcurrentHashMap<>();

  /** A token, and the socket on which it will be presented. */
  public record Invitation(Bytes token, CompletionStage<DedicatedSocket> socket) {}

  DedicatedSockets(ByteStreamTransport transport) {
    this.transport = transport;
  }

  /**
   * Expects the remote peer of a control stream to dial.
   *
   * @param loop the event loop for the socket, which must be that of a TCP or QUIC connection
   */
  public Invitation expect(Substream control, Executor loop) {
    byte[] random = new byte[TOKEN_BYTES];
    new SecureRandom().nextBytes(random);
    Bytes token = Bytes.wrap(random);
    var attempt = new Attempt(control, (EventLoop) loop);
    expected.put(token, attempt);
    var unused = attempt.result.whenComplete((socket, failure) -> expected.remove(token));
    return new Invitation(token, attempt.result);
  }

  /** Dials a TCP address, and presents a token. See {@link #expect} for the other parameters. */
  public CompletionStage<DedicatedSocket> dial(
      Substream control, Executor loop, Multiaddr address, Bytes token) {
    var attempt = new Attempt(control, (EventLoop) loop);
    attempt.own(transport.connect(address, attempt.loop, new DialHandler(attempt, token)));
    return attempt.result;
  }

  /**
   * Lets an accepted channel become a dedicated socket, if one is expected.
   *
   * @param upgrade the last handler, which sends nothing until it has received something
   * @param onTaken ends the channel's upgrade
   */
  void watch(Channel accepted, ChannelHandler upgrade, Runnable onTaken) {
    ChannelHandlerContext last = expected.isEmpty() ? null : accepted.pipeline().context(upgrade);
    if (last != null) {
      accepted.pipeline().addBefore(last.name(), null, new TokenDetector(onTaken));
    }
  }

  private static boolean mayBeginWithPrefix(ByteBuf in) {
    int size = Math.min(in.readableBytes(), PREFIX.size());
    return PREFIX.startsWith(Bytes.wrap(ByteBufUtil.getBytes(in, in.readerIndex(), size)));
  }

  private static void send(ChannelHandlerContext ctx, Bytes bytes) {
    ChannelOperations.ignoreResult(ctx.writeAndFlush(Unpooled.wrappedBuffer(bytes.toArray())));
  }

  /** One socket that is being opened. */
  private final class Attempt {
    final CompletableFuture<DedicatedSocket> result = new CompletableFuture<>();
    final Substream control;
    final EventLoop loop;

    Attempt(Substream control, EventLoop loop) {
      this.control = control;
      this.loop = loop;
      var unused = control.closed().thenAccept(end -> fail("its substream was " + end.sentence()));
    }

    void fail(String cause) {
      result.completeExceptionally(new IOException("no dedicated socket was opened: " + cause));
    }

    /** Ties the attempt to a channel, so that the failure of either ends the other. */
    void own(Channel channel) {
      channel.closeFuture().addListener(closed -> fail("its TCP connection has failed"));
      var unused =
          result.exceptionally(
              failure -> {
                ChannelOperations.close(channel);
                return null;
              });
    }

    /** Moves a channel to the attempt's event loop, and then completes the attempt. */
    void complete(Channel channel) {
      transport.channelType().onDedicated(channel);
      channel.config().setAutoRead(false);
      if (channel.eventLoop().equals(loop)) {
        result.complete(new DedicatedSocket((DuplexChannel) channel, control));
      } else {
        channel
            .deregister()
            .addListener(left -> loop.register(channel).addListener(joined -> onMoved(channel)));
      }
    }

    private void onMoved(Channel channel) {
      if (channel.isActive() && channel.isRegistered()) {
        complete(channel);
      } else {
        fail("its TCP connection has failed");
      }
    }
  }

  /** Takes an accepted channel that presents a token, and leaves any other to its upgrade. */
  private final class TokenDetector extends ByteToMessageDecoder {
    private final Runnable onTaken;

    TokenDetector(Runnable onTaken) {
      this.onTaken = onTaken;
    }

    @Override
    protected void decode(ChannelHandlerContext ctx, ByteBuf in, List<Object> out) {
      if (!mayBeginWithPrefix(in)) {
        ctx.pipeline().remove(this);
      } else if (in.readableBytes() < PREFIX.size() + TOKEN_BYTES) {
        var unused = ctx.executor().schedule(() -> release(ctx), HOLD_MS, TimeUnit.MILLISECONDS);
      } else {
        // Further bytes would make the token unknown. None may be sent before the response.
        Attempt attempt =
            expected.remove(Bytes.wrap(ByteBufUtil.getBytes(in)).slice(PREFIX.size()));
        in.skipBytes(in.readableBytes());
        if (attempt == null) {
          ChannelOperations.close(ctx.channel());
          return;
        }
        send(ctx, PREFIX);
        ctx.pipeline().remove(this);
        onTaken.run();
        attempt.own(ctx.channel());
        attempt.complete(ctx.channel());
      }
    }

    private void release(ChannelHandlerContext ctx) {
      if (!ctx.isRemoved()) {
        ctx.pipeline().remove(this);
      }
    }
  }

  /** Presents the token once the channel is connected. */
  private final class DialHandler extends ChannelInboundHandlerAdapter {
    private final Attempt attempt;
    private final Bytes token;

    DialHandler(Attempt attempt, Bytes token) {
      this.attempt = attempt;
      this.token = token;
    }

    @Override
    public void channelActive(ChannelHandlerContext ctx) {
      transport.prepare(ctx.channel(), Role.INITIATOR);
      var response = new ResponseReader(attempt);
      ctx.pipeline().addLast(response).remove(this);
      send(ctx.pipeline().context(response), PREFIX.concat(token));
    }
  }

  /** Waits until the listening side has accepted the token. */
  private static final class ResponseReader extends ByteToMessageDecoder {
    private final Attempt attempt;

    ResponseReader(Attempt attempt) {
      this.attempt = attempt;
    }

    @Override
    protected void decode(ChannelHandlerContext ctx, ByteBuf in, List<Object> out) {
      if (!mayBeginWithPrefix(in) || in.readableBytes() > PREFIX.size()) {
        in.skipBytes(in.readableBytes());
        attempt.fail("the dial has reached another peer, such as behind a load balancer");
      } else if (in.readableBytes() == PREFIX.size()) {
        in.skipBytes(PREFIX.size());
        ctx.pipeline().remove(this);
        attempt.complete(ctx.channel());
      }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
      attempt.fail(Causes.describe(cause));
    }
  }
}
