package io.kaiku.netty.connection;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.engine.Channels;
import io.kaiku.wire.SecurityProtocol;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.UnexpectedPeer;
import io.kaiku.wire.upgrade.ConnectionUpgrade;
import io.kaiku.wire.upgrade.ConnectionUpgrade.Upgraded;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import io.netty.util.concurrent.ScheduledFuture;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Upgrades a pipe within a deadline, and gives its place there to the muxer. Added to a channel
 * that is active.
 */
public final class UpgradeHandler extends ChannelDuplexHandler {
  static final String REFUSED =
      "; the peer may have refused us for its limits, its gater or its network key, which its log"
          + " says, or no libp2p peer listens there";

  private final RawConnection pipe;
  private final ConnectionUpgrade upgrade;
  private final Outcome outcome;
  private final ConnectionCounters traffic = new ConnectionCounters();
  private @Nullable ScheduledFuture<?> deadline;
  private boolean over;
  private boolean closedHere;
  private long beganNanos;

  /** What becomes of an upgrade: one call of {@link #upgraded} or {@link #failed}. */
  public interface Outcome {
    /** The receiver owns the connection. */
    void upgraded(Connection connection);

    /** The pipe is closed, or about to be. */
    void failed(TransportException why);
  }

  /**
   * The upgrade of one pipe.
   *
   * @param offer what it is upgraded with
   * @param expected the only peer that will do; empty if any will
   */
  public UpgradeHandler(
      RawConnection pipe,
      ConnectionUpgrade.Offer offer,
      Optional<PeerId> expected,
      Outcome outcome) {
    this.pipe = pipe;
    this.outcome = outcome;
    this.upgrade = new ConnectionUpgrade(offer, pipe.role(), expected);
  }

  @Override
  public void handlerAdded(ChannelHandlerContext ctx) {
    beganNanos = System.nanoTime();
    List<Bytes> out = new ArrayList<>(2);
    upgrade.start(out);
    send(ctx, out);
    long withinMs = pipe.context().config().timeouts().upgradeMs();
    deadline = pipe.after(withinMs, () -> timedOut(withinMs));
  }

  /** Fails the upgrade from outside, because nobody wants it any more. */
  public void fail(TransportException why) {
    if (!over) {
      end();
      upgrade.abort();
      Channels.close(pipe.channel());
      outcome.failed(why);
    }
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    if (!(message instanceof ByteBuf in)) {
      Channels.close(ctx);
      return;
    }
    try {
      if (!over) {
        traffic.bytesIn.add(in.readableBytes());
        receive(ctx, in);
      }
    } finally {
      in.release();
    }
  }

  @Override
  public void close(ChannelHandlerContext ctx, ChannelPromise promise) {
    closedHere = true;
    Channels.unwatched(ctx.close(promise));
  }

  /** What we have closed ourselves, for a dial was cancelled, is no fault of the other side. */
  @Override
  public void channelInactive(ChannelHandlerContext ctx) {
    if (closedHere) {
      fail(handshakeFailed(ErrorCode.NO_ERROR, "it was closed here"));
    } else if (!over) {
      failed(upgrade.endedEarly());
    }
  }

  /** A handler below may refuse the other side, too. */
  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    if (cause instanceof WireException below) {
      if (!over) {
        failed(below);
      }
      return;
    }
    if (!(cause instanceof IOException)) {
      pipe.incident("upgrade.internal_error", cause.toString());
    }
    fail(gone(ErrorCode.NO_ERROR, "the connection broke: " + TransportException.describe(cause)));
  }

  private void receive(ChannelHandlerContext ctx, ByteBuf in) {
    List<Bytes> out = new ArrayList<>(2);
    Upgraded upgraded;
    try {
      upgraded = upgrade.receive(in, out);
    } catch (WireException e) {
      send(ctx, out);
      failed(e);
      return;
    }
    send(ctx, out);
    if (upgraded != null) {
      succeeded(ctx, upgraded, in);
    }
  }

  private void succeeded(ChannelHandlerContext ctx, Upgraded upgraded, ByteBuf ciphertext) {
    end();
    MuxedConnection connection = new MuxedConnection(pipe, pipe.facts(upgraded), traffic);
    YamuxMuxer muxer = new YamuxMuxer(pipe, upgraded.secured().channel(), traffic, connection);
    connection.over(muxer);
    ctx.pipeline().replace(this, null, muxer);
    pipe.context().events().onUpgraded(pipe.direction(), System.nanoTime() - beganNanos);
    outcome.upgraded(connection);
    muxer.begin(upgraded.received(), ciphertext);
  }

  private void timedOut(long afterMs) {
    String step = upgrade.phase().toString();
    pipe.incident("upgrade.timeout", "after " + afterMs + " ms, during " + step);
    fail(new TransportException.DialTimeout(pipe.remote(), step, afterMs));
  }

  private void failed(WireException e) {
    pipe.incident("upgrade", e);
    fail(
        switch (e) {
          case WireException foreign
              when foreign.fault() == WireException.Fault.NO_COMMON_PROTOCOL
                  && upgrade.phase() == ConnectionUpgrade.Phase.SECURITY ->
              new TransportException.NoCommonSecurity(
                  pipe.context().offer().securities().stream()
                      .filter(SecurityProtocol::isAvailable)
                      .map(SecurityProtocol::id)
                      .toList());
          case UnexpectedPeer mismatch ->
              new TransportException.PeerIdMismatch(
                  pipe.remote(), mismatch.expected(), mismatch.actual());
          case WireException early when early.fault() == WireException.Fault.ENDED_EARLY ->
              gone(early.code(), "it closed the connection");
          case WireException garbled
              when garbled.fault() == WireException.Fault.MALFORMED_NEGOTIATION ->
              gone(garbled.code(), String.valueOf(garbled.getMessage()));
          case WireException other ->
              handshakeFailed(other.code(), String.valueOf(other.getMessage()));
        });
  }

  /** Who is refused before a byte is read hears no reason, so the dialer is told where it is. */
  private TransportException gone(ErrorCode code, String how) {
    return handshakeFailed(code, pipe.direction() == Direction.OUTBOUND ? how + REFUSED : how);
  }

  private TransportException handshakeFailed(ErrorCode code, String why) {
    return new TransportException.HandshakeFailed(code, upgrade.phase().toString(), why);
  }

  private void send(ChannelHandlerContext ctx, List<Bytes> out) {
    Bytes all = Bytes.join(out.toArray(Bytes[]::new));
    if (all.size() > 0) {
      ByteBuf buffer = ctx.alloc().ioBuffer(all.size());
      buffer.writeBytes(all.array(), all.offset(), all.size());
      traffic.bytesOut.add(all.size());
      Channels.unwatched(ctx.writeAndFlush(buffer));
    }
  }

  private void end() {
    over = true;
    if (deadline != null) {
      deadline.cancel(false);
    }
  }
}
