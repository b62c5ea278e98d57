package io.kaiku.netty.socket;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.handler.codec.quic.Quic;
import io.netty.handler.codec.quic.QuicTokenHandler;
import java.net.InetSocketAddress;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/**
 * Issues and validates Retry tokens, with which a client proves its address before the server keeps
 * any state (RFC 9000, 8.1.2). Tokens are required only while many handshakes are in progress.
 * Confined to the endpoint's event loop.
 */
final class RetryTokenHandler implements QuicTokenHandler {
  private static final String HMAC = "HmacSHA256";
  private static final int SIGNATURE_BYTES = 16;
  private static final long ROTATION_NANOS = TimeUnit.SECONDS.toNanos(30);

  private final SecureRandom random;
  private final Mac hmac;
  private SecretKeySpec secret;
  private SecretKeySpec previous;
  private long rotatedNanos = System.nanoTime();
  private boolean required;

  RetryTokenHandler(SecureRandom random) {
    this.random = random;
    this.secret = newSecret();
    this.previous = secret;
    try {
      this.hmac = Mac.getInstance(HMAC);
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("this JVM does not provide HMAC-SHA-256", e);
    }
  }

  /** Sets whether a client without a token is sent a Retry. */
  void requireToken(boolean value) {
    required = value;
  }

  @Override
  public boolean writeToken(ByteBuf out, ByteBuf id, InetSocketAddress address) {
    if (required) {
      rotate();
      byte[] original = ByteBufUtil.getBytes(id);
      out.writeBytes(sign(secret, address, original)).writeBytes(original);
    }
    return required;
  }

  /** Returns the offset of the original connection ID within the token, or -1 if it is invalid. */
  @Override
  public int validateToken(ByteBuf token, InetSocketAddress address) {
    if (token.readableBytes() <= SIGNATURE_BYTES || token.readableBytes() > maxTokenLength()) {
      return -1;
    }
    rotate();
    byte[] all = ByteBufUtil.getBytes(token);
    byte[] signature = Arrays.copyOf(all, SIGNATURE_BYTES);
    byte[] original = Arrays.copyOfRange(all, SIGNATURE_BYTES, all.length);
    return MessageDigest.isEqual(signature, sign(secret, address, original))
            || MessageDigest.isEqual(signature, sign(previous, address, original))
        ? SIGNATURE_BYTES
        : -1;
  }

  @Override
  public int maxTokenLength() {
    return SIGNATURE_BYTES + Quic.MAX_CONN_ID_LEN;
  }

  private byte[] sign(SecretKeySpec key, InetSocketAddress address, byte[] original) {
    try {
      hmac.init(key);
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
    hmac.update(address.getAddress().getAddress());
    hmac.update((byte) (address.getPort() >> 8));
    hmac.update((byte) address.getPort());
    return Arrays.copyOf(hmac.doFinal(original), SIGNATURE_BYTES);
  }

  private void rotate() {
    long now = System.nanoTime();
    if (now - rotatedNanos > ROTATION_NANOS) {
      previous = now - rotatedNanos > 2 * ROTATION_NANOS ? newSecret() : secret;
      secret = newSecret();
      rotatedNanos = now;
    }
  }

  private SecretKeySpec newSecret() {
    byte[] bytes = new byte[32];
    random.nextBytes(bytes);
    return new SecretKeySpec(bytes, HMAC);
  }
}
