package io.kaiku.webtransport;

import io.kaiku.kernel.bytes.Bytes;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import java.io.IOException;

/**
 * Removes the header from an inbound bidirectional stream, and then removes itself. A stream with
 * another header, such as a second HTTP request, fails with an exception before it yields any data.
 */
final class StreamHeaderDecoder extends ChannelInboundHandlerAdapter {
  /** The signal value of a WebTransport stream, followed by the ID of the only session. */
  static final Bytes HEADER = Bytes.fromHex("404100");

  private static final long SIGNAL = 0x41;

  private final QuicVarint varint = new QuicVarint();
  private boolean signalRead;
  private boolean rejected;

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    ByteBuf in = (ByteBuf) message;
    if (!rejected && readHeader(ctx, in)) {
      ctx.pipeline().remove(this);
      if (in.isReadable()) {
        ctx.fireChannelRead(in);
        return;
      }
    }
    in.release();
    if (!rejected) {
      ctx.read();
    }
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
    if (event == ChannelInputShutdownEvent.INSTANCE && !rejected) {
      reject(ctx, "a stream ended within its header");
    }
  }

  /** Returns whether the header is complete and valid. */
  private boolean readHeader(ChannelHandlerContext ctx, ByteBuf in) {
    for (long value = varint.read(in); value != QuicVarint.INCOMPLETE; value = varint.read(in)) {
      if (value != (signalRead ? WebTransportSession.ID : SIGNAL)) {
        reject(ctx, "a stream does not belong to the WebTransport session");
        return false;
      }
      if (signalRead) {
        return true;
      }
      signalRead = true;
    }
    return false;
  }

  private void reject(ChannelHandlerContext ctx, String reason) {
    rejected = true;
    ctx.fireExceptionCaught(new IOException(reason));
  }
}
