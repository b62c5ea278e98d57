package io.kaiku.netty.connection;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.End;
import io.kaiku.netty.engine.Channels;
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
 * The streams of a QUIC connection (RFC 9000), which encrypts and multiplexes by itself.
 *
 * <p>It also finds out whether the other side is gone without a word: it has something acknowledged
 * when it was silent for an interval, and closes what is still silent after another.
 */
final class QuicMuxer extends ChannelInboundHandlerAdapter implements Muxer {
  /** What a muxer is called that is part of its transport, and the security that comes with it. */
  static final String QUIC = "/quic-v1";

  /**
   * A third of what rust waits for a sign of life; a peer that vanished is noticed within three of
   * them.
   */
  private static final long MAX_INTERVAL_MS = 3_300;

  private static final long LONGEST_LOOK_MS = 50;

  /** Bytes that a stream may queue although others have taken the memory. */
  private static final int CROWDED_QUEUE_BYTES = 16 * 1024;

  /** Streams that were reset and are let go at the next interval. */
  private static final int MAX_RESET = 1_024;

  /** Streams that the codec may fail to forget before the connection is renewed. */
  private static final int MAX_LEFT_BEHIND = 8_192;

  private final RawConnection pipe;
  private final QuicChannel channel;
  private final Executor turns;
  private final ConnectionCounters traffic;
  private final MuxedConnection owner;
  private final YamuxConfig limits;
  private final MemoryReservation memory;
  private final QuicDatagrams datagrams;
  private final long intervalMs;
  private final @Nullable SocketAddress peer;
  private final Set<QuicStream> streams = new LinkedHashSet<>();
  private final ArrayDeque<QuicStream> touched = new ArrayDeque<>(0);
  private final ArrayDeque<QuicStreamChannel> reset = new ArrayDeque<>(0);
  private long unreadBytes;
  private long queuedBytes;
  private int outbound;
  private int leftBehind;
  private long rttNanos;
  private boolean scheduled;
  private boolean mayOpen;

  /** What the other side has closed the connection with, until what it sent before is read. */
  private @Nullable End remoteEnd;

  private @Nullable End end;
  private ErrorCode farewell = ErrorCode.NO_ERROR;
  private boolean closing;
  private @Nullable ScheduledFuture<?> check;
  private long checkedNanos;
  private long packetsBefore;
  private boolean probed;
  private boolean pinging;
  private long packetsAtPing;

  /**
   * The muxer of a connection that has shaken hands.
   *
   * @param turns runs what it is given when the event loop has read what there is
   */
  QuicMuxer(RawConnection pipe, Executor turns, ConnectionCounters traffic, MuxedConnection owner) {
    this.pipe = pipe;
    this.channel = (QuicChannel) pipe.channel();
    this.turns = turns;
    this.traffic = traffic;
    this.owner = owner;
    this.peer = channel.remoteSocketAddress();
    this.limits = pipe.context().config().yamux();
    this.memory = new MemoryReservation(pipe.context().memory(), 0);
    this.datagrams = new QuicDatagrams(owner, this, channel);
    this.intervalMs = Math.min(MAX_INTERVAL_MS, pipe.context().config().timeouts().keepAliveMs());
  }

  /** Whether all goes well is looked at from now on. */
  void begin() {
    checkedNanos = System.nanoTime();
    check = pipe.after(intervalMs, this::checkLife);
  }

  @Override
  public void touch() {
    if (!scheduled) {
      scheduled = true;
      turns.execute(this::turn);
    }
  }

  /** Asks for the peer's leave first, because the codec spends a number on each attempt. */
  @Override
  public @Nullable MuxStream open() {
    if (end != null
        || outbound >= limits.limits().maxOutboundStreams()
        || channel.peerAllowedStreams(QuicStreamType.BIDIRECTIONAL) <= 0) {
      return null;
    }
    QuicStream stream = new QuicStream(this, Direction.OUTBOUND);
    var unused = channel.createStream(QuicStreamType.BIDIRECTIONAL, stream);
    if (!stream.isOpen()) {
      return null;
    }
    outbound++;
    add(stream);
    return stream;
  }

  @Override
  public boolean takesStreams() {
    return true;
  }

  /** Nothing answers a ping of QUIC but its acknowledgement, which the codec does not tell. */
  @Override
  public void ping() {
    if (!pinging) {
      pinging = true;
      packetsAtPing = packetsReceived();
      probe();
      awaitPong(1);
    }
  }

  @Override
  public void giveUpPing() {
    pinging = false;
  }

  @Override
  public void close(ErrorCode code, String why) {
    if (end == null) {
      owner.turnEnds();
      farewell = code;
      closing = true;
      end(new End(End.By.US, code, why));
      var unused = pipe.after(pipe.context().config().timeouts().lingerMs(), this::closeChannel);
    }
  }

  // What its streams need of it.

  /** It has something to do when the turn ends. */
  void touched(QuicStream stream) {
    if (!stream.touched) {
      stream.touched = true;
      touched.add(stream);
      touch();
    }
  }

  QuicDatagrams datagrams() {
    return datagrams;
  }

  /** It has said its first word. */
  void introduce(QuicStream stream) {
    owner.opened(stream);
  }

  /** Makes room for received bytes; false if there is none. */
  boolean received(int bytes) {
    traffic.bytesIn.add(bytes);
    unreadBytes += bytes;
    return memory.tryReserve(unreadBytes, queuedBytes);
  }

  void consumed(int bytes) {
    unreadBytes -= bytes;
    memory.releaseUnused(unreadBytes, queuedBytes);
  }

  void queued(int bytes) {
    queuedBytes += bytes;
  }

  void sent(int bytes) {
    traffic.bytesOut.add(bytes);
    unqueued(bytes);
  }

  void unqueued(int bytes) {
    queuedBytes -= bytes;
    memory.releaseUnused(unreadBytes, queuedBytes);
  }

  /** Whether a stream that has queued so much has to wait. */
  boolean isFull(int queued) {
    return queued >= limits.sending().streamQueueBytes()
        || (queued >= CROWDED_QUEUE_BYTES && !memory.tryReserve(unreadBytes, queuedBytes));
  }

  /** Whether a stream that had to wait may go on. */
  boolean hasRoom(int queued) {
    return 2L * queued <= limits.sending().streamQueueBytes() && !isFull(queued);
  }

  /** Whether all that has arrived is wanted now, because the connection ends. */
  boolean isEnding() {
    return remoteEnd != null;
  }

  void ended(QuicStream stream) {
    if (streams.remove(stream)) {
      datagrams.forget(stream.id());
      observe();
      if (stream.direction() == Direction.OUTBOUND) {
        outbound--;
        mayOpen = true;
        touch();
      }
    }
  }

  /**
   * Ends both directions of a stream with a code.
   *
   * @param writing whether the codec still holds something that was written
   */
  void shutDown(QuicStreamChannel stream, ErrorCode code, boolean writing) {
    Channels.unwatched(stream.shutdown(wire(code)));
    forget(stream);
    reset.add(stream);
    if (writing) {
      Channels.close(stream);
    }
    if (reset.size() > MAX_RESET) {
      Channels.close(reset.remove());
    }
  }

  /** Both sides are done with a stream. */
  void forget(QuicStreamChannel stream) {
    if (!QuicInternals.forget(channel, stream.streamId()) && ++leftBehind == MAX_LEFT_BEHIND) {
      close(ErrorCode.GARBAGE_COLLECTED, "the codec remembers too many of its streams");
    }
  }

  /** A bug of ours costs its connection: half a turn must not be all that ever happens to it. */
  void bug(Throwable cause) {
    pipe.incident("connection.internal_error", cause.toString());
    if (end == null) {
      end(new End(End.By.US, ErrorCode.NO_ERROR, "internal error: " + cause));
    }
    closeChannel();
  }

  // What the codec tells.

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    if (message instanceof QuicStreamChannel arrived) {
      QuicStream stream = new QuicStream(this, Direction.INBOUND);
      arrived.pipeline().addLast(stream);
      if (end == null) {
        add(stream);
      }
      Channels.unwatched(ctx.channel().eventLoop().register(arrived));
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
        mayOpen = true;
        touch();
      }
      case QuicConnectionCloseEvent closed -> {
        remoteEnd = endOf(closed);
        touch();
      }
      case QuicPathEvent.PeerMigrated moved -> {
        if (end == null && !moved.remote().equals(peer)) {
          end(new End(End.By.NETWORK, ErrorCode.NO_ERROR, "the address of the peer has changed"));
          closeChannel(); // for the codec does not send again what was on its way there
        }
      }
      default -> {}
    }
  }

  @Override
  public void channelInactive(ChannelHandlerContext ctx) {
    if (end == null) {
      String why = channel.isTimedOut() ? "it is silent" : "the connection broke";
      end(Objects.requireNonNullElse(remoteEnd, new End(End.By.NETWORK, ErrorCode.NO_ERROR, why)));
    }
    if (check != null) {
      check.cancel(false);
    }
    packetsReceived();
    memory.close();
    owner.pipeClosed();
  }

  /** Packets that cannot be read are the business of the codec. */
  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    if (cause instanceof RuntimeException) {
      bug(cause);
    } else {
      pipe.incident("connection.muxer_violation", cause.toString());
    }
  }

  private void turn() {
    boolean held = QuicInternals.hold(channel);
    try {
      if (remoteEnd != null && end == null) {
        List.copyOf(streams).forEach(QuicStream::readAll);
        end(remoteEnd);
        closeChannel();
      }
      owner.turnEnds();
      for (int i = touched.size(); i > 0; i--) {
        QuicStream next = touched.remove();
        next.touched = false;
        next.turn();
      }
      if (mayOpen && end == null) {
        mayOpen = false;
        owner.mayOpen();
        owner.turnEnds();
      }
    } catch (RuntimeException bug) {
      bug(bug);
    } finally {
      if (held) {
        QuicInternals.send(channel);
      }
    }
    scheduled = false;
    if (closing && streams.stream().allMatch(QuicStream::isSent)) {
      closing = false;
      var unused = pipe.after(1, () -> closeWhenQuiet(2)); // the codec may not have sent it yet
    } else if (!touched.isEmpty()) {
      touch();
    }
  }

  private void add(QuicStream stream) {
    streams.add(stream);
    observe();
  }

  private void observe() {
    traffic.observe(streams.size(), rttNanos);
  }

  /** Every stream hears of it; what they have queued may still be sent. */
  private void end(End how) {
    end = how;
    List.copyOf(streams).forEach(stream -> stream.lost(how));
    owner.ended(how);
    touch();
  }

  /** What is lost on the way is not sent again once the connection is closed. */
  private void closeWhenQuiet(long delayMs) {
    if (!channel.isOpen() || QuicInternals.isQuiet(channel)) {
      closeChannel();
    } else {
      long nextMs = Math.min(2 * delayMs, LONGEST_LOOK_MS);
      var unused = pipe.after(delayMs, () -> closeWhenQuiet(nextMs));
    }
  }

  private void closeChannel() {
    if (channel.isOpen()) {
      Channels.unwatched(channel.close(true, wire(farewell), Unpooled.EMPTY_BUFFER));
    }
  }

  private void checkLife() {
    if (end != null) {
      return;
    }
    for (QuicStreamChannel done = reset.poll(); done != null; done = reset.poll()) {
      Channels.close(done);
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
      dead();
      return;
    } else {
      probed = probe();
    }
    packetsBefore = packets;
    checkedNanos = now;
    check = pipe.after(intervalMs, this::checkLife);
  }

  private void dead() {
    String why = "nothing was heard of it for " + 2 * intervalMs + " ms";
    pipe.incident("connection.dead", why);
    end(new End(End.By.NETWORK, ErrorCode.NO_ERROR, "the remote peer is dead: " + why));
    closeChannel();
  }

  /** Sends something that is to be acknowledged: a stream that ends before its first byte. */
  private boolean probe() {
    if (channel.peerAllowedStreams(QuicStreamType.BIDIRECTIONAL) <= 0) {
      return false;
    }
    var unused = channel.createStream(QuicStreamType.BIDIRECTIONAL, new Probe());
    return true;
  }

  private void awaitPong(long delayMs) {
    var unused =
        pipe.after(
            delayMs,
            () -> {
              if (pinging && end == null) {
                if (packetsReceived() > packetsAtPing) {
                  pinging = false;
                  owner.ponged(rttNanos);
                } else {
                  awaitPong(Math.min(2 * delayMs, LONGEST_LOOK_MS));
                }
              }
            });
  }

  /** Asks the codec for its counters; until then only payload was counted. */
  private long packetsReceived() {
    QuicConnectionPathStats path = channel.collectPathStats(0).getNow();
    if (path != null) {
      rttNanos = path.rtt();
    }
    observe();
    QuicConnectionStats stats = channel.collectStats().getNow();
    if (stats == null) {
      return 0;
    }
    traffic.bytesIn.add(Math.max(0, stats.recvBytes() - traffic.bytesIn.sum()));
    traffic.bytesOut.add(Math.max(0, stats.sentBytes() - traffic.bytesOut.sum()));
    return stats.recv();
  }

  private static End endOf(QuicConnectionCloseEvent closed) {
    return closed.isApplicationClose()
        ? new End(End.By.PEER, ErrorCode.ofWire(closed.error()), "")
        : new End(End.By.PEER, ErrorCode.NO_ERROR, QuicHandshake.reason(closed));
  }

  /** The codec ends the whole process when it is given a code beyond 31 bits. */
  static int wire(ErrorCode code) {
    long value = code.value();
    return (int) (value > Integer.MAX_VALUE ? ErrorCode.CODE_OUT_OF_RANGE.value() : value);
  }

  /** Resets its stream at once, and lets go of it when the other side has ended it, too. */
  private final class Probe extends ChannelInboundHandlerAdapter {
    @Override
    public void channelActive(ChannelHandlerContext ctx) {
      Channels.unwatched(((QuicStreamChannel) ctx.channel()).shutdownOutput(0));
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
      Channels.close(ctx);
      forget((QuicStreamChannel) ctx.channel());
    }
  }
}
