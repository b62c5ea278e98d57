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

/**
 * Frames bytes as Noise does: a two-byte length followed by the ciphertext, here of the JDK's
 * ChaCha20-Poly1305.
 */
final class CipherFrameCodec extends ChannelDuplexHandler {
  private static final int TAG = 16;

  /** The maximum plaintext size of a frame. */
  static final int MAX_PLAINTEXT_BYTES = 0xffff - TAG;

  private final SecretKeySpec key = new SecretKeySpec(new byte[32], "ChaCha20");
  private final Cipher encryptor = cipher();
  private final Cipher decryptor = cipher();
  private final byte[] out = new byte[MAX_PLAINTEXT_BYTES + TAG];
  private final byte[] in = new byte[Short.BYTES + MAX_PLAINTEXT_BYTES + TAG];
  private int buffered;
  private long sendNonce;
  private long receiveNonce;

  @Override
  public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise)
      throws GeneralSecurityException {
    ByteBuf plain = (ByteBuf) message;
    int size = plain.readableBytes();
    plain.readBytes(out, 0, size);
    plain.release();
    encryptor.init(Cipher.ENCRYPT_MODE, key, nonce(sendNonce++));
    int length = encryptor.doFinal(out, 0, size, out, 0);
    ByteBuf frame = ctx.alloc().directBuffer(Short.BYTES + length);
    var unused = ctx.write(frame.writeShort(length).writeBytes(out, 0, length), promise);
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message)
      throws GeneralSecurityException {
    ByteBuf bytes = (ByteBuf) message;
    while (bytes.isReadable()) {
      int wanted = Short.BYTES + (buffered < Short.BYTES ? 0 : length());
      int next = Math.min(wanted - buffered, bytes.readableBytes());
      bytes.readBytes(in, buffered, next);
      buffered += next;
      if (buffered > Short.BYTES && buffered == Short.BYTES + length()) {
        buffered = 0;
        decryptor.init(Cipher.DECRYPT_MODE, key, nonce(receiveNonce++));
        int size = decryptor.doFinal(in, Short.BYTES, length(), in, Short.BYTES);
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
