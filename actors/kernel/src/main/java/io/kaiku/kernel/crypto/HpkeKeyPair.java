package io.kaiku.kernel.crypto;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.util.random.RandomGenerator;
import org.bouncycastle.crypto.AsymmetricCipherKeyPair;
import org.bouncycastle.crypto.InvalidCipherTextException;
import org.bouncycastle.crypto.hpke.HPKE;

/**
 * A key pair for single messages in HPKE's base mode (RFC 9180), with X25519, HKDF-SHA256 and
 * ChaCha20-Poly1305. Thread-safe.
 */
public final class HpkeKeyPair {
  /** The size of a public key, and of the randomness for a key pair. */
  public static final int KEY_BYTES = 32;

  /** What sealing adds to a message: the encapsulated key before it, and a tag after it. */
  public static final int OVERHEAD_BYTES = KEY_BYTES + 16;

  private final AsymmetricCipherKeyPair pair;

  /** Derives a key pair from at least {@value #KEY_BYTES} secret random bytes. */
  public HpkeKeyPair(Bytes secret) {
    this.pair = suite().deriveKeyPair(secret.toArray());
  }

  public Bytes publicKey() {
    return Bytes.wrap(suite().serializePublicKey(pair.getPublic()));
  }

  /**
   * Encrypts a message to a public key.
   *
   * @param info names the purpose, as {@code associated} names the context; {@link #open} needs
   *     both
   * @param random a secure source for the ephemeral key
   * @throws MalformedException if the public key is invalid
   */
  public static Bytes seal(
      Bytes publicKey, Bytes info, Bytes associated, Bytes message, RandomGenerator random)
      throws MalformedException {
    byte[] ephemeral = new byte[KEY_BYTES];
    random.nextBytes(ephemeral);
    HPKE suite = suite();
    try {
      var context =
          suite.setupBaseS(
              suite.deserializePublicKey(publicKey.toArray()),
              info.toArray(),
              suite.deriveKeyPair(ephemeral));
      return Bytes.wrap(context.getEncapsulation())
          .concat(Bytes.wrap(context.seal(associated.toArray(), message.toArray())));
    } catch (InvalidCipherTextException | IllegalArgumentException | IllegalStateException e) {
      throw new MalformedException("the public key is not a usable X25519 key", e);
    }
  }

  /** Decrypts and authenticates a message. */
  public Bytes open(Bytes info, Bytes associated, Bytes sealed) throws MalformedException {
    if (sealed.size() < OVERHEAD_BYTES) {
      throw new MalformedException("the encrypted message is truncated");
    }
    try {
      return Bytes.wrap(
          suite()
              .setupBaseR(sealed.slice(0, KEY_BYTES).toArray(), pair, info.toArray())
              .open(associated.toArray(), sealed.slice(KEY_BYTES).toArray()));
    } catch (InvalidCipherTextException | IllegalArgumentException | IllegalStateException e) {
      throw new MalformedException(
          "the message was altered, or encrypted for another key or context", e);
    }
  }

  /** Returns a new instance, because one is not thread-safe. */
  private static HPKE suite() {
    return new HPKE(
        HPKE.mode_base, HPKE.kem_X25519_SHA256, HPKE.kdf_HKDF_SHA256, HPKE.aead_CHACHA20_POLY1305);
  }
}
