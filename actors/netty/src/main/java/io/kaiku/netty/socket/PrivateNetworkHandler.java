package io.kaiku.netty.socket;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.net.Role;
import io.kaiku.netty.engine.ChannelOperations;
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
 * Encrypts and decrypts a connection with the pre-shared key of a private network (libp2p specs:
 * pnet). If the connection's key is revoked, the next read or write fails the connection.
 */
final class PrivateNetworkHandler extends ChannelDuplexHandler {
  private static final SecureRandom RANDOM = new SecureRandom();

  private final Supplier<List<NetworkKey>> keys;
  private final PskCipher cipher;

  /**
   * Creates the handler for one connection.
   *
   * @param keys supplies the currently valid keys; at least one
   */
  PrivateNetworkHandler(Role role, Supplier<List<NetworkKey>> keys) {
    this.keys = keys;
    this.cipher = new PskCipher(role, keys.get(), RANDOM);
  }

  @Override
  public void handlerAdded(ChannelHandlerContext ctx) {
    ChannelOperations.ignoreResult(
        ctx.writeAndFlush(Unpooled.wrappedBuffer(cipher.nonce().toArray())));
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    ByteBuf in = (ByteBuf) message;
    Bytes before;
    try {
      before = cipher.decrypt(in);
    } catch (WireException wrongKey) {
      in.release();
      ctx.fireExceptionCaught(wrongKey);
      return;
    }
    if (isKeyRevoked()) {
      in.release();
      failConnection(ctx);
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
    if (isKeyRevoked()) {
      out.release();
      promise.tryFailure(keyRevoked());
      failConnection(ctx);
      return;
    }
    cipher.encrypt(out);
    ChannelOperations.ignoreResult(ctx.write(out, promise));
  }

  private boolean isKeyRevoked() {
    NetworkKey key = cipher.key();
    return key != null && !keys.get().contains(key);
  }

  private static void failConnection(ChannelHandlerContext ctx) {
    ctx.fireExceptionCaught(keyRevoked());
  }

  private static IOException keyRevoked() {
    return new IOException("the connection's network key has been revoked");
  }
}
