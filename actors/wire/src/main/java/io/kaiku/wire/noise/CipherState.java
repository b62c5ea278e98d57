package io.kaiku.wire.noise;

import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.Fault;
import io.netty.buffer.ByteBuf;
import javax.crypto.SecretKey;
import javax.crypto.spec.SecretKeySpec;

/**
 * A key and the nonce of its next message (Noise, "The CipherState object").
 *
 * <p>The nonce advances only after a successful encryption or decryption, and never wraps around.
 */
final class CipherState {
  /** The nonce 2<sup>64</sup>-1, which the specification reserves. */
  private static final long RESERVED_NONCE = -1;

  private final ChaChaPoly cipher;
  private final SecretKey key;
  private long nonce;

  CipherState(ChaChaPoly cipher, byte[] key) {
    this(cipher, key, 0);
  }

  CipherState(ChaChaPoly cipher, byte[] key, long nonce) {
    this.cipher = cipher;
    this.key = new SecretKeySpec(key, 0, ChaChaPoly.KEY_SIZE, "ChaCha20");
    this.nonce = nonce;
  }

  /** Encrypts in place and writes the tag after the ciphertext. */
  void seal(ByteBuf text, int at, int size) throws WireException {
    checkNonce();
    cipher.seal(key, nonce, text, at, size);
    nonce++;
  }

  void seal(byte[] associated, byte[] text, int at, int size) throws WireException {
    checkNonce();
    cipher.seal(key, nonce, associated, text, at, size);
    nonce++;
  }

  /** Authenticates and decrypts in place. The last 16 bytes of {@code text} are the tag. */
  void open(byte[] associated, byte[] text) throws WireException {
    checkNonce();
    if (!cipher.open(key, nonce, associated, text)) {
      throw new WireException(
          Fault.FORGED_RECORD,
          "noise: message " + Long.toUnsignedString(nonce) + " failed authentication");
    }
    nonce++;
  }

  long nonce() {
    return nonce;
  }

  private void checkNonce() throws WireException {
    if (nonce == RESERVED_NONCE) {
      throw new WireException(
          Fault.KEY_EXHAUSTED, "noise: the key has encrypted 2^64-1 messages; connect again");
    }
  }
}
