package io.kaiku.netty.socket;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.net.Role;
import io.kaiku.netty.engine.Channels;
import io.kaiku.wire.WireException;
import io.kaiku.wire.pnet.NetworkKey;
import io.kaiku.wire.pnet.PskCipher;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import java.io.IOException;
import java.security.SecureRandom;
import java.util.List;
import java.util.function.Supplier;

/**
 * The first handler of a connection of a private network: decrypts what comes and encrypts what
 * goes. When the key of the connection is taken back nothing passes any more, and it ends.
 */
final class PrivateNetworkHandler extends ChannelDuplexHandler {
  private static final SecureRandom RANDOM = new SecureRandom();

  private final Supplier<List<NetworkKey>> keys;
  private final PskCipher pipe;

  /**
   * One end of a connection.
   *
   * @param keys those that are valid now, at least one
   */
  PrivateNetworkHandler(Role role, Supplier<List<NetworkKey>> keys) {
    this.keys = keys;
    this.pipe = new PskCipher(role, keys.get(), RANDOM);
  }

  @Override
  public void handlerAdded(ChannelHandlerContext ctx) {
    Channels.unwatched(ctx.writeAndFlush(Unpooled.wrappedBuffer(pipe.nonce().toArray())));
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    ByteBuf in = (ByteBuf) message;
    Bytes before;
    try {
      before = pipe.decrypt(in);
    } catch (WireException foreign) {
      in.release();
      ctx.fireExceptionCaught(foreign);
      return;
    }
    if (isTakenBack()) {
      in.release();
      end(ctx);
      return;
    }
    if (!before.isEmpty()) {
      ctx.fireChannelRead(Unpooled.wrappedBuffer(before.toArray()));
    }
    ctx.fireChannelRead(in);
  }

  @Override
  public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise) {
    ByteBuf out = (ByteBuf) message;
    if (isTakenBack()) {
      out.release();
      promise.tryFailure(takenBack());
      end(ctx);
      return;
    }
    pipe.encrypt(out);
    Channels.unwatched(ctx.write(out, promise));
  }

  private boolean isTakenBack() {
    NetworkKey key = pipe.key();
    return key != null && !keys.get().contains(key);
  }

  private static void end(ChannelHandlerContext ctx) {
    ctx.fireExceptionCaught(takenBack());
  }

  private static IOException takenBack() {
    return new IOException("its network key is not valid any more");
  }
}
