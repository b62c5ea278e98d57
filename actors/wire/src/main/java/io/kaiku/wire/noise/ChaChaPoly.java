package io.kaiku.wire.noise;

import io.kaiku.kernel.crypto.NativeCrypto;
import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.Provider;
import java.security.spec.AlgorithmParameterSpec;
import java.util.function.Supplier;
import javax.crypto.AEADBadTagException;
import javax.crypto.Cipher;
import javax.crypto.SecretKey;
import javax.crypto.spec.IvParameterSpec;
import org.jspecify.annotations.Nullable;

/**
 * The AEAD of all Noise channels of one thread, on the JDK's cipher until there is a native one
 * (Noise, "The ChaChaPoly cipher functions").
 *
 * <p>It holds no key between calls, so the channels of an event loop share one, and an idle channel
 * costs no cipher. Only the thread that uses the channels may use it.
 */
public final class ChaChaPoly {
  static final int TAG_SIZE = 16;
  static final int KEY_SIZE = 32;

  private static final String NAME = "ChaCha20-Poly1305";
  private static final int NONCE_SIZE = 12;
  static final byte[] NO_DATA = new byte[0];

  /** Bytes from which copying them out of the heap costs less than having native code do it. */
  private static final int WORTH_MOVING = 1_024;

  private final Supplier<@Nullable Provider> natives;
  private @Nullable Provider provider;
  private byte[] scratch = NO_DATA;
  private ByteBuffer outside = ByteBuffer.allocate(0);
  private Cipher sealing;
  private Cipher opening;

  /** Throws {@link IllegalStateException} on a JDK without ChaCha20-Poly1305. */
  public ChaChaPoly() {
    this(NativeCrypto::ciphers);
  }

  ChaChaPoly(Supplier<@Nullable Provider> natives) {
    this.natives = natives;
    sealing = newCipher(null);
    opening = newCipher(null);
  }

  /**
   * Encrypts in place; the tag follows the ciphertext.
   *
   * @param associated data that is authenticated and not encrypted
   */
  void seal(SecretKey key, long nonce, byte[] associated, byte[] text, int at, int size) {
    takeNative();
    try {
      sealing.init(Cipher.ENCRYPT_MODE, key, parameters(nonce));
      sealing.updateAAD(associated);
      sealing.doFinal(text, at, size, text, at);
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("ChaCha20-Poly1305 does not encrypt", e);
    }
  }

  /**
   * Decrypts in place what {@link #seal} made; of a forgery nothing is left to be used.
   *
   * @param text ciphertext with its tag, at least {@link #TAG_SIZE} bytes
   * @return false for a forgery
   */
  boolean open(SecretKey key, long nonce, byte[] associated, byte[] text) {
    takeNative();
    try {
      opening.init(Cipher.DECRYPT_MODE, key, parameters(nonce));
      opening.updateAAD(associated);
      if (provider == null || text.length < WORTH_MOVING) {
        opening.doFinal(text, 0, text.length, text, 0);
      } else {
        openOutside(text);
      }
      return true;
    } catch (AEADBadTagException e) {
      return false;
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("ChaCha20-Poly1305 does not decrypt", e);
    }
  }

  /** Native code would copy an array three times, and get memory for it twice. */
  private void openOutside(byte[] text) throws GeneralSecurityException {
    if (outside.capacity() < text.length) {
      outside = ByteBuffer.allocateDirect(NoiseFrameDecoder.MAX_MESSAGE);
    }
    outside.clear().put(text).flip();
    int size = opening.doFinal(outside, outside.duplicate());
    outside.get(0, text, 0, size);
  }

  /** The same in a buffer; native code needs no copy of one outside the heap. */
  void seal(SecretKey key, long nonce, ByteBuf text, int at, int size) {
    takeNative();
    int sealed = size + TAG_SIZE;
    if (provider != null && text.isDirect()) {
      try {
        sealing.init(Cipher.ENCRYPT_MODE, key, parameters(nonce));
        sealing.doFinal(text.nioBuffer(at, size), text.nioBuffer(at, sealed));
      } catch (GeneralSecurityException e) {
        throw new IllegalStateException("ChaCha20-Poly1305 does not encrypt", e);
      }
    } else {
      if (scratch.length < sealed) {
        scratch = new byte[sealed];
      }
      text.getBytes(at, scratch, 0, size);
      seal(key, nonce, NO_DATA, scratch, 0, size);
      text.setBytes(at, scratch, 0, sealed);
    }
  }

  /** 32 zero bits, then the nonce in little-endian order. */
  private static AlgorithmParameterSpec parameters(long nonce) {
    byte[] iv = new byte[NONCE_SIZE];
    for (int i = 0; i < Long.BYTES; i++) {
      iv[Integer.BYTES + i] = (byte) (nonce >>> (Byte.SIZE * i));
    }
    return new IvParameterSpec(iv);
  }

  private void takeNative() {
    if (provider == null) {
      provider = natives.get();
      if (provider != null) {
        sealing = newCipher(provider);
        opening = newCipher(provider);
      }
    }
  }

  private static Cipher newCipher(@Nullable Provider provider) {
    try {
      return provider == null ? Cipher.getInstance(NAME) : Cipher.getInstance(NAME, provider);
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(
          "this JDK has no ChaCha20-Poly1305 cipher: run on one that has the SunJCE provider", e);
    }
  }
}
