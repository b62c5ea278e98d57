package io.kaiku.streams.hostile.harness;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import java.io.ByteArrayOutputStream;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.MessageDigest;
import java.security.interfaces.XECPublicKey;
import java.security.spec.NamedParameterSpec;
import java.security.spec.XECPublicKeySpec;
import java.util.Arrays;
import javax.crypto.Cipher;
import javax.crypto.KeyAgreement;
import javax.crypto.Mac;
import javax.crypto.spec.IvParameterSpec;
import javax.crypto.spec.SecretKeySpec;

/**
 * Noise_XX_25519_ChaChaPoly_SHA256 with the libp2p identity payload (libp2p specs,
 * noise/README.md), built on the JDK's ciphers. Each message is exposed so that a test can corrupt
 * it.
 */
public final class RawNoiseHandshake {
  private static final byte[] NAME =
      "Noise_XX_25519_ChaChaPoly_SHA256".getBytes(java.nio.charset.StandardCharsets.UTF_8);
  private static final String SIGNED = "noise-libp2p-static-key:";
  private static final int TAG = 16;
  private static final int KEY = 32;

  public final KeyPair ephemeral = keys();
  public final KeyPair staticKeys = keys();
  private final byte[] transcript = NAME.clone();
  private byte[] chainingKey = NAME.clone();
  private byte[] hash;
  private byte[] key = new byte[0];
  private long nonce;
  private byte[] remoteEphemeral = new byte[0];
  private byte[] remoteStatic = new byte[0];

  public RawNoiseHandshake() {
    hash = transcript;
    mixHash(new byte[0]);
  }

  /** The cipher for one direction after the handshake. */
  public static final class CipherState {
    private final byte[] key;
    private long nonce;

    private CipherState(byte[] key) {
      this.key = key;
    }

    byte[] seal(byte[] plain, int from, int size) {
      return aead(Cipher.ENCRYPT_MODE, key, nonce++, new byte[0], plain, from, size);
    }

    byte[] open(byte[] sealed) {
      return aead(Cipher.DECRYPT_MODE, key, nonce++, new byte[0], sealed, 0, sealed.length);
    }
  }

  /** Returns a valid identity payload. */
  public byte[] payload(Identity identity) {
    return payload(identity.publicKey().encoded().toArray(), signature(identity, SIGNED));
  }

  /** Returns an identity payload with these two fields. */
  public static byte[] payload(byte[] encodedKey, byte[] signature) {
    return RawProtobuf.message().bytes(1, encodedKey).bytes(2, signature).toArray();
  }

  /** Returns an identity's signature of a prefix followed by the static key. */
  public byte[] signature(Identity identity, String prefix) {
    return identity.sign(Bytes.utf8(prefix).concat(Bytes.wrap(raw(staticKeys)))).toArray();
  }

  /** Writes the initiator's first message. */
  public byte[] first() {
    byte[] e = raw(ephemeral);
    mixHash(e);
    mixHash(new byte[0]);
    return e;
  }

  /** Reads the second message, and returns its payload. */
  public byte[] readSecond(byte[] message) {
    remoteEphemeral = Arrays.copyOf(message, KEY);
    mixHash(remoteEphemeral);
    mixKey(dh(ephemeral, remoteEphemeral));
    remoteStatic = open(Arrays.copyOfRange(message, KEY, 2 * KEY + TAG));
    mixKey(dh(ephemeral, remoteStatic));
    return open(Arrays.copyOfRange(message, 2 * KEY + TAG, message.length));
  }

  /** Writes the third message. */
  public byte[] third(byte[] payload) {
    byte[] s = seal(raw(staticKeys));
    mixKey(dh(staticKeys, remoteEphemeral));
    return join(s, seal(payload));
  }

  /**
   * Writes a third message whose static key is a low-order point, which makes the shared secret
   * zero.
   */
  public byte[] thirdOfLowOrder(byte[] point, byte[] payload) {
    byte[] s = seal(point);
    mixKey(new byte[KEY]);
    return join(s, seal(payload));
  }

  /** Reads the first message as the responder. */
  public void readFirst(byte[] message) {
    remoteEphemeral = Arrays.copyOf(message, KEY);
    mixHash(remoteEphemeral);
    mixHash(new byte[0]);
  }

  /** Writes the responder's message. */
  public byte[] second(byte[] payload) {
    byte[] e = raw(ephemeral);
    mixHash(e);
    mixKey(dh(ephemeral, remoteEphemeral));
    byte[] s = seal(raw(staticKeys));
    mixKey(dh(staticKeys, remoteEphemeral));
    return join(e, s, seal(payload));
  }

  /** Reads the third message. */
  public void readThird(byte[] message) {
    remoteStatic = open(Arrays.copyOf(message, KEY + TAG));
    mixKey(dh(ephemeral, remoteStatic));
    open(Arrays.copyOfRange(message, KEY + TAG, message.length));
  }

  /** Returns the sending ciphers of the initiator and the responder, in this order. */
  public CipherState[] split() {
    byte[][] keys = derive(chainingKey, new byte[0]);
    return new CipherState[] {new CipherState(keys[0]), new CipherState(keys[1])};
  }

  private byte[] seal(byte[] plain) {
    byte[] sealed = aead(Cipher.ENCRYPT_MODE, key, nonce++, hash, plain, 0, plain.length);
    mixHash(sealed);
    return sealed;
  }

  private byte[] open(byte[] sealed) {
    byte[] plain = aead(Cipher.DECRYPT_MODE, key, nonce++, hash, sealed, 0, sealed.length);
    mixHash(sealed);
    return plain;
  }

  private void mixHash(byte[] data) {
    hash = sha256(join(hash, data));
  }

  private void mixKey(byte[] secret) {
    byte[][] keys = derive(chainingKey, secret);
    chainingKey = keys[0];
    key = keys[1];
    nonce = 0;
  }

  private static byte[][] derive(byte[] chainingKey, byte[] input) {
    byte[] temporary = hmac(chainingKey, input);
    byte[] first = hmac(temporary, new byte[] {1});
    return new byte[][] {first, hmac(temporary, join(first, new byte[] {2}))};
  }

  private static byte[] aead(
      int mode, byte[] key, long nonce, byte[] associated, byte[] in, int from, int size) {
    byte[] iv = ByteBuffer.allocate(12).order(ByteOrder.LITTLE_ENDIAN).putLong(4, nonce).array();
    try {
      Cipher cipher = Cipher.getInstance("ChaCha20-Poly1305");
      cipher.init(mode, new SecretKeySpec(key, "ChaCha20"), new IvParameterSpec(iv));
      cipher.updateAAD(associated);
      return cipher.doFinal(in, from, size);
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
  }

  private static byte[] hmac(byte[] key, byte[] data) {
    try {
      Mac mac = Mac.getInstance("HmacSHA256");
      mac.init(new SecretKeySpec(key, "HmacSHA256"));
      return mac.doFinal(data);
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
  }

  private static byte[] sha256(byte[] data) {
    try {
      return MessageDigest.getInstance("SHA-256").digest(data);
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
  }

  private static KeyPair keys() {
    try {
      return KeyPairGenerator.getInstance("X25519").generateKeyPair();
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
  }

  private static byte[] dh(KeyPair own, byte[] other) {
    byte[] reversed = reversed(other);
    reversed[0] &= 0x7f;
    try {
      KeyAgreement agreement = KeyAgreement.getInstance("X25519");
      agreement.init(own.getPrivate());
      agreement.doPhase(
          KeyFactory.getInstance("X25519")
              .generatePublic(
                  new XECPublicKeySpec(NamedParameterSpec.X25519, new BigInteger(1, reversed))),
          true);
      return agreement.generateSecret();
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
  }

  private static byte[] raw(KeyPair pair) {
    byte[] big = ((XECPublicKey) pair.getPublic()).getU().toByteArray();
    byte[] all = new byte[KEY];
    int size = Math.min(KEY, big.length);
    System.arraycopy(big, big.length - size, all, KEY - size, size);
    return reversed(all);
  }

  private static byte[] reversed(byte[] bytes) {
    byte[] out = new byte[bytes.length];
    for (int i = 0; i < bytes.length; i++) {
      out[i] = bytes[bytes.length - 1 - i];
    }
    return out;
  }

  public static byte[] join(byte[]... parts) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    for (byte[] part : parts) {
      out.writeBytes(part);
    }
    return out.toByteArray();
  }
}
