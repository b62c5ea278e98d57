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
 * The tokens by which dialers show that they receive what is sent to their address, before there is
 * any state for them (RFC 9000, 8.1.2). They are asked for only when many handshakes are under way.
 * Belongs to the event loop of its socket.
 */
final class RetryTokenHandler implements QuicTokenHandler {
  private static final String HMAC = "HmacSHA256";
  private static final int SIGNATURE = 16;
  private static final long ROTATION_NANOS = TimeUnit.SECONDS.toNanos(30);

  private final SecureRandom random;
  private final Mac hmac;
  private SecretKeySpec secret;
  private SecretKeySpec previous;
  private long rotatedNanos = System.nanoTime();
  private boolean demanded;

  RetryTokenHandler(SecureRandom random) {
    this.random = random;
    this.secret = newSecret();
    this.previous = secret;
    try {
      this.hmac = Mac.getInstance(HMAC);
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("this Java has no HMAC-SHA-256", e);
    }
  }

  /** Whether who comes next without a token has to ask again with one. */
  void demand(boolean fromNowOn) {
    demanded = fromNowOn;
  }

  @Override
  public boolean writeToken(ByteBuf out, ByteBuf id, InetSocketAddress address) {
    if (demanded) {
      rotate();
      byte[] original = ByteBufUtil.getBytes(id);
      out.writeBytes(sign(secret, address, original)).writeBytes(original);
    }
    return demanded;
  }

  /** The offset behind the signature, where the original connection id begins; -1 if forged. */
  @Override
  public int validateToken(ByteBuf token, InetSocketAddress address) {
    if (token.readableBytes() <= SIGNATURE || token.readableBytes() > maxTokenLength()) {
      return -1;
    }
    rotate();
    byte[] all = ByteBufUtil.getBytes(token);
    byte[] signature = Arrays.copyOf(all, SIGNATURE);
    byte[] original = Arrays.copyOfRange(all, SIGNATURE, all.length);
    return MessageDigest.isEqual(signature, sign(secret, address, original))
            || MessageDigest.isEqual(signature, sign(previous, address, original))
        ? SIGNATURE
        : -1;
  }

  @Override
  public int maxTokenLength() {
    return SIGNATURE + Quic.MAX_CONN_ID_LEN;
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
    return Arrays.copyOf(hmac.doFinal(original), SIGNATURE);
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
