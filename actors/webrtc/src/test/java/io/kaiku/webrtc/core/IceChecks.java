package io.kaiku.webrtc.core;

import io.kaiku.kernel.bytes.Bytes;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.util.zip.CRC32;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/** Writes and checks STUN messages as a dialer does, independently of {@link IceLite}. */
public final class IceChecks {
  public static final String V1 = "libp2p+webrtc+v1/";

  private IceChecks() {}

  /** Returns a valid connectivity check of version 1. */
  public static Bytes request(String ufrag) {
    return request(ufrag + ":" + ufrag, ufrag);
  }

  static Bytes request(String username, String password) {
    Bytes name = Bytes.utf8(username);
    ByteBuffer out = ByteBuffer.allocate(24 + ((name.size() + 3) & ~3));
    out.putInt(0x0001_0000).putInt(0x2112A442).putInt(1).putLong(2);
    out.putShort((short) 6).putShort((short) name.size()).put(name.asByteBuffer());
    return sign(Bytes.wrap(out.array()), password);
  }

  /** Appends MESSAGE-INTEGRITY and FINGERPRINT. */
  static Bytes sign(Bytes message, String password) {
    ByteBuffer out = ByteBuffer.allocate(message.size() + 24).put(message.asByteBuffer());
    out.putShort(2, (short) (out.capacity() - 20));
    try {
      Mac mac = Mac.getInstance("HmacSHA1");
      mac.init(new SecretKeySpec(Bytes.utf8(password).toArray(), "HmacSHA1"));
      mac.update(out.array(), 0, message.size());
      return withFingerprint(Bytes.wrap(out.putInt(0x0008_0014).put(mac.doFinal()).array()));
    } catch (GeneralSecurityException e) {
      throw new AssertionError(e);
    }
  }

  static Bytes withFingerprint(Bytes message) {
    ByteBuffer out = ByteBuffer.allocate(message.size() + 8).put(message.asByteBuffer());
    out.putShort(2, (short) (out.capacity() - 20));
    CRC32 crc = new CRC32();
    crc.update(out.array(), 0, message.size());
    return Bytes.wrap(out.putInt(0x8028_0004).putInt((int) crc.getValue() ^ 0x5354554E).array());
  }
}
