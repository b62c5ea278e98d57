package io.kaiku.netty.socket;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.engine.ChannelOperations;
import io.kaiku.netty.substream.InboundPublisher;
import io.kaiku.netty.substream.OutboundSubscriber;
import io.kaiku.netty.substream.SubstreamExecutor;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOption;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.channel.socket.DuplexChannel;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A TCP connection that carries bytes in place of a substream, its <i>control stream</i>. It
 * neither encrypts nor authenticates them, so they must be protected from end to end. It closes
 * when the control stream ends, and resets that when it fails.
 */
public final class DedicatedSocket implements Substream {
  /** Larger than the chunks of other substreams, so that fewer records are split between two. */
  private static final int MAX_CHUNK_BYTES = 256 << 10;

  /** Reading pauses while this much has not been consumed. */
  private static final int PAUSE_BYTES = 256 << 10;

  /** A paused socket is still read to its end when the remote peer closes it. This bounds that. */
  private static final int MAX_BYTES_WHILE_PAUSED = 2 << 20;

  private final DuplexChannel channel;
  private final Substream control;
  private final Pipe pipe = new Pipe();
  private final InboundPublisher inbound = new InboundPublisher(pipe, pipe);
  private final OutboundSubscriber outbound = new OutboundSubscriber(pipe, pipe);
  private final CompletableFuture<End> closed = new CompletableFuture<>();

  // The following fields are confined to the event loop.
  private @Nullable DedicatedSocket spliced;
  private IntConsumer onForwarded = bytes -> {};
  private int unreadBytes;
  private long bytesWhilePaused;
  private boolean isFlushDue;
  private boolean hasInputEnded;
  private boolean hasOutputEnded;

  /** Takes over a channel that is not being read, on its event loop. */
  DedicatedSocket(DuplexChannel channel, Substream control) {
    this.channel = channel;
    this.control = control;
    channel.config().setOption(ChannelOption.ALLOW_HALF_CLOSURE, true);
    channel.pipeline().addLast(pipe);
    var unused = control.closed().thenAccept(end -> pipe.execute(() -> onControlEnded(end)));
    channel.closeFuture().addListener(done -> abort(End.By.NETWORK, "its socket has closed"));
    channel.config().setAutoRead(true);
  }

  /**
   * Passes all bytes of each of two sockets to the other, without copying them. The sockets must
   * share an event loop, and must not have been used.
   *
   * @param onForwarded receives the size of each forwarded chunk, on that event loop
   */
  public static void splice(DedicatedSocket one, DedicatedSocket other, IntConsumer onForwarded) {
    one.pipe.execute(
        () -> {
          one.forwardTo(other, onForwarded);
          other.forwardTo(one, onForwarded);
        });
  }

  private void forwardTo(DedicatedSocket target, IntConsumer counter) {
    if (unreadBytes > 0 || hasInputEnded) {
      abort(End.By.US, "it was used before its path was complete");
    }
    spliced = target;
    onForwarded = counter;
  }

  @Override
  public long id() {
    return control.id();
  }

  @Override
  public String protocol() {
    return control.protocol();
  }

  @Override
  public Connection connection() {
    return control.connection();
  }

  @Override
  public Direction direction() {
    return control.direction();
  }

  @Override
  public Flow.Publisher<Bytes> inbound() {
    return inbound;
  }

  @Override
  public Flow.Subscriber<Bytes> outbound() {
    return outbound;
  }

  @Override
  public void reset(ErrorCode code) {
    pipe.execute(() -> end(new End(End.By.US, code, "")));
  }

  @Override
  public CompletionStage<End> closed() {
    return closed.minimalCompletionStage();
  }

  @Override
  public String toString() {
    return "dedicated socket of " + control;
  }

  private void onControlEnded(End end) {
    if (end.finished()) {
      abort(End.By.PEER, "its control stream has ended");
    } else {
      end(end);
    }
  }

  private void abort(End.By by, String detail) {
    end(new End(by, ErrorCode.NO_ERROR, detail));
  }

  private void endIfFinished() {
    if (hasInputEnded && hasOutputEnded) {
      end(End.FINISHED);
    }
  }

  private void end(End reason) {
    if (!closed.complete(reason)) {
      return;
    }
    outbound.end();
    if (!reason.finished()) {
      inbound.fail(new SubstreamResetException(reason));
      control.reset(reason.code());
    }
    ChannelOperations.close(channel);
  }

  private void deliver(ByteBuf bytes) {
    try {
      while (bytes.isReadable()) {
        int size = Math.min(MAX_CHUNK_BYTES, bytes.readableBytes());
        unreadBytes += size;
        inbound.received(Bytes.wrap(ByteBufUtil.getBytes(bytes, bytes.readerIndex(), size)));
        bytes.skipBytes(size);
      }
    } finally {
      bytes.release();
    }
  }

  private void readIfThereIsRoom() {
    boolean hasRoom = spliced == null ? unreadBytes < PAUSE_BYTES : spliced.channel.isWritable();
    if (hasRoom != channel.config().isAutoRead()) {
      channel.config().setAutoRead(hasRoom);
    }
  }

  /** Connects the channel to the spliced socket, or to the subscriber and the source. */
  private final class Pipe extends ChannelInboundHandlerAdapter
      implements SubstreamExecutor, InboundPublisher.Reader, OutboundSubscriber.Writer {
    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) {
      ByteBuf bytes = (ByteBuf) message;
      bytesWhilePaused =
          channel.config().isAutoRead() ? 0 : bytesWhilePaused + bytes.readableBytes();
      if (bytesWhilePaused > MAX_BYTES_WHILE_PAUSED) {
        bytes.release();
        abort(End.By.PEER, "it was closed with unread data");
      } else if (spliced == null) {
        deliver(bytes);
      } else {
        onForwarded.accept(bytes.readableBytes());
        ChannelOperations.ignoreResult(spliced.channel.writeAndFlush(bytes));
      }
      readIfThereIsRoom();
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext ctx) {
      if (spliced != null) {
        spliced.readIfThereIsRoom();
      } else if (channel.isWritable()) {
        outbound.writable();
      }
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
      if (event instanceof ChannelInputShutdownEvent) {
        hasInputEnded = true;
        if (spliced == null) {
          inbound.finish();
        } else {
          spliced.pipe.finish();
        }
        endIfFinished();
      }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
      abort(End.By.NETWORK, TransportException.describe(cause));
    }

    @Override
    public boolean inEventLoop() {
      return channel.eventLoop().inEventLoop();
    }

    @Override
    public void execute(Runnable task) {
      if (inEventLoop()) {
        task.run();
        return;
      }
      try {
        channel.eventLoop().execute(task);
      } catch (RejectedExecutionException loopTerminated) {
        return; // The transport is closed, and so is this socket.
      }
    }

    @Override
    public void consumed(int bytes) {
      unreadBytes -= bytes;
      readIfThereIsRoom();
    }

    @Override
    public void subscriberThrew(Throwable thrown) {
      abort(End.By.US, "its subscriber threw " + thrown);
    }

    @Override
    public boolean isWritable() {
      return channel.isWritable();
    }

    @Override
    public int queuedBytes() {
      return (int) channel.bytesBeforeWritable();
    }

    @Override
    public void write(Bytes data) {
      ByteBuf bytes = channel.alloc().ioBuffer(data.size());
      ChannelOperations.ignoreResult(
          channel.write(bytes.writeBytes(data.array(), data.offset(), data.size())));
      if (!isFlushDue) {
        isFlushDue = true;
        channel.eventLoop().execute(this::flush);
      }
    }

    private void flush() {
      isFlushDue = false;
      channel.flush();
    }

    @Override
    public void finish() {
      channel.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(written -> shutDownOutput());
    }

    private void shutDownOutput() {
      ChannelOperations.ignoreResult(channel.shutdownOutput());
      hasOutputEnded = true;
      endIfFinished();
    }

    @Override
    public void reset(ErrorCode code) {
      DedicatedSocket.this.reset(code);
    }
  }
}
