package io.kaiku.lab.bench.floor;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import java.security.GeneralSecurityException;
import java.security.spec.AlgorithmParameterSpec;
import javax.crypto.Cipher;
import javax.crypto.spec.IvParameterSpec;
import javax.crypto.spec.SecretKeySpec;

/** Frames as those of Noise: a length, then what the JDK's ChaCha20-Poly1305 makes of the bytes. */
final class CipherFrameCodec extends ChannelDuplexHandler {
  private static final int TAG = 16;

  /** The most bytes in a frame. */
  static final int MOST = 0xffff - TAG;

  private final SecretKeySpec key = new SecretKeySpec(new byte[32], "ChaCha20");
  private final Cipher sealing = cipher();
  private final Cipher opening = cipher();
  private final byte[] out = new byte[MOST + TAG];
  private final byte[] in = new byte[Short.BYTES + MOST + TAG];
  private int have;
  private long sealed;
  private long opened;

  @Override
  public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise)
      throws GeneralSecurityException {
    ByteBuf plain = (ByteBuf) message;
    int size = plain.readableBytes();
    plain.readBytes(out, 0, size);
    plain.release();
    sealing.init(Cipher.ENCRYPT_MODE, key, nonce(sealed++));
    int length = sealing.doFinal(out, 0, size, out, 0);
    ByteBuf frame = ctx.alloc().directBuffer(Short.BYTES + length);
    var unused = ctx.write(frame.writeShort(length).writeBytes(out, 0, length), promise);
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message)
      throws GeneralSecurityException {
    ByteBuf bytes = (ByteBuf) message;
    while (bytes.isReadable()) {
      int wanted = Short.BYTES + (have < Short.BYTES ? 0 : length());
      int next = Math.min(wanted - have, bytes.readableBytes());
      bytes.readBytes(in, have, next);
      have += next;
      if (have > Short.BYTES && have == Short.BYTES + length()) {
        have = 0;
        opening.init(Cipher.DECRYPT_MODE, key, nonce(opened++));
        int size = opening.doFinal(in, Short.BYTES, length(), in, Short.BYTES);
        ctx.fireChannelRead(Unpooled.wrappedBuffer(in, Short.BYTES, size));
      }
    }
    bytes.release();
  }

  private int length() {
    return ((in[0] & 0xff) << Byte.SIZE) | (in[1] & 0xff);
  }

  private static AlgorithmParameterSpec nonce(long number) {
    return new IvParameterSpec(
        Unpooled.buffer(Integer.BYTES + Long.BYTES).writeInt(0).writeLongLE(number).array());
  }

  private static Cipher cipher() {
    try {
      return Cipher.getInstance("ChaCha20-Poly1305");
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("this JDK has no ChaCha20-Poly1305", e);
    }
  }
}
