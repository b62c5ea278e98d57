package io.kaiku.netty.connection;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.connection.RawConnection.EndOfPipe;
import io.kaiku.netty.engine.Channels;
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
 * Yamux over a secured pipe: decrypts what a read brought, and at the end of each turn of the event
 * loop encrypts what substreams have to send, as far as the pipe takes it, and flushes once.
 *
 * <p>It also finds out whether the other side is gone without a word, or takes nothing any more: it
 * pings what was silent for an interval, and closes what has not answered after another.
 */
final class YamuxMuxer extends ChannelInboundHandlerAdapter implements Muxer {
  /** Records that are encrypted into one buffer. */
  private static final int RECORDS = 4;

  /** Flushes of one turn, after which other connections have theirs. */
  private static final int FLUSHES = 4;

  /** Bytes that are sent on closing although the pipe is full. */
  private static final int MAX_FAREWELL = 16 * 1024 * 1024;

  private final RawConnection pipe;
  private final Channel channel;
  private final SecureChannel secure;
  private final YamuxSession session;
  private final ConnectionCounters traffic;
  private final MuxedConnection owner;
  private final long keepAliveMs;

  /** Of looks at it; who has vanished is noticed within three. */
  private final long intervalMs;

  private final List<Bytes> parts = new ArrayList<>(0);
  private boolean reading;
  private boolean pumping;
  private boolean draining;
  private boolean scheduled;
  private boolean ending;

  /** Whether the end is ours because we were asked for it, and not for a fault that was told. */
  private boolean asked;

  private boolean endIsOurs;
  private String lost = "the remote peer closed the socket";
  private @Nullable ScheduledFuture<?> check;
  private long receivedBefore = -1;
  private long sentBefore = -1;
  private long stuckBefore = -1;
  private long stuckMs;

  YamuxMuxer(
      RawConnection pipe, SecureChannel secure, ConnectionCounters traffic, MuxedConnection owner) {
    this.pipe = pipe;
    this.channel = pipe.channel();
    this.secure = secure;
    this.session =
        new YamuxSession(pipe.role(), pipe.context().config().yamux(), pipe.context().memory());
    this.traffic = traffic;
    this.owner = owner;
    this.keepAliveMs = pipe.context().config().timeouts().keepAliveMs();
    this.intervalMs = pipe.remote().scope().isFar() ? 1 + keepAliveMs * 22 / 100 : keepAliveMs;
  }

  /** Takes what came together with the end of the upgrade. */
  void begin(Bytes plaintext, ByteBuf ciphertext) {
    check = pipe.after(intervalMs, this::checkLife);
    reading = true;
    session.receive(plaintext, System.nanoTime());
    drain();
    decrypt(ciphertext);
    reading = false;
    pump();
  }

  @Override
  public void touch() {
    if (!reading && !pumping && !scheduled) {
      scheduled = true;
      channel.eventLoop().execute(this::turn);
    }
  }

  @Override
  public @Nullable MuxStream open() {
    return session.open(System.nanoTime());
  }

  @Override
  public boolean takesStreams() {
    return session.canOpenStreams() || session.isEnded();
  }

  @Override
  public void ping() {
    session.ping();
  }

  @Override
  public void giveUpPing() {
    session.markPingLost();
  }

  @Override
  public void close(ErrorCode code, String why) {
    if (session.isEnded()) {
      return;
    }
    asked = true;
    owner.turnEnds();
    int left = MAX_FAREWELL;
    while (left > 0 && session.wantsTransmit()) {
      int size = transmit();
      left = size == 0 ? 0 : left - size;
    }
    session.close(code, why);
    touch();
  }

  // What the pipe does.

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    if (!(message instanceof ByteBuf in)) {
      Channels.close(ctx);
      return;
    }
    try {
      traffic.bytesIn.add(in.readableBytes());
      reading = true;
      decrypt(in);
    } finally {
      in.release();
    }
  }

  @Override
  public void channelReadComplete(ChannelHandlerContext ctx) {
    reading = false;
    pump();
  }

  @Override
  public void channelWritabilityChanged(ChannelHandlerContext ctx) {
    if (channel.isWritable()) {
      touch();
    }
  }

  @Override
  public void channelInactive(ChannelHandlerContext ctx) {
    reading = false;
    session.transportClosed(lost);
    drain();
    if (check != null) {
      check.cancel(false);
    }
    secure.close();
    owner.pipeClosed();
  }

  /** No handler below has an end of its own: it is that of the channel. */
  @Override
  public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
    if (event == EndOfPipe.MARK) {
      Channels.unwatched(
          channel instanceof DuplexChannel duplex
              ? duplex.shutdownOutput()
              : channel.writeAndFlush(event));
    }
  }

  /** A bug of ours costs its connection: half a turn must not be all that ever happens to it. */
  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    if (cause instanceof WireException below) {
      broken(below);
      return;
    }
    if (cause instanceof IOException) {
      lost = TransportException.describe(cause);
      Channels.close(ctx);
      return;
    }
    try {
      abort(ErrorCode.NO_ERROR, "internal error: " + cause);
    } finally {
      pipe.incident("connection.internal_error", cause.toString());
    }
  }

  /** What comes after the end is not looked at: the other side may not know of it yet. */
  private void decrypt(ByteBuf in) {
    List<Bytes> answers = new ArrayList<>(0);
    try {
      long nowNanos = System.nanoTime();
      while (!session.isEnded()) {
        Bytes plain = secure.open(in, answers);
        if (!answers.isEmpty()) {
          answers.forEach(answer -> write(Unpooled.wrappedBuffer(answer.toArray())));
          answers.clear();
        }
        if (plain == null) {
          return;
        }
        session.receive(plain, nowNanos);
        drain();
      }
    } catch (WireException e) {
      broken(e);
    }
  }

  private void broken(WireException e) {
    pipe.incident("connection", e);
    abort(e.code(), Objects.requireNonNull(e.getMessage()));
  }

  /** Ends everything without a further byte, because of an incident that is told. */
  private void abort(ErrorCode code, String why) {
    asked = true;
    session.close(code, why);
    try {
      drain();
    } finally {
      Channels.close(channel);
    }
  }

  private void turn() {
    scheduled = false;
    try {
      drain();
      pump();
    } catch (RuntimeException bug) {
      channel.pipeline().fireExceptionCaught(bug);
    }
  }

  private void pump() {
    if (pumping || reading) {
      return;
    }
    pumping = true;
    turnEnds();
    for (int i = 0; i < FLUSHES && fill(); i++) {
      channel.flush();
      drain();
    }
    drain();
    turnEnds(); // for what was opened while the muxer was at work
    pumping = false;
    if (session.wantsTransmit() && channel.isWritable()) {
      touch();
    }
    if (session.isEnded() && !ending) {
      end();
    }
  }

  private void turnEnds() {
    owner.turnEnds();
    session
        .drainViolations()
        .forEach(
            (offence, times) -> {
              String name = "muxer." + offence.name().toLowerCase(Locale.ROOT);
              pipe.context().events().onIncidents(name, pipe.remote(), times, offence.toString());
            });
  }

  /** Writes as much as the pipe takes; returns whether there was anything. */
  private boolean fill() {
    boolean any = false;
    while (session.wantsTransmit() && channel.isWritable()) {
      if (transmit() == 0) {
        return any;
      }
      any = true;
      drain();
    }
    return any;
  }

  private int transmit() {
    int size = session.transmit(RECORDS * secure.maxPlaintext(), parts, System.nanoTime());
    if (size > 0) {
      ByteBuf sealed = channel.alloc().ioBuffer(secure.sealedSize(size));
      try {
        secure.seal(parts, sealed);
      } catch (WireException e) {
        sealed.release();
        broken(e);
        return 0;
      } finally {
        parts.clear();
      }
      write(sealed);
    }
    return size;
  }

  private void write(ByteBuf sealed) {
    traffic.bytesOut.add(sealed.readableBytes());
    Channels.unwatched(channel.write(sealed));
  }

  private void drain() {
    if (draining) {
      return;
    }
    draining = true;
    try {
      for (YamuxEvent event = session.pollEvent(); event != null; event = session.pollEvent()) {
        traffic.observe(session.streams(), session.rttNanos());
        happened(event);
      }
    } finally {
      draining = false;
    }
  }

  private void happened(YamuxEvent event) {
    switch (event) {
      case YamuxEvent.Opened(YamuxStream stream) -> owner.opened(stream);
      case YamuxEvent.Received(YamuxStream stream, Bytes data) -> receiver(stream).received(data);
      case YamuxEvent.RemoteFinished(YamuxStream stream) -> receiver(stream).remoteFinished();
      case YamuxEvent.Writable(YamuxStream stream) -> receiver(stream).writable();
      case YamuxEvent.Ended(YamuxStream stream, End how, boolean withSession) ->
          receiver(stream).ended(how, withSession);
      case YamuxEvent.CanOpen mayOpen -> owner.mayOpen();
      case YamuxEvent.PingAcknowledged(long rttNanos) -> owner.ponged(rttNanos);
      case YamuxEvent.GoingAway goingAway -> owner.goingAway();
      case YamuxEvent.SessionEnded(End how) -> {
        endIsOurs = how.by() == End.By.US;
        if (endIsOurs && !asked) {
          pipe.incident("connection.muxer_violation", how.detail());
        }
        owner.ended(how);
      }
    }
  }

  private static MuxStream.Receiver receiver(YamuxStream stream) {
    return Objects.requireNonNull(stream.receiver());
  }

  /**
   * Sends what is left, which is the go-away. When the end was ours the other side closes the pipe,
   * for closing it with unread bytes would lose the go-away on its way.
   */
  private void end() {
    ending = true;
    while (channel.isActive() && session.wantsTransmit() && transmit() > 0) {
      channel.flush();
    }
    channel
        .writeAndFlush(Unpooled.EMPTY_BUFFER)
        .addListener(
            flushed -> {
              if (endIsOurs) {
                channel.pipeline().fireUserEventTriggered(EndOfPipe.MARK);
              } else {
                Channels.close(channel);
              }
            });
    long lingerMs = pipe.context().config().timeouts().lingerMs();
    var unused = pipe.after(lingerMs, () -> Channels.close(channel));
  }

  private void checkLife() {
    if (session.isEnded()) {
      return;
    }
    long received = traffic.bytesIn.sum();
    long sent = traffic.bytesOut.sum();
    long stuck = channel.bytesBeforeWritable();
    long waitingMs = TimeUnit.NANOSECONDS.toMillis(session.pingWaitingNanos(System.nanoTime()));
    stuckMs = stuck > 0 && stuck == stuckBefore && sent == sentBefore ? stuckMs + intervalMs : 0;
    if (received == receivedBefore && waitingMs >= intervalMs / 2) {
      dead("no answer to a ping for " + waitingMs + " ms");
    } else if (stuckMs >= keepAliveMs) {
      dead("it has taken no byte for " + keepAliveMs + " ms");
    } else {
      if (received == receivedBefore) {
        session.ping();
        touch();
      }
      receivedBefore = received;
      sentBefore = sent;
      stuckBefore = stuck;
      check = pipe.after(intervalMs, this::checkLife);
    }
  }

  /** Ends everything as if the pipe had been closed. */
  private void dead(String why) {
    pipe.incident("connection.dead", why);
    session.transportClosed("the remote peer is dead: " + why);
    drain();
    Channels.close(channel);
  }
}
