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
 * The ChaCha20-Poly1305 engine for all Noise channels of one event loop (Noise, "The ChaChaPoly
 * cipher functions"). It uses the JDK's cipher until a native provider has been loaded.
 *
 * <p>The cipher is initialized with a key and nonce for each message, so channels can share one
 * engine, and an idle channel needs no cipher of its own. Not thread-safe.
 */
public final class ChaChaPoly {
  static final int TAG_SIZE = 16;
  static final int KEY_SIZE = 32;

  private static final String NAME = "ChaCha20-Poly1305";
  private static final int NONCE_SIZE = 12;
  static final byte[] NO_DATA = new byte[0];

  /**
   * The size from which decrypting in a direct buffer is faster than passing an array to native
   * code.
   */
  private static final int DIRECT_BUFFER_THRESHOLD = 1_024;

  private final Supplier<@Nullable Provider> nativeProvider;
  private @Nullable Provider provider;
  private byte[] scratch = NO_DATA;
  private ByteBuffer directBuffer = ByteBuffer.allocate(0);
  private Cipher encryptor;
  private Cipher decryptor;

  /**
   * Creates an engine.
   *
   * @throws IllegalStateException if the JDK has no ChaCha20-Poly1305 cipher
   */
  public ChaChaPoly() {
    this(NativeCrypto::ciphers);
  }

  ChaChaPoly(Supplier<@Nullable Provider> nativeProvider) {
    this.nativeProvider = nativeProvider;
    encryptor = newCipher(null);
    decryptor = newCipher(null);
  }

  /**
   * Encrypts in place and writes the tag after the ciphertext.
   *
   * @param associated data that is authenticated but not encrypted
   */
  void seal(SecretKey key, long nonce, byte[] associated, byte[] text, int at, int size) {
    switchToNativeIfLoaded();
    try {
      encryptor.init(Cipher.ENCRYPT_MODE, key, parameters(nonce));
      encryptor.updateAAD(associated);
      encryptor.doFinal(text, at, size, text, at);
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("ChaCha20-Poly1305 encryption failed", e);
    }
  }

  /**
   * Decrypts in place. If authentication fails, the contents of {@code text} must not be used.
   *
   * @param text the ciphertext followed by its tag, at least {@link #TAG_SIZE} bytes
   * @return false if authentication failed
   */
  boolean open(SecretKey key, long nonce, byte[] associated, byte[] text) {
    switchToNativeIfLoaded();
    try {
      decryptor.init(Cipher.DECRYPT_MODE, key, parameters(nonce));
      decryptor.updateAAD(associated);
      if (provider == null || text.length < DIRECT_BUFFER_THRESHOLD) {
        decryptor.doFinal(text, 0, text.length, text, 0);
      } else {
        openDirect(text);
      }
      return true;
    } catch (AEADBadTagException e) {
      return false;
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("ChaCha20-Poly1305 decryption failed", e);
    }
  }

  /**
   * Decrypts through a direct buffer. For an array, the native provider would make three copies and
   * two allocations.
   */
  private void openDirect(byte[] text) throws GeneralSecurityException {
    if (directBuffer.capacity() < text.length) {
      directBuffer = ByteBuffer.allocateDirect(NoiseFrameDecoder.MAX_MESSAGE);
    }
    directBuffer.clear().put(text).flip();
    int size = decryptor.doFinal(directBuffer, directBuffer.duplicate());
    directBuffer.get(0, text, 0, size);
  }

  /**
   * Encrypts in place in a buffer. The native provider encrypts a direct buffer without copying.
   */
  void seal(SecretKey key, long nonce, ByteBuf text, int at, int size) {
    switchToNativeIfLoaded();
    int sealed = size + TAG_SIZE;
    if (provider != null && text.isDirect()) {
      try {
        encryptor.init(Cipher.ENCRYPT_MODE, key, parameters(nonce));
        encryptor.doFinal(text.nioBuffer(at, size), text.nioBuffer(at, sealed));
      } catch (GeneralSecurityException e) {
        throw new IllegalStateException("ChaCha20-Poly1305 encryption failed", e);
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

  /** Returns the IV: 32 zero bits followed by the nonce in little-endian order. */
  private static AlgorithmParameterSpec parameters(long nonce) {
    byte[] iv = new byte[NONCE_SIZE];
    for (int i = 0; i < Long.BYTES; i++) {
      iv[Integer.BYTES + i] = (byte) (nonce >>> (Byte.SIZE * i));
    }
    return new IvParameterSpec(iv);
  }

  private void switchToNativeIfLoaded() {
    if (provider == null) {
      provider = nativeProvider.get();
      if (provider != null) {
        encryptor = newCipher(provider);
        decryptor = newCipher(provider);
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
