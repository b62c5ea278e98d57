package io.kaiku.netty.connection;

import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.limit.Backoff;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.End;
import io.kaiku.netty.engine.ChannelOperations;
import io.kaiku.wire.MuxStream;
import io.kaiku.wire.yamux.MemoryReservation;
import io.kaiku.wire.yamux.YamuxConfig;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicConnectionCloseEvent;
import io.netty.handler.codec.quic.QuicConnectionPathStats;
import io.netty.handler.codec.quic.QuicConnectionStats;
import io.netty.handler.codec.quic.QuicPathEvent;
import io.netty.handler.codec.quic.QuicStreamChannel;
import io.netty.handler.codec.quic.QuicStreamLimitChangedEvent;
import io.netty.handler.codec.quic.QuicStreamType;
import io.netty.util.concurrent.ScheduledFuture;
import java.net.SocketAddress;
import java.util.ArrayDeque;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Adapts the native streams of a QUIC connection (RFC 9000) to {@link Muxer}.
 *
 * <p>It also detects dead peers: after one keep-alive interval without a received packet it sends
 * an ack-eliciting probe, and after a second one it closes the connection.
 *
 * <p>An earlier handler reports a close that the remote peer has {@linkplain
 * QuicMapping#announceClose announced} by firing its {@link End} as a user event.
 */
final class QuicMuxer extends ChannelInboundHandlerAdapter implements Muxer {
  /** The muxer name that QUIC connections report. */
  static final String QUIC = "/quic-v1";

  /**
   * Upper bound of the keep-alive interval: a third of rust-libp2p's idle timeout. A dead peer is
   * detected within three intervals.
   */
  private static final long MAX_INTERVAL_MS = 3_300;

  private static final Backoff POLL_INTERVAL = new Backoff(1, 50);

  /** Bytes that each stream may queue even when the memory budget is exhausted. */
  private static final int GUARANTEED_QUEUE_BYTES = 16 * 1024;

  /** Maximum reset streams whose channels stay open until the next keep-alive check. */
  private static final int MAX_RESET_STREAMS = 1_024;

  /** Streams that may leak inside the codec before the connection is closed to free them. */
  private static final int MAX_LEAKED_STREAMS = 8_192;

  private final RawConnection raw;
  private final QuicChannel channel;
  private final QuicMapping mapping;
  private final Executor afterRead;
  private final ConnectionCounters counters;
  private final MuxedConnection owner;
  private final YamuxConfig config;
  private final MemoryReservation memory;
  private final QuicDatagrams datagrams;
  private final long intervalMs;
  private final @Nullable SocketAddress remoteAddress;
  private final Set<QuicStream> streams = new LinkedHashSet<>();
  private final ArrayDeque<QuicStream> markDirty = new ArrayDeque<>(0);
  private final ArrayDeque<QuicStreamChannel> resetStreams = new ArrayDeque<>(0);
  private long unreadBytes;
  private long queuedBytes;
  private int outboundStreams;
  private int leakedStreams;
  private long rttNanos;
  private boolean flushScheduled;
  private boolean canOpen;

  /**
   * The remote peer's close reason. It takes effect once the data received before it has been read.
   */
  private @Nullable End remoteEnd;

  private @Nullable End end;
  private ErrorCode closeCode = ErrorCode.NO_ERROR;
  private boolean closing;
  private boolean closeAnnounced;
  private @Nullable ScheduledFuture<?> keepAliveTimer;
  private long checkedNanos;
  private long packetsBefore;
  private boolean probed;
  private boolean pinging;
  private long packetsAtPing;

  /**
   * Creates the muxer of a connection whose handshake is complete.
   *
   * @param afterRead runs tasks once the event loop has read all available packets
   */
  QuicMuxer(
      RawConnection raw,
      QuicMapping mapping,
      Executor afterRead,
      ConnectionCounters counters,
      MuxedConnection owner) {
    this.raw = raw;
    this.channel = (QuicChannel) raw.channel();
    this.mapping = mapping;
    this.afterRead = afterRead;
    this.counters = counters;
    this.owner = owner;
    this.remoteAddress = channel.remoteSocketAddress();
    this.config = raw.context().config().yamux();
    this.memory = new MemoryReservation(raw.context().memory(), 0);
    this.datagrams = new QuicDatagrams(owner, this, channel);
    long keepAliveMs = raw.context().config().timeouts().keepAliveMs();
    // On a link, one packet can take seconds, and only Kaiku is at the other end.
    this.intervalMs =
        raw.remote().has(Protocol.LINK) ? keepAliveMs : Math.min(MAX_INTERVAL_MS, keepAliveMs);
  }

  /** Starts the keep-alive timer. */
  void start() {
    checkedNanos = System.nanoTime();
    keepAliveTimer = raw.schedule(intervalMs, this::checkKeepAlive);
  }

  @Override
  public void scheduleFlush() {
    if (!flushScheduled) {
      flushScheduled = true;
      afterRead.execute(this::flush);
    }
  }

  /**
   * Checks the remote peer's stream limit first, because even a failed attempt uses up a stream ID.
   */
  @Override
  public @Nullable MuxStream open() {
    if (end != null
        || outboundStreams >= config.limits().maxOutboundStreams()
        || channel.peerAllowedStreams(QuicStreamType.BIDIRECTIONAL) <= 0) {
      return null;
    }
    QuicStream stream = new QuicStream(this, Direction.OUTBOUND);
    if (owner.isEarly() && owner.direction() == Direction.OUTBOUND) {
      stream.keepEarlyData();
    }
    var unused = channel.createStream(QuicStreamType.BIDIRECTIONAL, stream);
    if (!stream.isOpen()) {
      return null;
    }
    outboundStreams++;
    add(stream);
    stream.write(mapping.streamHeader());
    return stream;
  }

  @Override
  public boolean canOpenStreams() {
    return true;
  }

  /**
   * Sends a probe and polls the packet counter, because the codec does not report acknowledgements.
   */
  @Override
  public void ping() {
    if (!pinging) {
      pinging = true;
      packetsAtPing = packetsReceived();
      mapping.probe(channel);
      pollForPingAck(POLL_INTERVAL.minMs());
    }
  }

  @Override
  public void markPingLost() {
    pinging = false;
  }

  @Override
  public void close(ErrorCode code, String reason) {
    if (end == null) {
      owner.sendPendingProposals();
      closeCode = code;
      closing = true;
      end(new End(End.By.US, code, reason));
      var unused = raw.schedule(raw.context().config().timeouts().lingerMs(), this::closeChannel);
    }
  }

  // Called by streams.

  /** Schedules a stream for the next flush. */
  void markDirty(QuicStream stream) {
    if (!stream.dirty) {
      stream.dirty = true;
      markDirty.add(stream);
      scheduleFlush();
    }
  }

  QuicMapping mapping() {
    return mapping;
  }

  QuicDatagrams datagrams() {
    return datagrams;
  }

  /** Hands an inbound stream to the connection when its first data or FIN arrives. */
  void announce(QuicStream stream) {
    owner.onInboundStream(stream);
  }

  /** Reserves memory for received bytes. Returns false if the budget is exhausted. */
  boolean reserveReceived(int bytes) {
    counters.bytesIn.add(bytes);
    unreadBytes += bytes;
    return memory.tryReserve(unreadBytes, queuedBytes);
  }

  void onConsumed(int bytes) {
    unreadBytes -= bytes;
    memory.releaseUnused(unreadBytes, queuedBytes);
  }

  void onQueued(int bytes) {
    queuedBytes += bytes;
  }

  void onSent(int bytes) {
    counters.bytesOut.add(bytes);
    onDequeued(bytes);
  }

  void onDequeued(int bytes) {
    queuedBytes -= bytes;
    memory.releaseUnused(unreadBytes, queuedBytes);
  }

  /** Returns whether a stream with this many queued bytes must stop writing. */
  boolean isFull(int queued) {
    return queued >= config.sending().streamQueueBytes()
        || (queued >= GUARANTEED_QUEUE_BYTES && !memory.tryReserve(unreadBytes, queuedBytes));
  }

  /** Returns whether a paused stream with this many queued bytes may resume writing. */
  boolean hasRoom(int queued) {
    return 2L * queued <= config.sending().streamQueueBytes() && !isFull(queued);
  }

  /**
   * Returns whether the remote peer has closed the connection, so streams must read all their data
   * now.
   */
  boolean isClosedByRemote() {
    return remoteEnd != null;
  }

  void onStreamEnded(QuicStream stream) {
    if (streams.remove(stream)) {
      datagrams.removeReceiver(stream.id());
      updateCounters();
      if (stream.direction() == Direction.OUTBOUND) {
        outboundStreams--;
        canOpen = true;
        scheduleFlush();
      }
    }
  }

  /**
   * Resets both directions of a stream.
   *
   * @param writing whether the codec still holds an incomplete write of the stream
   */
  void resetStream(QuicStreamChannel stream, ErrorCode code, boolean writing) {
    QuicInternals.resetStream(stream, mapping.encodeReset(code));
    releaseStream(stream);
    resetStreams.add(stream);
    if (writing) {
      ChannelOperations.close(stream);
    }
    if (resetStreams.size() > MAX_RESET_STREAMS) {
      ChannelOperations.close(resetStreams.remove());
    }
  }

  /** Frees the codec's state for a stream that both sides have finished. */
  void releaseStream(QuicStreamChannel stream) {
    if (!QuicInternals.releaseStream(channel, stream.streamId())
        && ++leakedStreams == MAX_LEAKED_STREAMS) {
      close(ErrorCode.GARBAGE_COLLECTED, "the QUIC codec has leaked too many reset streams");
    }
  }

  /** Closes the connection after an unexpected exception, which may have left a flush half done. */
  void onInternalError(Throwable cause) {
    raw.reportIncident("connection.internal_error", cause.toString());
    if (end == null) {
      end(new End(End.By.US, ErrorCode.NO_ERROR, "internal error: " + cause));
    }
    closeChannel();
  }

  // Events from the codec.

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    if (message instanceof QuicStreamChannel streamChannel) {
      QuicStream stream = new QuicStream(this, Direction.INBOUND);
      streamChannel.pipeline().addLast(stream);
      if (end == null) {
        add(stream);
      }
      ChannelOperations.ignoreResult(ctx.channel().eventLoop().register(streamChannel));
    } else {
      ByteBuf datagram = (ByteBuf) message;
      try {
        datagrams.received(datagram);
      } finally {
        datagram.release();
      }
    }
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
    switch (event) {
      case QuicStreamLimitChangedEvent changed -> {
        canOpen = true;
        scheduleFlush();
      }
      case QuicConnectionCloseEvent closed -> onRemoteClose(endOf(closed));
      case End announced -> onRemoteClose(announced);
      case QuicPathEvent.PeerMigrated migration -> {
        if (end == null && !migration.remote().equals(remoteAddress)) {
          end(new End(End.By.NETWORK, ErrorCode.NO_ERROR, "the remote peer's address has changed"));
          closeChannel(); // the codec does not resend data in flight to the old address
        }
      }
      default -> {}
    }
  }

  /** Ends an early connection, whose channel has never been active. */
  void onHandshakeFailed(String reason) {
    if (end == null) {
      end(new End(End.By.NETWORK, ErrorCode.NO_ERROR, reason));
    }
    release();
  }

  /**
   * Lets the streams of an early connection forget their data, or send it again if the listener
   * could not decrypt it.
   */
  void onEarlyDataSettled(boolean isAccepted) {
    List.copyOf(streams).forEach(stream -> stream.onEarlyDataSettled(isAccepted));
  }

  @Override
  public void channelInactive(ChannelHandlerContext ctx) {
    if (end == null) {
      String reason = channel.isTimedOut() ? "idle timeout" : "the connection was lost";
      end(
          Objects.requireNonNullElse(
              remoteEnd, new End(End.By.NETWORK, ErrorCode.NO_ERROR, reason)));
    }
    release();
  }

  private void release() {
    if (owner.isClosed()) {
      return;
    }
    if (keepAliveTimer != null) {
      keepAliveTimer.cancel(false);
    }
    packetsReceived();
    memory.close();
    owner.onChannelClosed();
  }

  /** Reports protocol errors without closing; the codec decides how to handle a bad packet. */
  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    if (cause instanceof RuntimeException) {
      onInternalError(cause);
    } else {
      raw.reportIncident("connection.muxer_violation", cause.toString());
    }
  }

  private void onRemoteClose(End reason) {
    if (remoteEnd == null) {
      remoteEnd = reason;
      scheduleFlush();
    }
  }

  private void flush() {
    boolean held = QuicInternals.deferSend(channel);
    try {
      if (remoteEnd != null && end == null) {
        List.copyOf(streams).forEach(QuicStream::readAll);
        end(remoteEnd);
        closeChannel();
      }
      owner.sendPendingProposals();
      for (int i = markDirty.size(); i > 0; i--) {
        QuicStream next = markDirty.remove();
        next.dirty = false;
        next.flush();
      }
      if (canOpen && end == null) {
        canOpen = false;
        owner.onCanOpen();
        owner.sendPendingProposals();
      }
    } catch (RuntimeException e) {
      onInternalError(e);
    } finally {
      if (held) {
        QuicInternals.sendDeferred(channel);
      }
    }
    flushScheduled = false;
    if (closing && streams.stream().allMatch(QuicStream::isSent)) {
      closing = false;
      var unused =
          raw.schedule(1, () -> closeWhenAcknowledged(2)); // the codec may not have sent it yet
    } else if (!markDirty.isEmpty()) {
      scheduleFlush();
    }
  }

  private void add(QuicStream stream) {
    streams.add(stream);
    updateCounters();
  }

  private void updateCounters() {
    counters.observe(streams.size(), rttNanos);
  }

  /** Notifies all streams that the connection has ended. Their queued data may still be sent. */
  private void end(End reason) {
    end = reason;
    List.copyOf(streams).forEach(stream -> stream.onConnectionEnded(reason));
    owner.onSessionEnded(reason);
    scheduleFlush();
  }

  /**
   * Closes the channel once all data is acknowledged, since nothing is retransmitted after the
   * close.
   */
  private void closeWhenAcknowledged(long delayMs) {
    if (!channel.isOpen() || (QuicInternals.isAllAcknowledged(channel) && !announceClose())) {
      closeChannel();
    } else {
      long nextMs = POLL_INTERVAL.nextMs(delayMs);
      var unused = raw.schedule(delayMs, () -> closeWhenAcknowledged(nextMs));
    }
  }

  /** Announces the close on the first call, and returns whether that has sent anything. */
  private boolean announceClose() {
    boolean first = !closeAnnounced;
    closeAnnounced = true;
    return first && mapping.announceClose(closeCode);
  }

  private void closeChannel() {
    if (channel.isOpen()) {
      ChannelOperations.ignoreResult(
          channel.close(true, mapping.encodeClose(closeCode), Unpooled.EMPTY_BUFFER));
    }
  }

  private void checkKeepAlive() {
    if (end != null) {
      return;
    }
    for (QuicStreamChannel done = resetStreams.poll(); done != null; done = resetStreams.poll()) {
      ChannelOperations.close(done);
    }
    for (QuicStream stream : List.copyOf(streams)) {
      stream.checkStopped(channel);
    }
    long now = System.nanoTime();
    boolean late = now - checkedNanos > TimeUnit.MILLISECONDS.toNanos(2 * intervalMs);
    long packets = packetsReceived();
    if (packets != packetsBefore) {
      probed = false;
    } else if (probed && !late) {
      closeAsDead();
      return;
    } else {
      probed = mapping.probe(channel);
    }
    packetsBefore = packets;
    checkedNanos = now;
    keepAliveTimer = raw.schedule(intervalMs, this::checkKeepAlive);
  }

  private void closeAsDead() {
    String reason = "no packet received for " + 2 * intervalMs + " ms";
    raw.reportIncident("connection.dead", reason);
    end(new End(End.By.NETWORK, ErrorCode.NO_ERROR, "the remote peer is unresponsive: " + reason));
    closeChannel();
  }

  private void pollForPingAck(long delayMs) {
    var unused =
        raw.schedule(
            delayMs,
            () -> {
              if (pinging && end == null) {
                if (packetsReceived() > packetsAtPing) {
                  pinging = false;
                  owner.onPingAck(rttNanos);
                } else {
                  pollForPingAck(POLL_INTERVAL.nextMs(delayMs));
                }
              }
            });
  }

  /**
   * Returns the number of packets received, and updates the RTT and byte counters from the codec.
   * Between calls the counters include only payload.
   */
  private long packetsReceived() {
    QuicConnectionPathStats path = channel.collectPathStats(0).getNow();
    if (path != null) {
      rttNanos = path.rtt();
    }
    updateCounters();
    QuicConnectionStats stats = channel.collectStats().getNow();
    if (stats == null) {
      return 0;
    }
    counters.bytesIn.add(Math.max(0, stats.recvBytes() - counters.bytesIn.sum()));
    counters.bytesOut.add(Math.max(0, stats.sentBytes() - counters.bytesOut.sum()));
    return stats.recv();
  }

  private End endOf(QuicConnectionCloseEvent closed) {
    return closed.isApplicationClose()
        ? mapping.decodeClose(closed)
        : new End(End.By.PEER, ErrorCode.NO_ERROR, QuicHandshake.describeClose(closed));
  }
}
