package io.kaiku.kernel.crypto;

import io.kaiku.kernel.bytes.Bytes;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** Computes SHA2-256 with the JDK's provider. */
public final class Sha256 {
  /** A digest that no thread is using. Creating one allocates more than a small event has. */
  private static final AtomicReference<@Nullable MessageDigest> SPARE = new AtomicReference<>();

  private Sha256() {}

  /** Returns the 32-byte digest of a message. */
  public static Bytes of(Bytes message) {
    MessageDigest spare = SPARE.getAndSet(null);
    MessageDigest digest = spare == null ? create() : spare;
    digest.update(message.array(), message.offset(), message.size());
    byte[] hash = digest.digest();
    SPARE.lazySet(digest);
    return Bytes.wrap(hash);
  }

  private static MessageDigest create() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("this Java platform has no SHA-256", e);
    }
  }
}
