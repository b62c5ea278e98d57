package io.kaiku.lab.bench.floor;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import java.util.concurrent.CompletableFuture;

/** Who dials says how many bytes it sends, and gets as many back when all are there. */
final class TransferHandler extends ChannelInboundHandlerAdapter {
  private static final ByteBuf CHUNK =
      Unpooled.unreleasableBuffer(
          Unpooled.directBuffer(CipherFrameCodec.MOST).writeZero(CipherFrameCodec.MOST));

  private final boolean dials;
  private final CompletableFuture<Long> nanos = new CompletableFuture<>();
  private long size;
  private long received;
  private long unsent;
  private long beganNanos;

  private TransferHandler(boolean dials, long size) {
    this.dials = dials;
    this.size = size;
  }

  static TransferHandler of(long size) {
    return new TransferHandler(true, size);
  }

  static TransferHandler answering() {
    return new TransferHandler(false, 0);
  }

  /** How long it took, there and back. */
  CompletableFuture<Long> nanos() {
    return nanos;
  }

  @Override
  public void channelActive(ChannelHandlerContext ctx) {
    if (dials) {
      beganNanos = System.nanoTime();
      var unused = ctx.write(ctx.alloc().directBuffer(Long.BYTES).writeLong(size));
      unsent = size;
      send(ctx);
    }
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    ByteBuf in = (ByteBuf) message;
    if (size == 0) {
      size = in.readLong();
    }
    received += in.readableBytes();
    in.release();
    if (received == size && dials) {
      nanos.complete(System.nanoTime() - beganNanos);
    } else if (received == size) {
      unsent = size;
      send(ctx);
    }
  }

  @Override
  public void channelWritabilityChanged(ChannelHandlerContext ctx) {
    send(ctx);
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    nanos.completeExceptionally(cause);
  }

  private void send(ChannelHandlerContext ctx) {
    while (unsent > 0 && ctx.channel().isWritable()) {
      int next = (int) Math.min(unsent, CipherFrameCodec.MOST);
      unsent -= next;
      var unused = ctx.write(CHUNK.slice(0, next));
    }
    ctx.flush();
  }
}
