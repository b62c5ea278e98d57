package io.kaiku.netty.websocket;

import io.kaiku.netty.connection.RawConnection;
import io.kaiku.netty.engine.Channels;
import io.kaiku.wire.WireException;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import io.netty.util.ReferenceCountUtil;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.ClosedChannelException;
import java.util.concurrent.ThreadLocalRandom;
import javax.net.ssl.SSLException;

/**
 * The frames of an open WebSocket (RFC 6455, sections 5 and 7), which carry bytes and no messages:
 * what is written becomes a frame of its own, and what arrives is handed on as it comes, within the
 * buffer that brought it. So nothing waits for the end of a frame, and their length costs nothing.
 */
final class WebSocketFrameCodec extends ChannelDuplexHandler {
  private static final int CONTINUATION = 0;
  private static final int TEXT = 1;
  private static final int BINARY = 2;
  private static final int CLOSE = 8;
  private static final int PING = 9;
  private static final int PONG = 10;

  /** The first byte: it is the last frame of its message. */
  private static final int FINAL = 0x80;

  /** The second byte: a key follows. */
  private static final int MASKED = 0x80;

  private static final int MAX_CONTROL = 125;
  private static final int SHORT_LENGTH = 126;
  private static final int LONG_LENGTH = 127;
  private static final int MAX_HEADER = 14;

  private static final int NORMAL = 1_000;
  private static final int PROTOCOL_ERROR = 1_002;
  private static final int UNSUPPORTED = 1_003;

  private final boolean client;
  private final ByteBuf header = Unpooled.buffer(MAX_HEADER, MAX_HEADER);
  private final ByteBuf control = Unpooled.buffer(0, MAX_CONTROL);

  /** Of the frame that is being read, if its header is complete. */
  private int opcode = -1;

  private long left;
  private int mask;

  /** Whether the message goes on with the next frame. */
  private boolean continues;

  private boolean ponged;
  private boolean endSent;
  private boolean over;

  /**
   * The frames of one end.
   *
   * @param client whether this end has dialed, and so masks what it sends
   */
  WebSocketFrameCodec(boolean client) {
    this.client = client;
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    if (!(message instanceof ByteBuf in)) {
      ReferenceCountUtil.release(message); // the end of the HTTP message that has opened it
      return;
    }
    try {
      while (!over && (opcode >= 0 || readHeader(in))) {
        readPayload(ctx, in);
        if (left > 0) {
          return;
        }
        opcode = -1;
      }
    } catch (WireException violation) {
      over = true;
      end(ctx, opcode == TEXT ? UNSUPPORTED : PROTOCOL_ERROR);
      ctx.fireExceptionCaught(violation);
    } finally {
      in.release();
    }
  }

  @Override
  public void channelReadComplete(ChannelHandlerContext ctx) {
    if (ponged) {
      ponged = false;
      ctx.flush();
    }
    ctx.fireChannelReadComplete();
  }

  @Override
  public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise) {
    if (!(message instanceof ByteBuf out) || !out.isReadable()) {
      Channels.unwatched(ctx.write(message, promise));
    } else if (endSent) {
      out.release();
      promise.tryFailure(new ClosedChannelException());
    } else {
      write(ctx, BINARY, out, promise);
    }
  }

  /** There is no closing one direction of a WebSocket: who hears the end closes it. */
  @Override
  public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
    if (event == RawConnection.EndOfPipe.MARK) {
      end(ctx, NORMAL);
    } else {
      ctx.fireUserEventTriggered(event);
    }
  }

  @Override
  public void close(ChannelHandlerContext ctx, ChannelPromise promise) {
    end(ctx, NORMAL);
    Channels.unwatched(ctx.close(promise));
  }

  /** What TLS has to say comes as a fault of a decoder. */
  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    ctx.fireExceptionCaught(cause.getCause() instanceof SSLException tls ? tls : cause);
  }

  /** Returns whether it is complete. */
  private boolean readHeader(ByteBuf in) throws WireException {
    while (header.readableBytes() < headerSize()) {
      if (!in.isReadable()) {
        return false;
      }
      header.writeByte(in.readByte());
    }
    int first = header.readUnsignedByte();
    int second = header.readUnsignedByte();
    int length = second & ~MASKED;
    left =
        switch (length) {
          case SHORT_LENGTH -> header.readUnsignedShort();
          case LONG_LENGTH -> header.readLong();
          default -> length;
        };
    boolean masked = (second & MASKED) != 0;
    mask = masked ? header.readInt() : 0;
    header.clear();
    opcode = first & ~FINAL;
    check((first & FINAL) != 0, masked);
    return true;
  }

  private int headerSize() {
    if (header.readableBytes() < 2) {
      return 2;
    }
    int second = header.getUnsignedByte(1);
    int lengthSize =
        switch (second & ~MASKED) {
          case SHORT_LENGTH -> Short.BYTES;
          case LONG_LENGTH -> Long.BYTES;
          default -> 0;
        };
    return 2 + lengthSize + ((second & MASKED) != 0 ? Integer.BYTES : 0);
  }

  private void check(boolean last, boolean masked) throws WireException {
    require(masked != client, "a frame is " + (client ? "" : "not ") + "masked");
    require(left >= 0, "a frame has a negative length");
    switch (opcode) {
      case CONTINUATION, BINARY -> {
        require(continues == (opcode == CONTINUATION), "the frames of a message are out of order");
        continues = !last;
      }
      case CLOSE, PING, PONG ->
          require(last && left <= MAX_CONTROL, "a control frame is too long or in parts");
      case TEXT -> require(false, "a frame has text, and libp2p knows none");
      default -> require(false, "a frame is of the unknown kind " + opcode);
    }
  }

  private void readPayload(ChannelHandlerContext ctx, ByteBuf in) {
    int size = (int) Math.min(left, in.readableBytes());
    if (!client) {
      mask = xor(in, size, mask);
    }
    left -= size;
    if (opcode <= BINARY) {
      if (size > 0) {
        ctx.fireChannelRead(in.readRetainedSlice(size));
      }
      return;
    }
    control.writeBytes(in, size);
    if (left == 0) {
      obey(ctx);
      control.clear();
    }
  }

  /** Who pings and does not read gets no more pongs than the socket takes. */
  private void obey(ChannelHandlerContext ctx) {
    if (opcode == PING && !endSent && ctx.channel().isWritable()) {
      write(ctx, PONG, ctx.alloc().ioBuffer().writeBytes(control), ctx.newPromise());
      ponged = true;
    } else if (opcode == CLOSE) {
      over = true;
      end(ctx, NORMAL);
      Channels.close(ctx);
    }
  }

  private void end(ChannelHandlerContext ctx, int status) {
    if (!endSent) {
      endSent = true;
      write(ctx, CLOSE, ctx.alloc().ioBuffer().writeShort(status), ctx.newPromise());
      ctx.flush();
    }
  }

  private void write(ChannelHandlerContext ctx, int kind, ByteBuf payload, ChannelPromise promise) {
    int size = payload.readableBytes();
    int masked = client ? MASKED : 0;
    ByteBuf head = ctx.alloc().ioBuffer(MAX_HEADER).writeByte(FINAL | kind);
    if (size <= MAX_CONTROL) {
      head.writeByte(masked | size);
    } else if (size <= 0xffff) {
      head.writeByte(masked | SHORT_LENGTH).writeShort(size);
    } else {
      head.writeByte(masked | LONG_LENGTH).writeLong(size);
    }
    if (client) {
      int key = ThreadLocalRandom.current().nextInt();
      head.writeInt(key);
      xor(payload, size, key);
    }
    Channels.unwatched(ctx.write(head));
    Channels.unwatched(ctx.write(payload, promise));
  }

  /**
   * Masks bytes where they lie, or takes their mask away.
   *
   * @return the key as it goes on behind them
   */
  private static int xor(ByteBuf bytes, int size, int key) {
    int next = key;
    for (ByteBuffer part : bytes.nioBuffers(bytes.readerIndex(), size)) {
      part.order(ByteOrder.BIG_ENDIAN);
      long twice = ((long) next << Integer.SIZE) | Integer.toUnsignedLong(next);
      int at = part.position();
      for (; part.limit() - at >= Long.BYTES; at += Long.BYTES) {
        part.putLong(at, part.getLong(at) ^ twice);
      }
      for (; at < part.limit(); at++) {
        next = Integer.rotateLeft(next, Byte.SIZE);
        part.put(at, (byte) (part.get(at) ^ next));
      }
    }
    return next;
  }

  private static void require(boolean holds, String otherwise) throws WireException {
    if (!holds) {
      throw new WireException(WireException.Fault.MALFORMED_WEBSOCKET, otherwise);
    }
  }
}
