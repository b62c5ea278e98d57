package io.kaiku.wire.quic;

import io.kaiku.kernel.bytes.Bytes;
import java.security.GeneralSecurityException;
import java.util.Arrays;
import javax.crypto.Cipher;
import javax.crypto.Mac;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.SecretKeySpec;

/**
 * Builds the packet that rejects a QUIC connection without allocating state for it: an Initial
 * packet that contains only a CONNECTION_CLOSE frame with the error CONNECTION_REFUSED (RFC 9000,
 * section 10.2.3). Its keys are derived from the client's packet and involve no secret (RFC 9001,
 * section 5.2).
 */
public final class ConnectionRefusedPacket {
  private static final Bytes SALT = Bytes.fromHex("38762cf7f55934b34d179ae6a4c80cadccbb7f0a");
  private static final int TAG_SIZE = 16;

  /**
   * A CONNECTION_CLOSE frame with the error CONNECTION_REFUSED, frame type 0 and no reason phrase.
   */
  private static final byte[] FRAME = {0x1c, 0x02, 0x00, 0x00};

  private ConnectionRefusedPacket() {}

  /**
   * Returns the response to a QUIC version 1 Initial packet.
   *
   * @param destinationId the Destination Connection ID of the client's packet
   * @param sourceId the Source Connection ID of the client's packet
   */
  public static Bytes of(Bytes destinationId, Bytes sourceId) {
    byte[] secret = expand(hmac(SALT.toArray(), destinationId.toArray()), "server in", 32);
    byte[] packet = header(destinationId, sourceId);
    int numberAt = packet.length - FRAME.length - TAG_SIZE - 1;
    byte[] associated = Arrays.copyOf(packet, numberAt + 1);
    try {
      Cipher aead = Cipher.getInstance("AES/GCM/NoPadding");
      aead.init(
          Cipher.ENCRYPT_MODE,
          new SecretKeySpec(expand(secret, "quic key", 16), "AES"),
          new GCMParameterSpec(8 * TAG_SIZE, expand(secret, "quic iv", 12)));
      aead.updateAAD(associated);
      aead.doFinal(FRAME, 0, FRAME.length, packet, numberAt + 1);

      Cipher mask = Cipher.getInstance("AES/ECB/NoPadding");
      mask.init(Cipher.ENCRYPT_MODE, new SecretKeySpec(expand(secret, "quic hp", 16), "AES"));
      byte[] masked = mask.doFinal(packet, numberAt + 4, 16);
      packet[0] ^= (byte) (masked[0] & 0x0f);
      packet[numberAt] ^= masked[1];
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("this JDK has no AES-GCM", e);
    }
    return Bytes.wrap(packet);
  }

  /**
   * Returns the header followed by space for the payload. The packet number is a single zero byte.
   */
  private static byte[] header(Bytes destinationId, Bytes sourceId) {
    int length = 1 + FRAME.length + TAG_SIZE;
    return Bytes.join(
            Bytes.wrap(new byte[] {(byte) 0xc0, 0, 0, 0, 1, (byte) sourceId.size()}),
            sourceId,
            Bytes.wrap(new byte[] {(byte) destinationId.size()}),
            destinationId,
            Bytes.wrap(new byte[] {0, (byte) length}),
            Bytes.wrap(new byte[length]))
        .toArray();
  }

  /** Computes HKDF-Expand-Label of TLS 1.3, for outputs of at most 32 bytes. */
  static byte[] expand(byte[] secret, String label, int size) {
    Bytes name = Bytes.utf8("tls13 " + label);
    Bytes info =
        Bytes.join(
            Bytes.wrap(new byte[] {0, (byte) size, (byte) name.size()}),
            name,
            Bytes.wrap(new byte[] {0, 1}));
    return Arrays.copyOf(hmac(secret, info.toArray()), size);
  }

  static byte[] hmac(byte[] key, byte[] data) {
    try {
      Mac mac = Mac.getInstance("HmacSHA256");
      mac.init(new SecretKeySpec(key, "HmacSHA256"));
      return mac.doFinal(data);
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("this JDK has no HMAC-SHA-256", e);
    }
  }
}
