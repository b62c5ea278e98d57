package io.kaiku.netty.connection;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.engine.ChannelOperations;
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
 * Drives the libp2p upgrade (security handshake and muxer negotiation) of a raw connection, with a
 * timeout, and then replaces itself with a {@link YamuxMuxer}. It must be added to an active
 * channel.
 */
public final class UpgradeHandler extends ChannelDuplexHandler {
  static final String REFUSAL_HINT =
      "; check the remote peer's log for a refusal by its limits, its gater or its network key,"
          + " and that a libp2p peer listens at that address";

  private final RawConnection raw;
  private final ConnectionUpgrade upgrade;
  private final Callback callback;
  private final ConnectionCounters counters = new ConnectionCounters();
  private @Nullable ScheduledFuture<?> timeout;
  private boolean done;
  private boolean closedLocally;
  private boolean rejectionExpected;
  private long startNanos;

  /** Receives the result of an upgrade. Exactly one method is called, once. */
  public interface Callback {
    /** Receives the upgraded connection, and takes ownership of it. */
    void onUpgraded(Connection connection);

    /**
     * Receives a dialed connection that is {@linkplain Connection#isEarly early}, ahead of its
     * outcome.
     */
    default void onEarly(Connection connection) {}

    /** Receives the failure. The channel is closed or about to close. */
    void onFailure(TransportException reason);
  }

  /**
   * Creates the handler for one connection.
   *
   * @param offer the security protocols and muxers to negotiate
   * @param expected the required remote peer ID, or empty to accept any peer
   */
  public UpgradeHandler(
      RawConnection raw,
      ConnectionUpgrade.Offer offer,
      Optional<PeerId> expected,
      Callback callback) {
    this.raw = raw;
    this.callback = callback;
    this.upgrade = new ConnectionUpgrade(offer, raw.role(), expected);
  }

  @Override
  public void handlerAdded(ChannelHandlerContext ctx) {
    startNanos = System.nanoTime();
    List<Bytes> out = new ArrayList<>(2);
    upgrade.start(out);
    send(ctx, out);
    long timeoutMs = raw.context().config().timeouts().upgradeMs();
    timeout = raw.schedule(timeoutMs, () -> onTimeout(timeoutMs));
  }

  /** Makes it no incident if the remote peer rejects the proposed security protocol. */
  public void expectRejection() {
    rejectionExpected = true;
  }

  /** Returns whether the remote peer has sent anything, which a peer that refuses us does not. */
  public boolean hasReceived() {
    return counters.bytesIn.sum() > 0;
  }

  /** Aborts the upgrade and closes the channel, unless the upgrade has finished. */
  public void fail(TransportException reason) {
    if (!done) {
      markDone();
      upgrade.abort();
      ChannelOperations.close(raw.channel());
      callback.onFailure(reason);
    }
  }

  /** Ends the upgrade without a result, and leaves the channel open for another use. */
  public void abandon() {
    markDone();
    upgrade.abort();
    raw.channel().pipeline().remove(this);
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    if (!(message instanceof ByteBuf in)) {
      ChannelOperations.close(ctx);
      return;
    }
    try {
      if (!done) {
        counters.bytesIn.add(in.readableBytes());
        receive(ctx, in);
      }
    } finally {
      in.release();
    }
  }

  @Override
  public void close(ChannelHandlerContext ctx, ChannelPromise promise) {
    closedLocally = true;
    ChannelOperations.ignoreResult(ctx.close(promise));
  }

  /** Fails the upgrade. A local close, such as a cancelled dial, is not reported as an incident. */
  @Override
  public void channelInactive(ChannelHandlerContext ctx) {
    if (closedLocally) {
      fail(handshakeFailed(ErrorCode.NO_ERROR, "the connection was closed locally"));
    } else if (!done) {
      onProtocolError(upgrade.endedEarly());
    }
  }

  /**
   * Fails the upgrade. A {@link WireException} means that an earlier handler rejected the remote
   * peer.
   */
  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    if (cause instanceof WireException rejection) {
      if (!done) {
        onProtocolError(rejection);
      }
      return;
    }
    if (!(cause instanceof IOException)) {
      raw.reportIncident("upgrade.internal_error", cause.toString());
    }
    fail(
        closedByRemote(
            ErrorCode.NO_ERROR, "the connection was lost: " + TransportException.describe(cause)));
  }

  private void receive(ChannelHandlerContext ctx, ByteBuf in) {
    List<Bytes> out = new ArrayList<>(2);
    Upgraded upgraded;
    try {
      upgraded = upgrade.receive(in, out);
    } catch (WireException e) {
      send(ctx, out);
      onProtocolError(e);
      return;
    }
    send(ctx, out);
    if (upgraded != null) {
      onUpgraded(ctx, upgraded, in);
    }
  }

  private void onUpgraded(ChannelHandlerContext ctx, Upgraded upgraded, ByteBuf ciphertext) {
    markDone();
    MuxedConnection connection = new MuxedConnection(raw, raw.facts(upgraded), counters);
    YamuxMuxer muxer = new YamuxMuxer(raw, upgraded.secured().channel(), counters, connection);
    connection.setMuxer(muxer);
    ctx.pipeline().replace(this, null, muxer);
    raw.context().observer().onUpgraded(raw.direction(), System.nanoTime() - startNanos);
    callback.onUpgraded(connection);
    muxer.start(upgraded.received(), ciphertext);
  }

  private void onTimeout(long timeoutMs) {
    String step = upgrade.phase().toString();
    raw.reportIncident("upgrade.timeout", "after " + timeoutMs + " ms, during " + step);
    fail(new TransportException.DialTimeout(raw.remote(), step, timeoutMs));
  }

  private void onProtocolError(WireException e) {
    boolean noCommonSecurity =
        e.fault() == WireException.Fault.NO_COMMON_PROTOCOL
            && upgrade.phase() == ConnectionUpgrade.Phase.SECURITY;
    if (!noCommonSecurity || !rejectionExpected) {
      raw.reportIncident("upgrade", e);
    }
    fail(
        switch (e) {
          case WireException unsupported when noCommonSecurity ->
              new TransportException.NoCommonSecurity(
                  raw.context().offer().securities().stream()
                      .filter(SecurityProtocol::isAvailable)
                      .map(SecurityProtocol::id)
                      .toList());
          case UnexpectedPeer mismatch ->
              new TransportException.PeerIdMismatch(
                  raw.remote(), mismatch.expected(), mismatch.actual());
          case WireException early when early.fault() == WireException.Fault.ENDED_EARLY ->
              closedByRemote(early.code(), "the remote peer closed the connection");
          case WireException garbled
              when garbled.fault() == WireException.Fault.MALFORMED_NEGOTIATION ->
              closedByRemote(garbled.code(), String.valueOf(garbled.getMessage()));
          case WireException other ->
              handshakeFailed(other.code(), String.valueOf(other.getMessage()));
        });
  }

  /**
   * Creates the failure for a connection that the remote peer dropped. A listener that refuses a
   * connection sends no reason, so the dialer's message lists the likely ones.
   */
  private TransportException closedByRemote(ErrorCode code, String detail) {
    return handshakeFailed(
        code, raw.direction() == Direction.OUTBOUND ? detail + REFUSAL_HINT : detail);
  }

  private TransportException handshakeFailed(ErrorCode code, String reason) {
    return new TransportException.HandshakeFailed(code, upgrade.phase().toString(), reason);
  }

  private void send(ChannelHandlerContext ctx, List<Bytes> out) {
    Bytes all = Bytes.join(out.toArray(Bytes[]::new));
    if (all.size() > 0) {
      ByteBuf buffer = ctx.alloc().ioBuffer(all.size());
      buffer.writeBytes(all.array(), all.offset(), all.size());
      counters.bytesOut.add(all.size());
      ChannelOperations.ignoreResult(ctx.writeAndFlush(buffer));
    }
  }

  private void markDone() {
    done = true;
    if (timeout != null) {
      timeout.cancel(false);
    }
  }
}
