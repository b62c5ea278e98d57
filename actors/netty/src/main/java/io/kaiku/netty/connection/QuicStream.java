package io.kaiku.netty.connection;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Datagrams;
import io.kaiku.kernel.net.End;
import io.kaiku.wire.MuxStream;
import io.netty.buffer.ByteBuf;
import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.RecvByteBufAllocator;
import io.netty.channel.socket.ChannelInputShutdownReadComplete;
import io.netty.channel.socket.ChannelOutputShutdownException;
import io.netty.handler.codec.quic.DefaultQuicStreamFrame;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicStreamChannel;
import io.netty.handler.codec.quic.QuicStreamResetException;
import java.util.ArrayDeque;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * One stream of a QUIC connection (RFC 9000, 2). It is read while little of it waits here, so that
 * the other side is credited as the application consumes; what is written is gathered and handed to
 * the codec once a turn.
 */
final class QuicStream extends ChannelInboundHandlerAdapter implements MuxStream {
  /** Unread bytes beyond which it is not read, and so its window not opened, for the time being. */
  private static final int READ_AHEAD = 64 * 1024;

  /** The most bytes that are handed over at once. */
  private static final int LARGEST_WRITE = 256 * 1024;

  /** As a {@link io.kaiku.kernel.net.Substream} promises, chunks have at most 64 KiB. */
  private static final RecvByteBufAllocator READS =
      new AdaptiveRecvByteBufAllocator(512, 4 * 1024, 64 * 1024);

  private final QuicMuxer muxer;
  private final Direction direction;
  private final ArrayDeque<Bytes> queue = new ArrayDeque<>(0);
  private @Nullable QuicStreamChannel channel;
  private @Nullable Receiver receiver;
  private @Nullable End end;

  /** Bytes in the queue, and those of the write that the codec has not taken yet. */
  private int queuedBytes;

  private boolean writing;
  private int unread;
  private boolean writerPaused;
  private boolean readPaused;
  private boolean finishing;
  private boolean finSent;
  private boolean remoteFinished;

  /** The other side reads no more, although we had more to say. */
  private boolean cutShort;

  /** The codec is done with it. */
  private boolean shut;

  /** It stands in the muxer's list of streams that have something to do. */
  boolean touched;

  /** The connection above has heard of it. */
  private boolean known;

  QuicStream(QuicMuxer muxer, Direction direction) {
    this.muxer = muxer;
    this.direction = direction;
    this.known = direction == Direction.OUTBOUND;
  }

  @Override
  public long id() {
    return channel().streamId();
  }

  @Override
  public Direction direction() {
    return direction;
  }

  @Override
  public void setReceiver(Receiver newReceiver) {
    receiver = newReceiver;
  }

  @Override
  public boolean isWritable() {
    return !writerPaused && !finishing && !finSent && end == null;
  }

  @Override
  public boolean write(Bytes data) {
    if (end != null || finSent) {
      return false;
    }
    if (!isWritable()) {
      throw new IllegalStateException(this + " is finished, or not writable");
    }
    if (data.size() > 0) {
      queue.add(data);
      queuedBytes += data.size();
      muxer.queued(data.size());
      muxer.touched(this);
    }
    writerPaused = muxer.isFull(queuedBytes);
    return !writerPaused;
  }

  @Override
  public int queuedBytes() {
    return queuedBytes;
  }

  @Override
  public void closeWrite() {
    if (end == null) {
      finishing = true;
      muxer.touched(this);
    }
  }

  @Override
  public void reset(ErrorCode code) {
    if (end == null) {
      conclude(new End(End.By.US, code, ""));
      muxer.shutDown(channel(), code, writing);
      muxer.touched(this); // which tells the receiver
    }
  }

  @Override
  public void consumed(int bytes, long nowNanos) {
    int counted = Math.min(bytes, unread);
    unread -= counted;
    muxer.consumed(counted);
    if (readPaused && unread < READ_AHEAD) {
      muxer.touched(this);
    }
  }

  @Override
  public @Nullable Datagrams datagrams() {
    return muxer.datagrams().beside(this);
  }

  @Override
  public boolean isEnded() {
    return end != null;
  }

  @Override
  public String toString() {
    return "substream " + (channel == null ? "?" : channel.streamId()) + " " + direction;
  }

  // What the muxer has it do.

  /** Whether the codec has made it. */
  boolean isOpen() {
    return channel != null;
  }

  /** Whether everything that was written is with the codec. */
  boolean isSent() {
    return queuedBytes == 0 && (!finishing || finSent);
  }

  /** Sends and reads what it can; called once a turn after it was touched. */
  void turn() {
    if (shut) {
      tellEnd(false);
      return;
    }
    send();
    if (readPaused && unread < READ_AHEAD && !shut) {
      readPaused = false;
      channel().read();
    }
  }

  /** Finds out whether the other side, which writes no more, does not read any more either. */
  void checkStopped(QuicChannel connection) {
    if (remoteFinished && !finSent && !shut && QuicInternals.isStopped(connection, id())) {
      stopped();
    }
  }

  /** Takes all that has arrived, whether anybody reads it or not: the connection is ending. */
  void readAll() {
    if (!shut) {
      readPaused = false;
      channel().read();
    }
  }

  /** The connection has ended below it; what is queued may still be sent. */
  void lost(End how) {
    if (end == null) {
      end = how;
      tellEnd(true);
    }
  }

  // What the codec tells.

  @Override
  public void handlerAdded(ChannelHandlerContext ctx) {
    QuicStreamChannel made = (QuicStreamChannel) ctx.channel();
    made.config().setAutoRead(false).setAllowHalfClosure(true).setRecvByteBufAllocator(READS);
    channel = made;
  }

  @Override
  public void channelActive(ChannelHandlerContext ctx) {
    ctx.read();
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    ByteBuf in = (ByteBuf) message;
    boolean full = !in.isWritable();
    byte[] data = new byte[in.readableBytes()];
    in.readBytes(data);
    in.release();
    if (end != null) {
      return;
    }
    unread += data.length;
    if (!muxer.received(data.length)) {
      reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
      return;
    }
    receiver().received(Bytes.wrap(data));
    if (muxer.isEnding() || (full && unread < READ_AHEAD)) {
      ctx.read();
    } else {
      readPaused = true; // the rest of this turn's packets is read at once, when it ends
      muxer.touched(this);
    }
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
    if (event == ChannelInputShutdownReadComplete.INSTANCE && !remoteFinished) {
      remoteFinished = true;
      if (end == null) {
        receiver().remoteFinished();
        endIfDone();
      }
    }
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    if (cause instanceof RuntimeException) {
      muxer.bug(cause);
    } else if (end == null) {
      long code =
          cause instanceof QuicStreamResetException reset ? reset.applicationProtocolCode() : 0;
      conclude(new End(End.By.PEER, ErrorCode.ofWire(code), ""));
      muxer.shutDown(channel(), ErrorCode.ofWire(code), writing);
      tellEnd(false);
    }
  }

  private void send() {
    while (!writing && !shut && !finSent && (queuedBytes > 0 || finishing)) {
      ByteBuf out = channel().alloc().directBuffer(Math.min(queuedBytes, LARGEST_WRITE));
      while (!queue.isEmpty() && out.readableBytes() < LARGEST_WRITE) {
        Bytes next = queue.remove();
        int size = Math.min(next.size(), LARGEST_WRITE - out.readableBytes());
        out.writeBytes(next.array(), next.offset(), size);
        if (size < next.size()) {
          queue.addFirst(next.slice(size));
        }
      }
      boolean last = finishing && queue.isEmpty();
      int size = out.readableBytes();
      writing = true;
      ChannelFuture taken = channel().write(last ? new DefaultQuicStreamFrame(out, true) : out);
      if (taken.isDone()) {
        taken(taken, size, last);
      } else {
        taken.addListener(
            done -> {
              try {
                taken(taken, size, last);
                muxer.touched(this);
              } catch (RuntimeException bug) {
                muxer.bug(bug);
              }
            });
      }
    }
  }

  /** The codec has taken a write, or never will. */
  private void taken(ChannelFuture write, int size, boolean last) {
    writing = false;
    if (shut) {
      return;
    }
    if (write.cause() instanceof ChannelOutputShutdownException) {
      stopped();
      return;
    }
    queuedBytes -= size;
    muxer.sent(size);
    finSent |= last;
    if (end != null) {
      return;
    }
    endIfDone();
    if (end == null && writerPaused && muxer.hasRoom(queuedBytes)) {
      writerPaused = false;
      receiver().writable();
    }
  }

  /** The other side reads no more (STOP_SENDING), which is no fault when all was said. */
  private void stopped() {
    cutShort = !finishing || queuedBytes > 0;
    finSent = true;
    drop();
    if (end == null) {
      receiver().remoteStopped();
      endIfDone();
      readAll(); // for it may have reset the other direction, too
    }
  }

  private void endIfDone() {
    if (end == null && remoteFinished && finSent) {
      conclude(
          cutShort
              ? new End(End.By.PEER, ErrorCode.NO_ERROR, "the other side stopped reading")
              : End.FINISHED);
      muxer.forget(channel());
      tellEnd(false);
    }
  }

  private void conclude(End how) {
    end = how;
    shut = true;
    drop();
    if (!how.finished()) {
      muxer.consumed(unread);
      unread = 0;
    }
    muxer.ended(this);
  }

  private void drop() {
    queue.clear();
    muxer.unqueued(queuedBytes);
    queuedBytes = 0;
  }

  private void tellEnd(boolean withConnection) {
    Receiver last = receiver;
    receiver = null;
    if (last != null) {
      last.ended(Objects.requireNonNull(end), withConnection);
    }
  }

  /** Who hears of it; a stream that is reset before it says anything is never heard of. */
  private Receiver receiver() {
    if (!known) {
      known = true;
      muxer.introduce(this);
    }
    return Objects.requireNonNull(receiver, "receiver");
  }

  private QuicStreamChannel channel() {
    return Objects.requireNonNull(channel, "channel");
  }
}
