package io.kaiku.lab.bench.floor;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import java.util.concurrent.CompletableFuture;

/**
 * One end of a transfer. The client sends a size and that many bytes; the server responds with as
 * many once it has received them all.
 */
final class TransferBenchmarkHandler extends ChannelInboundHandlerAdapter {
  private static final ByteBuf CHUNK =
      Unpooled.unreleasableBuffer(
          Unpooled.directBuffer(CipherFrameCodec.MAX_PLAINTEXT_BYTES)
              .writeZero(CipherFrameCodec.MAX_PLAINTEXT_BYTES));

  private final boolean client;
  private final CompletableFuture<Long> nanos = new CompletableFuture<>();
  private long size;
  private long received;
  private long unsent;
  private long startNanos;

  private TransferBenchmarkHandler(boolean client, long size) {
    this.client = client;
    this.size = size;
  }

  static TransferBenchmarkHandler client(long size) {
    return new TransferBenchmarkHandler(true, size);
  }

  static TransferBenchmarkHandler server() {
    return new TransferBenchmarkHandler(false, 0);
  }

  /** Completes on the client with the duration of both directions. */
  CompletableFuture<Long> nanos() {
    return nanos;
  }

  @Override
  public void channelActive(ChannelHandlerContext ctx) {
    if (client) {
      startNanos = System.nanoTime();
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
    if (received == size && client) {
      nanos.complete(System.nanoTime() - startNanos);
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
      int next = (int) Math.min(unsent, CipherFrameCodec.MAX_PLAINTEXT_BYTES);
      unsent -= next;
      var unused = ctx.write(CHUNK.slice(0, next));
    }
    ctx.flush();
  }
}
