package io.kaiku.netty.connection;

import io.kaiku.kernel.addr.SiteAddress;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.connection.RawConnection.OutputShutdown;
import io.kaiku.netty.engine.ChannelOperations;
import io.kaiku.wire.MuxStream;
import io.kaiku.wire.SecureChannel;
import io.kaiku.wire.WireException;
import io.kaiku.wire.yamux.YamuxEvent;
import io.kaiku.wire.yamux.YamuxSession;
import io.kaiku.wire.yamux.YamuxStream;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.DuplexChannel;
import io.netty.util.concurrent.ScheduledFuture;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Runs a {@link YamuxSession} over an encrypted channel. It decrypts each read. Output of all
 * substreams is encrypted and flushed together, after a read or in a scheduled task, for as long as
 * the channel is writable.
 *
 * <p>It also detects dead peers: it pings after one interval without received bytes, and closes the
 * connection if the ping is unanswered after another, or if the remote peer has stopped reading.
 */
final class YamuxMuxer extends ChannelInboundHandlerAdapter implements Muxer {
  /** Maximum records encrypted into one buffer. */
  private static final int RECORDS_PER_BUFFER = 4;

  /** Maximum channel flushes in one pass, before other connections of the event loop get to run. */
  private static final int MAX_FLUSHES_PER_PASS = 4;

  /** Maximum queued bytes written on close, even if the channel is not writable. */
  private static final int MAX_BYTES_ON_CLOSE = 16 * 1024 * 1024;

  private final RawConnection raw;
  private final Channel channel;
  private final SecureChannel secure;
  private final YamuxSession session;
  private final ConnectionCounters counters;
  private final MuxedConnection owner;
  private final long keepAliveMs;

  /** Interval of the keep-alive check. A dead peer is detected within three intervals. */
  private final long intervalMs;

  private final List<Bytes> parts = new ArrayList<>(0);
  private boolean reading;
  private boolean flushing;
  private boolean dispatching;
  private boolean flushScheduled;
  private boolean ending;

  /**
   * Whether the close was requested or already reported, as opposed to a Yamux protocol violation.
   */
  private boolean closeRequested;

  private boolean closedLocally;
  private String closeDetail = "the remote peer closed the socket";
  private @Nullable ScheduledFuture<?> keepAliveTimer;
  private long receivedBefore = -1;
  private long sentBefore = -1;
  private long stuckBefore = -1;
  private long stuckMs;

  YamuxMuxer(
      RawConnection raw, SecureChannel secure, ConnectionCounters counters, MuxedConnection owner) {
    this.raw = raw;
    this.channel = raw.channel();
    this.secure = secure;
    this.session =
        new YamuxSession(raw.role(), raw.context().config().yamux(), raw.context().memory());
    this.counters = counters;
    this.owner = owner;
    this.keepAliveMs = raw.context().config().timeouts().keepAliveMs();
    // Border nodes watch their links, and a circuit must outlive the move to another path.
    boolean isFar = raw.remote().scope().isFar() && !SiteAddress.is(raw.remote());
    this.intervalMs = isFar ? 1 + keepAliveMs * 22 / 100 : keepAliveMs;
  }

  /** Starts the session with the bytes that arrived together with the end of the upgrade. */
  void start(Bytes plaintext, ByteBuf ciphertext) {
    keepAliveTimer = raw.schedule(intervalMs, this::checkKeepAlive);
    reading = true;
    session.receive(plaintext, System.nanoTime());
    dispatchEvents();
    decrypt(ciphertext);
    reading = false;
    flush();
  }

  @Override
  public void scheduleFlush() {
    if (!reading && !flushing && !flushScheduled) {
      flushScheduled = true;
      channel.eventLoop().execute(this::runScheduledFlush);
    }
  }

  @Override
  public @Nullable MuxStream open() {
    return session.open(System.nanoTime());
  }

  @Override
  public boolean canOpenStreams() {
    return session.canOpenStreams() || session.isEnded();
  }

  @Override
  public void ping() {
    session.ping();
  }

  @Override
  public void markPingLost() {
    session.markPingLost();
  }

  @Override
  public void close(ErrorCode code, String reason) {
    if (session.isEnded()) {
      return;
    }
    closeRequested = true;
    owner.sendPendingProposals();
    int left = MAX_BYTES_ON_CLOSE;
    while (left > 0 && session.wantsTransmit()) {
      int size = transmit();
      left = size == 0 ? 0 : left - size;
    }
    session.close(code, reason);
    scheduleFlush();
  }

  // Channel events.

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    if (!(message instanceof ByteBuf in)) {
      ChannelOperations.close(ctx);
      return;
    }
    try {
      counters.bytesIn.add(in.readableBytes());
      reading = true;
      decrypt(in);
    } finally {
      in.release();
    }
  }

  @Override
  public void channelReadComplete(ChannelHandlerContext ctx) {
    reading = false;
    flush();
  }

  @Override
  public void channelWritabilityChanged(ChannelHandlerContext ctx) {
    if (channel.isWritable()) {
      scheduleFlush();
    }
  }

  @Override
  public void channelInactive(ChannelHandlerContext ctx) {
    reading = false;
    session.transportClosed(closeDetail);
    dispatchEvents();
    if (keepAliveTimer != null) {
      keepAliveTimer.cancel(false);
    }
    secure.close();
    owner.onChannelClosed();
  }

  /** Half-closes the channel, since no earlier handler has consumed the shutdown event. */
  @Override
  public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
    if (event == OutputShutdown.INSTANCE) {
      ChannelOperations.ignoreResult(
          channel instanceof DuplexChannel duplex
              ? duplex.shutdownOutput()
              : channel.writeAndFlush(event));
    }
  }

  /** Closes the connection. An unexpected exception may have left a flush half done. */
  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    if (cause instanceof WireException e) {
      onProtocolError(e);
      return;
    }
    if (cause instanceof IOException) {
      closeDetail = TransportException.describe(cause);
      ChannelOperations.close(ctx);
      return;
    }
    try {
      abort(ErrorCode.NO_ERROR, "internal error: " + cause);
    } finally {
      raw.reportIncident("connection.internal_error", cause.toString());
    }
  }

  /**
   * Decrypts input and feeds it to the session. Input after the session's end is ignored, because
   * the remote peer may not have seen the close yet.
   */
  private void decrypt(ByteBuf in) {
    List<Bytes> responses = new ArrayList<>(0);
    try {
      long nowNanos = System.nanoTime();
      while (!session.isEnded()) {
        Bytes plain = secure.open(in, responses);
        if (!responses.isEmpty()) {
          responses.forEach(response -> write(Unpooled.wrappedBuffer(response.toArray())));
          responses.clear();
        }
        if (plain == null) {
          return;
        }
        session.receive(plain, nowNanos);
        dispatchEvents();
      }
    } catch (WireException e) {
      onProtocolError(e);
    }
  }

  private void onProtocolError(WireException e) {
    raw.reportIncident("connection", e);
    abort(e.code(), Objects.requireNonNull(e.getMessage()));
  }

  /** Closes the connection without sending anything more. The caller reports the incident. */
  private void abort(ErrorCode code, String reason) {
    closeRequested = true;
    session.close(code, reason);
    try {
      dispatchEvents();
    } finally {
      ChannelOperations.close(channel);
    }
  }

  private void runScheduledFlush() {
    flushScheduled = false;
    try {
      dispatchEvents();
      flush();
    } catch (RuntimeException e) {
      channel.pipeline().fireExceptionCaught(e);
    }
  }

  private void flush() {
    if (flushing || reading) {
      return;
    }
    flushing = true;
    sendProposalsAndReportViolations();
    for (int i = 0; i < MAX_FLUSHES_PER_PASS && writeWhileWritable(); i++) {
      channel.flush();
      dispatchEvents();
    }
    dispatchEvents();
    sendProposalsAndReportViolations(); // covers substreams opened during this flush
    flushing = false;
    if (session.wantsTransmit() && channel.isWritable()) {
      scheduleFlush();
    }
    if (session.isEnded() && !ending) {
      finishClose();
    }
  }

  private void sendProposalsAndReportViolations() {
    owner.sendPendingProposals();
    session
        .drainViolations()
        .forEach(
            (violation, count) -> {
              String name = "muxer." + violation.name().toLowerCase(Locale.ROOT);
              raw.context().observer().onIncidents(name, raw.remote(), count, violation.toString());
            });
  }

  /** Writes session output while the channel is writable. Returns whether anything was written. */
  private boolean writeWhileWritable() {
    boolean any = false;
    while (session.wantsTransmit() && channel.isWritable()) {
      if (transmit() == 0) {
        return any;
      }
      any = true;
      dispatchEvents();
    }
    return any;
  }

  private int transmit() {
    int size =
        session.transmit(RECORDS_PER_BUFFER * secure.maxPlaintext(), parts, System.nanoTime());
    if (size > 0) {
      ByteBuf sealed = channel.alloc().ioBuffer(secure.sealedSize(size));
      try {
        secure.seal(parts, sealed);
      } catch (WireException e) {
        sealed.release();
        onProtocolError(e);
        return 0;
      } finally {
        parts.clear();
      }
      write(sealed);
    }
    return size;
  }

  private void write(ByteBuf sealed) {
    counters.bytesOut.add(sealed.readableBytes());
    ChannelOperations.ignoreResult(channel.write(sealed));
  }

  private void dispatchEvents() {
    if (dispatching) {
      return;
    }
    dispatching = true;
    try {
      for (YamuxEvent event = session.pollEvent(); event != null; event = session.pollEvent()) {
        counters.observe(session.streams(), session.rttNanos());
        onEvent(event);
      }
    } finally {
      dispatching = false;
    }
  }

  private void onEvent(YamuxEvent event) {
    switch (event) {
      case YamuxEvent.Opened(YamuxStream stream) -> owner.onInboundStream(stream);
      case YamuxEvent.Received(YamuxStream stream, Bytes data) -> receiver(stream).received(data);
      case YamuxEvent.RemoteFinished(YamuxStream stream) -> receiver(stream).remoteFinished();
      case YamuxEvent.Writable(YamuxStream stream) -> receiver(stream).writable();
      case YamuxEvent.Ended(YamuxStream stream, End reason, boolean withSession) ->
          receiver(stream).ended(reason, withSession);
      case YamuxEvent.CanOpen canOpen -> owner.onCanOpen();
      case YamuxEvent.PingAcknowledged(long rttNanos) -> owner.onPingAck(rttNanos);
      case YamuxEvent.GoingAway goingAway -> owner.onGoAway();
      case YamuxEvent.SessionEnded(End reason) -> {
        closedLocally = reason.by() == End.By.US;
        if (closedLocally && !closeRequested) {
          raw.reportIncident("connection.muxer_violation", reason.detail());
        }
        owner.onSessionEnded(reason);
      }
    }
  }

  private static MuxStream.Receiver receiver(YamuxStream stream) {
    return Objects.requireNonNull(stream.receiver());
  }

  /**
   * Sends the final GoAway frame and closes the channel. After a local close it only half-closes
   * and waits for the remote peer, because closing a socket with unread data could discard the
   * GoAway.
   */
  private void finishClose() {
    ending = true;
    while (channel.isActive() && session.wantsTransmit() && transmit() > 0) {
      channel.flush();
    }
    channel
        .writeAndFlush(Unpooled.EMPTY_BUFFER)
        .addListener(
            flushed -> {
              if (closedLocally) {
                channel.pipeline().fireUserEventTriggered(OutputShutdown.INSTANCE);
              } else {
                ChannelOperations.close(channel);
              }
            });
    long lingerMs = raw.context().config().timeouts().lingerMs();
    var unused = raw.schedule(lingerMs, () -> ChannelOperations.close(channel));
  }

  private void checkKeepAlive() {
    if (session.isEnded()) {
      return;
    }
    long received = counters.bytesIn.sum();
    long sent = counters.bytesOut.sum();
    long stuck = channel.bytesBeforeWritable();
    long waitingMs = TimeUnit.NANOSECONDS.toMillis(session.pingWaitingNanos(System.nanoTime()));
    stuckMs = stuck > 0 && stuck == stuckBefore && sent == sentBefore ? stuckMs + intervalMs : 0;
    if (received == receivedBefore && waitingMs >= intervalMs / 2) {
      closeAsDead("no response to a ping for " + waitingMs + " ms");
    } else if (stuckMs >= keepAliveMs) {
      closeAsDead("the socket has accepted no data for " + keepAliveMs + " ms");
    } else {
      if (received == receivedBefore) {
        session.ping();
        scheduleFlush();
      }
      receivedBefore = received;
      sentBefore = sent;
      stuckBefore = stuck;
      keepAliveTimer = raw.schedule(intervalMs, this::checkKeepAlive);
    }
  }

  /** Reports a dead peer, and ends the session as if the channel had closed. */
  private void closeAsDead(String reason) {
    raw.reportIncident("connection.dead", reason);
    session.transportClosed("the remote peer is unresponsive: " + reason);
    dispatchEvents();
    ChannelOperations.close(channel);
  }
}
