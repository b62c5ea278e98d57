package io.kaiku.netty.websocket;

import io.kaiku.netty.connection.RawConnection;
import io.kaiku.netty.engine.ChannelOperations;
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
 * Carries a byte stream in WebSocket frames (RFC 6455, sections 5 and 7). Each write becomes one
 * binary frame. Received payload is forwarded immediately as a slice of the input buffer, without
 * waiting for the end of its frame, so large frames need no memory and no size limit.
 */
final class WebSocketFrameCodec extends ChannelDuplexHandler {
  private static final int CONTINUATION = 0;
  private static final int TEXT = 1;
  private static final int BINARY = 2;
  private static final int CLOSE = 8;
  private static final int PING = 9;
  private static final int PONG = 10;

  /** The FIN bit in the first header byte. */
  private static final int FINAL = 0x80;

  /** The MASK bit in the second header byte. */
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

  /** Opcode of the frame being read, or -1 while its header is incomplete. */
  private int opcode = -1;

  private long remaining;
  private int mask;

  /** Whether the next data frame must be a continuation frame. */
  private boolean inFragmentedMessage;

  private boolean pongPending;
  private boolean closeSent;
  private boolean done;

  /**
   * Creates the codec for one side of a connection.
   *
   * @param client whether this side dialed, and therefore masks the frames that it sends
   */
  WebSocketFrameCodec(boolean client) {
    this.client = client;
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    if (!(message instanceof ByteBuf in)) {
      ReferenceCountUtil.release(message); // the LastHttpContent of the opening handshake
      return;
    }
    try {
      while (!done && (opcode >= 0 || readHeader(in))) {
        readPayload(ctx, in);
        if (remaining > 0) {
          return;
        }
        opcode = -1;
      }
    } catch (WireException violation) {
      done = true;
      sendClose(ctx, opcode == TEXT ? UNSUPPORTED : PROTOCOL_ERROR);
      ctx.fireExceptionCaught(violation);
    } finally {
      in.release();
    }
  }

  @Override
  public void channelReadComplete(ChannelHandlerContext ctx) {
    if (pongPending) {
      pongPending = false;
      ctx.flush();
    }
    ctx.fireChannelReadComplete();
  }

  @Override
  public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise) {
    if (!(message instanceof ByteBuf out) || !out.isReadable()) {
      ChannelOperations.ignoreResult(ctx.write(message, promise));
    } else if (closeSent) {
      out.release();
      promise.tryFailure(new ClosedChannelException());
    } else {
      write(ctx, BINARY, out, promise);
    }
  }

  /**
   * Turns a half-close into a Close frame. WebSockets have no half-close; the receiver closes
   * fully.
   */
  @Override
  public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
    if (event == RawConnection.OutputShutdown.INSTANCE) {
      sendClose(ctx, NORMAL);
    } else {
      ctx.fireUserEventTriggered(event);
    }
  }

  @Override
  public void close(ChannelHandlerContext ctx, ChannelPromise promise) {
    sendClose(ctx, NORMAL);
    ChannelOperations.ignoreResult(ctx.close(promise));
  }

  /** Unwraps TLS errors, which arrive wrapped in a decoder exception. */
  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    ctx.fireExceptionCaught(cause.getCause() instanceof SSLException tls ? tls : cause);
  }

  /** Reads header bytes, and returns whether the header is complete. */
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
    remaining =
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
    require(remaining >= 0, "a frame has a negative length");
    switch (opcode) {
      case CONTINUATION, BINARY -> {
        require(
            inFragmentedMessage == (opcode == CONTINUATION),
            "the frames of a message are out of order");
        inFragmentedMessage = !last;
      }
      case CLOSE, PING, PONG ->
          require(last && remaining <= MAX_CONTROL, "a control frame is too long or fragmented");
      case TEXT -> require(false, "text frames are not allowed in libp2p");
      default -> require(false, "a frame has the unknown opcode " + opcode);
    }
  }

  private void readPayload(ChannelHandlerContext ctx, ByteBuf in) {
    int size = (int) Math.min(remaining, in.readableBytes());
    if (!client) {
      mask = xor(in, size, mask);
    }
    remaining -= size;
    if (opcode <= BINARY) {
      if (size > 0) {
        ctx.fireChannelRead(in.readRetainedSlice(size));
      }
      return;
    }
    control.writeBytes(in, size);
    if (remaining == 0) {
      handleControlFrame(ctx);
      control.clear();
    }
  }

  /**
   * Handles a Ping or Close frame. Pongs are dropped while the channel is unwritable, so a peer
   * that pings without reading cannot exhaust memory.
   */
  private void handleControlFrame(ChannelHandlerContext ctx) {
    if (opcode == PING && !closeSent && ctx.channel().isWritable()) {
      write(ctx, PONG, ctx.alloc().ioBuffer().writeBytes(control), ctx.newPromise());
      pongPending = true;
    } else if (opcode == CLOSE) {
      done = true;
      sendClose(ctx, NORMAL);
      ChannelOperations.close(ctx);
    }
  }

  private void sendClose(ChannelHandlerContext ctx, int status) {
    if (!closeSent) {
      closeSent = true;
      write(ctx, CLOSE, ctx.alloc().ioBuffer().writeShort(status), ctx.newPromise());
      ctx.flush();
    }
  }

  private void write(
      ChannelHandlerContext ctx, int frameOpcode, ByteBuf payload, ChannelPromise promise) {
    int size = payload.readableBytes();
    int masked = client ? MASKED : 0;
    ByteBuf head = ctx.alloc().ioBuffer(MAX_HEADER).writeByte(FINAL | frameOpcode);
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
    ChannelOperations.ignoreResult(ctx.write(head));
    ChannelOperations.ignoreResult(ctx.write(payload, promise));
  }

  /**
   * Masks or unmasks bytes in place.
   *
   * @return the key, rotated for the bytes that follow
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

  private static void require(boolean condition, String problem) throws WireException {
    if (!condition) {
      throw new WireException(WireException.Fault.MALFORMED_WEBSOCKET, problem);
    }
  }
}
