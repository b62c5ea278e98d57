package io.kaiku.netty.connection;

import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.engine.ChannelOperations;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.UnexpectedPeer;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicConnectionCloseEvent;
import io.netty.handler.codec.quic.QuicDatagramExtensionEvent;
import io.netty.util.concurrent.ScheduledFuture;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Waits, with a timeout, for a QUIC handshake to complete, and then replaces itself with a {@link
 * QuicMuxer}. It is the QUIC counterpart of {@link UpgradeHandler}. A subclass authenticates the
 * remote peer, from {@link #channelActive} on.
 */
public abstract class QuicHandshake extends ChannelInboundHandlerAdapter {
  /** The transport error code of a server that refuses a connection (RFC 9000, 20.1). */
  public static final int CONNECTION_REFUSED = 2;

  /** The interval of {@link #sendRetransmissions}. */
  private static final long RETRANSMIT_CHECK_MS = 250;

  private final RawConnection raw;
  private final Executor afterRead;
  private final long timeoutMs;
  private final UpgradeHandler.Callback callback;
  private final ConnectionCounters counters = new ConnectionCounters();
  private @Nullable ScheduledFuture<?> timeout;
  private @Nullable ScheduledFuture<?> retransmitCheck;
  private @Nullable Throwable cause;
  private boolean done;
  private long startNanos;
  private int maxDatagramSize;
  private @Nullable Early early;

  /** A connection that is in use before its handshake has completed. */
  private record Early(
      MuxedConnection connection, QuicMuxer muxer, CompletableFuture<Connection> confirmed) {}

  /**
   * Creates the handler for one channel.
   *
   * @param afterRead runs tasks once the event loop has read all available packets
   * @param timeoutMs time limit for the handshake
   */
  protected QuicHandshake(
      RawConnection raw, Executor afterRead, long timeoutMs, UpgradeHandler.Callback callback) {
    this.raw = raw;
    this.afterRead = afterRead;
    this.timeoutMs = timeoutMs;
    this.callback = callback;
  }

  @Override
  public void handlerAdded(ChannelHandlerContext ctx) {
    startNanos = System.nanoTime();
    timeout = raw.schedule(timeoutMs, this::onTimeout);
    retransmitCheck = raw.schedule(RETRANSMIT_CHECK_MS, this::sendRetransmissions);
    ctx.channel()
        .closeFuture()
        .addListener(
            closed -> {
              if (!done) {
                fail(diagnoseFailure());
              }
            });
  }

  /** Returns the QUIC channel. */
  public Channel channel() {
    return raw.channel();
  }

  /**
   * Fails the handshake unless it has finished. An inbound connection is closed with
   * CONNECTION_REFUSED, because the client may already consider the handshake complete.
   */
  public void fail(TransportException failure) {
    if (!done) {
      markDone();
      int code = raw.direction() == Direction.INBOUND ? CONNECTION_REFUSED : 0;
      QuicChannel channel = (QuicChannel) raw.channel();
      ChannelOperations.ignoreResult(channel.close(false, code, Unpooled.EMPTY_BUFFER));
      if (early != null) {
        early.confirmed.completeExceptionally(failure);
        early.muxer.onHandshakeFailed(Causes.describe(failure));
      }
      if (early == null || raw.direction() == Direction.OUTBOUND) {
        callback.onFailure(failure);
      }
    }
  }

  /**
   * Makes the codec check whether the handshake is complete. Call it after each handshake packet.
   */
  public void checkCompletion() {
    if (!done) {
      QuicInternals.checkHandshakeCompletion((QuicChannel) raw.channel());
    }
  }

  /** Fails the handshake because the codec's connect operation failed. */
  public void onCodecFailure(Throwable thrown) {
    if (!done) {
      cause = thrown;
      fail(diagnoseFailure());
    }
  }

  /** Returns the current step of the handshake, for error messages. */
  protected String step() {
    return "the QUIC handshake";
  }

  /**
   * Replaces this handler with the muxer, and passes on the connection. Returns false if the
   * handshake has already failed.
   */
  protected final boolean complete(Connection.Facts facts, QuicMapping mapping) {
    if (done) {
      return false;
    }
    markDone();
    MuxedConnection connection =
        early == null ? new MuxedConnection(raw, facts, counters) : early.connection;
    QuicMuxer muxer = early == null ? addMuxer(connection, mapping) : early.muxer;
    muxer.datagrams().setRemoteMaxSize(maxDatagramSize);
    raw.channel().pipeline().remove(this);
    raw.context().observer().onUpgraded(raw.direction(), System.nanoTime() - startNanos);
    if (early != null) {
      early.confirmed.complete(connection);
    }
    if (early == null || raw.direction() == Direction.OUTBOUND) {
      callback.onUpgraded(connection);
    }
    muxer.start();
    return true;
  }

  /** Passes the connection on before the handshake has completed, unless it has finished. */
  final void beginEarly(Connection.Facts facts) {
    if (done || early != null) {
      return;
    }
    var connection = new MuxedConnection(raw, facts, counters);
    early =
        new Early(
            connection,
            addMuxer(connection, DirectQuicMapping.INSTANCE),
            new CompletableFuture<>());
    connection.awaitHandshake(early.confirmed);
    if (raw.direction() == Direction.INBOUND) {
      callback.onUpgraded(connection);
    } else {
      callback.onEarly(connection);
    }
  }

  private QuicMuxer addMuxer(MuxedConnection connection, QuicMapping mapping) {
    var muxer = new QuicMuxer(raw, mapping, afterRead, counters, connection);
    connection.setMuxer(muxer);
    raw.channel().pipeline().addLast(muxer);
    return muxer;
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
    if (event instanceof QuicDatagramExtensionEvent extension) {
      maxDatagramSize = extension.maxLength();
    } else if (event instanceof QuicConnectionCloseEvent closed) {
      fail(
          new TransportException.HandshakeFailed(
              ErrorCode.NO_ERROR, step(), describeClose(closed)));
    } else if (early != null) {
      ctx.fireUserEventTriggered(event);
    }
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable thrown) {
    cause = thrown;
  }

  /** Describes a CONNECTION_CLOSE frame that carries a transport error. */
  static String describeClose(QuicConnectionCloseEvent closed) {
    return closed.error() == CONNECTION_REFUSED && !closed.isApplicationClose()
        ? "the remote peer refused the connection" + UpgradeHandler.REFUSAL_HINT
        : "the remote peer closed the connection with QUIC error 0x"
            + Integer.toHexString(closed.error());
  }

  /**
   * Makes the codec send what quiche has queued. If quiche's loss timer expires while the codec is
   * sending, the codec skips the retransmission and has no timer left. An authentication that
   * follows TLS would then stall, because the muxer's probes have not started yet.
   */
  private void sendRetransmissions() {
    retransmitCheck = raw.schedule(RETRANSMIT_CHECK_MS, this::sendRetransmissions);
    QuicChannel channel = (QuicChannel) raw.channel();
    if (channel.isActive() && QuicInternals.deferSend(channel)) {
      QuicInternals.sendDeferred(channel);
    }
  }

  private void onTimeout() {
    raw.reportIncident("upgrade.timeout", "after " + timeoutMs + " ms, during " + step());
    fail(new TransportException.DialTimeout(raw.remote(), step(), timeoutMs));
  }

  final TransportException diagnoseFailure() {
    WireException rejection = QuicTls.rejection((QuicChannel) raw.channel());
    if (rejection != null) {
      return report(rejection);
    }
    String detail =
        "the connection was lost" + (cause == null ? "" : ": " + Causes.describe(cause));
    raw.reportIncident("upgrade.ended_early", detail);
    return new TransportException.HandshakeFailed(ErrorCode.NO_ERROR, step(), detail);
  }

  /** Fails the handshake because of a fault of the remote peer, unless it has finished. */
  protected final void reject(WireException rejection) {
    if (!done) {
      fail(report(rejection));
    }
  }

  private TransportException report(WireException rejection) {
    raw.reportIncident("upgrade", rejection);
    return rejection instanceof UnexpectedPeer mismatch
        ? new TransportException.PeerIdMismatch(
            raw.remote(), mismatch.expected(), mismatch.actual())
        : new TransportException.HandshakeFailed(
            rejection.code(), step(), String.valueOf(rejection.getMessage()));
  }

  private void markDone() {
    done = true;
    if (timeout != null) {
      timeout.cancel(false);
    }
    if (retransmitCheck != null) {
      retransmitCheck.cancel(false);
    }
  }
}
