package io.kaiku.netty.connection;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.connection.UpgradeHandler.Outcome;
import io.kaiku.netty.engine.Channels;
import io.kaiku.netty.tls.TlsProtocol;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.UnexpectedPeer;
import io.kaiku.wire.tls.PeerCertificate.VerifiedIdentity;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicConnectionCloseEvent;
import io.netty.handler.codec.quic.QuicDatagramExtensionEvent;
import io.netty.util.concurrent.ScheduledFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Waits until a QUIC connection has shaken hands within a deadline, and gives its place there to
 * the muxer: what {@link UpgradeHandler} does for pipes.
 */
public final class QuicHandshake extends ChannelInboundHandlerAdapter {
  /** What the other side says that takes nobody (RFC 9000, 20.1: CONNECTION_REFUSED). */
  public static final int CONNECTION_REFUSED = 2;

  private static final String STEP = "the QUIC handshake";

  private final RawConnection pipe;
  private final Executor turns;
  private final long withinMs;
  private final Outcome outcome;
  private final ConnectionCounters traffic = new ConnectionCounters();
  private @Nullable ScheduledFuture<?> deadline;
  private @Nullable Throwable cause;
  private boolean over;
  private long beganNanos;
  private int largestDatagram;

  /**
   * The handshake of one channel.
   *
   * @param turns runs what it is given when the event loop has read what there is
   * @param withinMs how long it may take
   */
  public QuicHandshake(RawConnection pipe, Executor turns, long withinMs, Outcome outcome) {
    this.pipe = pipe;
    this.turns = turns;
    this.withinMs = withinMs;
    this.outcome = outcome;
  }

  @Override
  public void handlerAdded(ChannelHandlerContext ctx) {
    beganNanos = System.nanoTime();
    deadline = pipe.after(withinMs, this::timedOut);
    ctx.channel()
        .closeFuture()
        .addListener(
            closed -> {
              if (!over) {
                fail(why());
              }
            });
  }

  /** The connection that shakes hands. */
  public Channel channel() {
    return pipe.channel();
  }

  /** Fails the handshake, if it is not over; a dialer, who may think that it is, is refused. */
  public void fail(TransportException why) {
    if (!over) {
      end();
      int code = pipe.direction() == Direction.INBOUND ? CONNECTION_REFUSED : 0;
      QuicChannel channel = (QuicChannel) pipe.channel();
      Channels.unwatched(channel.close(false, code, Unpooled.EMPTY_BUFFER));
      outcome.failed(why);
    }
  }

  /** Has the codec look whether it is over; to be called when a packet has been answered. */
  public void look() {
    if (!over) {
      QuicInternals.look((QuicChannel) pipe.channel());
    }
  }

  /** The codec has given it up. */
  public void broken(Throwable thrown) {
    if (!over) {
      cause = thrown;
      fail(why());
    }
  }

  @Override
  public void channelActive(ChannelHandlerContext ctx) {
    VerifiedIdentity proven = QuicTls.proven((QuicChannel) ctx.channel());
    if (over || proven == null) {
      fail(why());
      return;
    }
    end();
    MuxedConnection connection =
        new MuxedConnection(
            pipe,
            pipe.facts(proven.key(), proven.network(), TlsProtocol.ID, QuicMuxer.QUIC),
            traffic);
    QuicMuxer muxer = new QuicMuxer(pipe, turns, traffic, connection);
    connection.over(muxer);
    muxer.datagrams().allow(largestDatagram);
    ctx.pipeline().replace(this, null, muxer);
    pipe.context().events().onUpgraded(pipe.direction(), System.nanoTime() - beganNanos);
    outcome.upgraded(connection);
    muxer.begin();
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
    if (event instanceof QuicDatagramExtensionEvent theirs) {
      largestDatagram = theirs.maxLength();
    } else if (event instanceof QuicConnectionCloseEvent closed) {
      fail(new TransportException.HandshakeFailed(ErrorCode.NO_ERROR, STEP, reason(closed)));
    }
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable thrown) {
    cause = thrown;
  }

  /** Why the other side has closed a connection, if its application has not said it. */
  static String reason(QuicConnectionCloseEvent closed) {
    return closed.error() == CONNECTION_REFUSED && !closed.isApplicationClose()
        ? "it refused the connection" + UpgradeHandler.REFUSED
        : "it closed the connection with QUIC error 0x" + Integer.toHexString(closed.error());
  }

  private void timedOut() {
    pipe.incident("upgrade.timeout", "after " + withinMs + " ms, during " + STEP);
    fail(new TransportException.DialTimeout(pipe.remote(), STEP, withinMs));
  }

  private TransportException why() {
    WireException refused = QuicTls.refused((QuicChannel) pipe.channel());
    if (refused != null) {
      pipe.incident("upgrade", refused);
      return refused instanceof UnexpectedPeer mismatch
          ? new TransportException.PeerIdMismatch(
              pipe.remote(), mismatch.expected(), mismatch.actual())
          : new TransportException.HandshakeFailed(
              refused.code(), STEP, String.valueOf(refused.getMessage()));
    }
    String how = "the connection broke" + (cause == null ? "" : ": " + cause.getMessage());
    pipe.incident("upgrade.ended_early", how);
    return new TransportException.HandshakeFailed(ErrorCode.NO_ERROR, STEP, how);
  }

  private void end() {
    over = true;
    if (deadline != null) {
      deadline.cancel(false);
    }
  }
}
