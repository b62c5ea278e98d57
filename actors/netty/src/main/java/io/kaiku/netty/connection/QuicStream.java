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
import io.netty.handler.codec.quic.QuicStreamType;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * One stream of a QUIC connection (RFC 9000, 2). It reads from the codec only while little unread
 * data is buffered, so the remote peer gets flow-control credit as the application consumes. Writes
 * are queued and passed to the codec once per flush.
 */
final class QuicStream extends ChannelInboundHandlerAdapter implements MuxStream {
  /** Unread bytes at which reading pauses, so that the receive window stops advancing. */
  private static final int READ_AHEAD = 64 * 1024;

  /** Maximum bytes passed to the codec in one write. */
  private static final int MAX_WRITE_BYTES = 256 * 1024;

  /**
   * The read buffer allocator, which limits chunks to 64 KiB, as {@link
   * io.kaiku.kernel.net.Substream} requires.
   */
  private static final RecvByteBufAllocator READ_ALLOCATOR =
      new AdaptiveRecvByteBufAllocator(512, 4 * 1024, 64 * 1024);

  private final QuicMuxer muxer;
  private final Direction direction;
  private final ArrayDeque<Bytes> queue = new ArrayDeque<>(0);
  private @Nullable QuicStreamChannel channel;
  private @Nullable Receiver receiver;
  private @Nullable End end;

  /** All that was written while the connection was early, or null. */
  private @Nullable List<Bytes> earlyData;

  /** Bytes in the queue, plus those of the write that the codec has not completed yet. */
  private int queuedBytes;

  private boolean writing;
  private int unread;
  private boolean writerPaused;
  private boolean readPaused;
  private boolean finishing;
  private boolean finSent;
  private boolean remoteFinished;

  /** Whether STOP_SENDING arrived before all data was written. */
  private boolean truncated;

  /** Whether the stream is closed in the codec, so that nothing more is read or written. */
  private boolean released;

  /** Whether the stream is in the muxer's queue for the next flush. */
  boolean dirty;

  /** Whether the {@link MuxedConnection} knows of this stream. */
  private boolean announced;

  QuicStream(QuicMuxer muxer, Direction direction) {
    this.muxer = muxer;
    this.direction = direction;
    this.announced = direction == Direction.OUTBOUND;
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
      enqueue(data);
    }
    writerPaused = muxer.isFull(queuedBytes);
    return !writerPaused;
  }

  private void enqueue(Bytes data) {
    queue.add(data);
    queuedBytes += data.size();
    muxer.onQueued(data.size());
    muxer.markDirty(this);
    if (earlyData != null) {
      earlyData.add(data);
    }
  }

  @Override
  public int queuedBytes() {
    return queuedBytes;
  }

  @Override
  public void closeWrite() {
    if (end == null) {
      finishing = true;
      muxer.markDirty(this);
    }
  }

  @Override
  public void reset(ErrorCode code) {
    if (end == null) {
      terminate(new End(End.By.US, code, ""));
      muxer.resetStream(channel(), code, writing);
      muxer.markDirty(this); // the flush notifies the receiver
    }
  }

  @Override
  public void consumed(int bytes, long nowNanos) {
    int counted = Math.min(bytes, unread);
    unread -= counted;
    muxer.onConsumed(counted);
    if (readPaused && unread < READ_AHEAD) {
      muxer.markDirty(this);
    }
  }

  @Override
  public @Nullable Datagrams datagrams() {
    return muxer.datagrams().forStream(this);
  }

  @Override
  public boolean isEnded() {
    return end != null;
  }

  @Override
  public String toString() {
    return "substream " + (channel == null ? "?" : channel.streamId()) + " " + direction;
  }

  // The following methods are the interface through which QuicMuxer drives this stream.

  /** Returns whether the codec has created the stream's channel. */
  boolean isOpen() {
    return channel != null;
  }

  /** Keeps what is written until {@link #onEarlyDataSettled}. */
  void keepEarlyData() {
    earlyData = new ArrayList<>();
  }

  /**
   * Repeats rejected data on a new stream of the codec. quiche would retransmit it on the old one,
   * but only a round trip later, when it has detected the loss.
   */
  void onEarlyDataSettled(boolean isAccepted) {
    List<Bytes> sent = earlyData;
    earlyData = null;
    if (sent == null || isAccepted || end != null) {
      return;
    }
    QuicStreamChannel rejected = channel();
    var unused = rejected.parent().createStream(QuicStreamType.BIDIRECTIONAL, this);
    if (!rejected.equals(channel)) {
      rejected.pipeline().remove(this);
      muxer.resetStream(rejected, ErrorCode.NO_ERROR, writing);
      discardQueue();
      writing = false;
      finSent = false;
      sent.forEach(this::enqueue);
    }
  }

  /** A stream whose early data was rejected moves to another channel. */
  @Override
  public boolean isSharable() {
    return true;
  }

  /** Returns whether all written data has been passed to the codec. */
  boolean isSent() {
    return queuedBytes == 0 && (!finishing || finSent);
  }

  /**
   * Sends queued data and resumes reading. The muxer calls this once per flush for a dirty stream.
   */
  void flush() {
    if (released) {
      notifyEnded(false);
      return;
    }
    send();
    if (readPaused && unread < READ_AHEAD && !released) {
      readPaused = false;
      channel().read();
    }
  }

  /** Checks a stream that the remote peer has finished for STOP_SENDING, which raises no event. */
  void checkStopped(QuicChannel connection) {
    if (remoteFinished && !finSent && !released && QuicInternals.isStopped(connection, id())) {
      onStopSending();
    }
  }

  /** Reads all received data regardless of demand, because the connection or stream is ending. */
  void readAll() {
    if (!released) {
      readPaused = false;
      channel().read();
    }
  }

  /** Notifies the receiver that the connection has ended. Queued data may still be sent. */
  void onConnectionEnded(End reason) {
    if (end == null) {
      end = reason;
      notifyEnded(true);
    }
  }

  // Events from the codec.

  @Override
  public void handlerAdded(ChannelHandlerContext ctx) {
    QuicStreamChannel streamChannel = (QuicStreamChannel) ctx.channel();
    streamChannel
        .config()
        .setAutoRead(false)
        .setAllowHalfClosure(true)
        .setRecvByteBufAllocator(READ_ALLOCATOR);
    channel = streamChannel;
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
    if (!muxer.reserveReceived(data.length)) {
      reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
      return;
    }
    receiver().received(Bytes.wrap(data));
    if (muxer.isClosedByRemote() || (full && unread < READ_AHEAD)) {
      ctx.read();
    } else {
      readPaused = true; // the next flush reads the rest of this batch at once
      muxer.markDirty(this);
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
      muxer.onInternalError(cause);
    } else if (end == null) {
      ErrorCode code =
          cause instanceof QuicStreamResetException reset
              ? muxer.mapping().decodeReset(reset.applicationProtocolCode())
              : ErrorCode.NO_ERROR;
      terminate(new End(End.By.PEER, code, ""));
      muxer.resetStream(channel(), code, writing);
      notifyEnded(false);
    }
  }

  private void send() {
    while (!writing && !released && !finSent && (queuedBytes > 0 || finishing)) {
      ByteBuf out = channel().alloc().directBuffer(Math.min(queuedBytes, MAX_WRITE_BYTES));
      while (!queue.isEmpty() && out.readableBytes() < MAX_WRITE_BYTES) {
        Bytes next = queue.remove();
        int size = Math.min(next.size(), MAX_WRITE_BYTES - out.readableBytes());
        out.writeBytes(next.array(), next.offset(), size);
        if (size < next.size()) {
          queue.addFirst(next.slice(size));
        }
      }
      boolean last = finishing && queue.isEmpty();
      int size = out.readableBytes();
      writing = true;
      ChannelFuture write = channel().write(last ? new DefaultQuicStreamFrame(out, true) : out);
      if (write.isDone()) {
        onWriteComplete(write, size, last);
      } else {
        write.addListener(
            done -> {
              try {
                onWriteComplete(write, size, last);
                muxer.markDirty(this);
              } catch (RuntimeException e) {
                muxer.onInternalError(e);
              }
            });
      }
    }
  }

  /** Handles the success or failure of a write to the codec. */
  private void onWriteComplete(ChannelFuture write, int size, boolean last) {
    if (!write.channel().equals(channel)) {
      return;
    }
    writing = false;
    if (released) {
      return;
    }
    if (write.cause() instanceof ChannelOutputShutdownException) {
      onStopSending();
      return;
    }
    queuedBytes -= size;
    muxer.onSent(size);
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

  /** Handles STOP_SENDING, which is not an error if all data had already been written. */
  private void onStopSending() {
    truncated = !finishing || queuedBytes > 0;
    finSent = true;
    discardQueue();
    if (end == null) {
      receiver().remoteStopped();
      endIfDone();
      readAll(); // the remote peer may also have reset its own direction
    }
  }

  private void endIfDone() {
    if (end == null && remoteFinished && finSent) {
      terminate(
          truncated
              ? new End(End.By.PEER, ErrorCode.NO_ERROR, "the remote peer stopped reading")
              : End.FINISHED);
      muxer.releaseStream(channel());
      notifyEnded(false);
    }
  }

  private void terminate(End reason) {
    end = reason;
    released = true;
    discardQueue();
    if (!reason.finished()) {
      muxer.onConsumed(unread);
      unread = 0;
    }
    muxer.onStreamEnded(this);
  }

  private void discardQueue() {
    queue.clear();
    muxer.onDequeued(queuedBytes);
    queuedBytes = 0;
  }

  private void notifyEnded(boolean withConnection) {
    Receiver last = receiver;
    receiver = null;
    if (last != null) {
      last.ended(Objects.requireNonNull(end), withConnection);
    }
  }

  /**
   * Returns the receiver, announcing an inbound stream on first use. A stream that is reset before
   * it carries data, such as a probe, is therefore never announced.
   */
  private Receiver receiver() {
    if (!announced) {
      announced = true;
      muxer.announce(this);
    }
    return Objects.requireNonNull(receiver, "receiver");
  }

  private QuicStreamChannel channel() {
    return Objects.requireNonNull(channel, "channel");
  }
}
