package io.kaiku.wire.quic;

import io.kaiku.kernel.bytes.Bytes;
import java.security.GeneralSecurityException;
import java.util.Arrays;
import javax.crypto.Cipher;
import javax.crypto.Mac;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.SecretKeySpec;

/**
 * The packet that refuses a QUIC connection before there is any state for it: an Initial packet
 * with nothing but CONNECTION_CLOSE and CONNECTION_REFUSED (RFC 9000, 10.2.3). Its keys follow from
 * what the dialer has sent, so anybody can make them (RFC 9001, 5.2).
 */
public final class ConnectionRefusedPacket {
  private static final Bytes SALT = Bytes.fromHex("38762cf7f55934b34d179ae6a4c80cadccbb7f0a");
  private static final int TAG = 16;

  /** CONNECTION_CLOSE, CONNECTION_REFUSED, of no frame, without a reason. */
  private static final byte[] FRAME = {0x1c, 0x02, 0x00, 0x00};

  private ConnectionRefusedPacket() {}

  /**
   * The answer to an Initial packet of QUIC version 1.
   *
   * @param to the connection id that the packet was sent to
   * @param from the connection id that it names as its sender's
   */
  public static Bytes of(Bytes to, Bytes from) {
    byte[] secret = expand(hmac(SALT.toArray(), to.toArray()), "server in", 32);
    byte[] packet = header(to, from);
    int numberAt = packet.length - FRAME.length - TAG - 1;
    byte[] associated = Arrays.copyOf(packet, numberAt + 1);
    try {
      Cipher aead = Cipher.getInstance("AES/GCM/NoPadding");
      aead.init(
          Cipher.ENCRYPT_MODE,
          new SecretKeySpec(expand(secret, "quic key", 16), "AES"),
          new GCMParameterSpec(8 * TAG, expand(secret, "quic iv", 12)));
      aead.updateAAD(associated);
      aead.doFinal(FRAME, 0, FRAME.length, packet, numberAt + 1);

      Cipher mask = Cipher.getInstance("AES/ECB/NoPadding");
      mask.init(Cipher.ENCRYPT_MODE, new SecretKeySpec(expand(secret, "quic hp", 16), "AES"));
      byte[] masked = mask.doFinal(packet, numberAt + 4, 16);
      packet[0] ^= (byte) (masked[0] & 0x0f);
      packet[numberAt] ^= masked[1];
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("this Java has no AES-GCM", e);
    }
    return Bytes.wrap(packet);
  }

  /** Everything before the payload, with room for it; the packet number is 0, in one byte. */
  private static byte[] header(Bytes to, Bytes from) {
    int length = 1 + FRAME.length + TAG;
    return Bytes.join(
            Bytes.wrap(new byte[] {(byte) 0xc0, 0, 0, 0, 1, (byte) from.size()}),
            from,
            Bytes.wrap(new byte[] {(byte) to.size()}),
            to,
            Bytes.wrap(new byte[] {0, (byte) length}),
            Bytes.wrap(new byte[length]))
        .toArray();
  }

  /** HKDF-Expand-Label of TLS 1.3, for at most 32 bytes. */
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
      throw new IllegalStateException("this Java has no HMAC-SHA-256", e);
    }
  }
}
