package io.kaiku.webrtc.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.util.LinkedHashMap;
import java.util.zip.CRC32;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.jspecify.annotations.Nullable;

/**
 * An ICE-lite agent, which only responds to connectivity checks (RFC 8445, 2.5 and 7.3).
 *
 * <p>In both versions of WebRTC Direct, the listener's password equals the username fragment that
 * the dialer has made up for it. A valid check therefore proves nothing, and its response depends
 * on no state. A response is always smaller than its request. The only state is a table of the most
 * recent senders, which relates the addresses of one dialer to each other.
 */
public final class IceLite {
  /** The number of senders that are remembered. */
  static final int MAX_SENDERS = 4_096;

  private static final int HEADER = 20;
  private static final int MAGIC_COOKIE = 0x2112A442;
  private static final short BINDING_REQUEST = 0x0001;
  private static final short BINDING_SUCCESS = 0x0101;
  private static final short USERNAME = 0x0006;
  private static final short MESSAGE_INTEGRITY = 0x0008;
  private static final short XOR_MAPPED_ADDRESS = 0x0020;
  private static final short FINGERPRINT = (short) 0x8028;
  private static final int INTEGRITY_SIZE = 24;
  private static final int FINGERPRINT_SIZE = 8;
  private static final int FINGERPRINT_MASK = 0x5354554E;
  private static final Bytes V1 = Bytes.utf8("libp2p+webrtc+v1/");
  private static final Bytes V2 = Bytes.utf8("libp2p+webrtc+v2/");

  // The lengths of ICE credentials (RFC 8839, 5.4).
  private static final int MIN_UFRAG = 4;
  private static final int MIN_PASSWORD = 22;
  private static final int MAX_CREDENTIAL = 256;

  private final LinkedHashMap<InetSocketAddress, Bytes> senders = new LinkedHashMap<>();
  private final Mac hmac;

  /** Creates an agent that knows no sender. */
  public IceLite() {
    try {
      hmac = Mac.getInstance("HmacSHA1");
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("this Java platform has no HMAC-SHA1", e);
    }
  }

  /**
   * Verifies a connectivity check, records its sender, and returns the response.
   *
   * @throws MalformedException if the packet is not a valid check of WebRTC Direct
   */
  public Bytes respond(Bytes packet, InetSocketAddress sender) throws MalformedException {
    Bytes ufrag = verify(packet);
    senders.putLast(sender, ufrag.compact());
    if (senders.size() > MAX_SENDERS) {
      senders.pollFirstEntry();
    }
    byte[] ip = sender.getAddress().getAddress();
    for (int i = 0; i < ip.length; i++) {
      ip[i] ^= packet.at(4 + i);
    }
    var out = ByteBuffer.allocate(HEADER + 8 + ip.length + INTEGRITY_SIZE + FINGERPRINT_SIZE);
    out.putShort(BINDING_SUCCESS).putShort((short) (out.capacity() - HEADER));
    out.put(packet.slice(4, HEADER).asByteBuffer());
    out.putShort(XOR_MAPPED_ADDRESS).putShort((short) (4 + ip.length));
    out.putShort((short) (ip.length == 4 ? 1 : 2));
    out.putShort((short) (sender.getPort() ^ (MAGIC_COOKIE >>> 16))).put(ip);
    byte[] integrity = integrity(Bytes.wrap(out.array(), 0, out.position()), ufrag);
    out.putShort(MESSAGE_INTEGRITY).putShort((short) integrity.length).put(integrity);
    int fingerprint = fingerprint(Bytes.wrap(out.array(), 0, out.position()));
    return Bytes.wrap(out.putShort(FINGERPRINT).putShort((short) 4).putInt(fingerprint).array());
  }

  /** Returns the listener's username fragment in a recent sender's last check, or null. */
  public @Nullable Bytes ufragOf(InetSocketAddress sender) {
    return senders.get(sender);
  }

  /** Returns the listener's username fragment in a valid check. */
  private Bytes verify(Bytes packet) throws MalformedException {
    int end = packet.size() - FINGERPRINT_SIZE;
    if (end < HEADER
        || packet.beU16(0) != BINDING_REQUEST
        || packet.beU16(2) != packet.size() - HEADER
        || packet.beInt(4) != MAGIC_COOKIE) {
      throw new MalformedException("the packet is not a STUN Binding request");
    }
    if (packet.beInt(end) != (FINGERPRINT << 16 | 4)
        || packet.beInt(end + 4) != fingerprint(packet.slice(0, end))) {
      throw new MalformedException("the STUN request has no valid FINGERPRINT");
    }
    Bytes ufrag = null;
    for (int at = HEADER; at + 4 <= end; at += 4 + ((packet.beU16(at + 2) + 3) & ~3)) {
      int valueEnd = at + 4 + packet.beU16(at + 2);
      if (valueEnd > end) {
        throw new MalformedException("a STUN attribute is truncated");
      }
      Bytes value = packet.slice(at + 4, valueEnd);
      if (packet.beU16(at) == USERNAME && ufrag == null) {
        ufrag = localUfrag(value);
      } else if (packet.beU16(at) == MESSAGE_INTEGRITY && ufrag != null) {
        if (!value.equals(Bytes.wrap(integrity(packet.slice(0, at), ufrag)))) {
          throw new MalformedException("the STUN request has a wrong MESSAGE-INTEGRITY");
        }
        return ufrag;
      }
    }
    throw new MalformedException("the STUN request lacks USERNAME or MESSAGE-INTEGRITY");
  }

  /** Returns the first part of a username, which has the form {@code listener:dialer}. */
  private static Bytes localUfrag(Bytes username) throws MalformedException {
    int colon = 0;
    while (colon < username.size() && username.at(colon) != ':') {
      colon++;
    }
    Bytes local = username.slice(0, colon);
    if (colon == username.size() || !isUfrag(local) || !isUfrag(username.slice(colon + 1))) {
      throw new MalformedException("the STUN username is not two ICE username fragments");
    }
    if (!local.startsWith(V1)
        && !(local.startsWith(V2) && local.size() >= V2.size() + MIN_PASSWORD)) {
      throw new MalformedException("the STUN username is not of WebRTC Direct v1 or v2");
    }
    return local;
  }

  private static boolean isUfrag(Bytes text) {
    for (int i = 0; i < text.size(); i++) {
      byte c = text.at(i);
      if (c < 0 || !(Character.isLetterOrDigit(c) || c == '+' || c == '/')) {
        return false;
      }
    }
    return text.size() >= MIN_UFRAG && text.size() <= MAX_CREDENTIAL;
  }

  /** Computes MESSAGE-INTEGRITY as if the message ended with it (RFC 8489, 14.5). */
  private byte[] integrity(Bytes before, Bytes password) {
    try {
      hmac.init(
          new SecretKeySpec(password.array(), password.offset(), password.size(), "HmacSHA1"));
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("HMAC rejected a key", e);
    }
    int length = before.size() - HEADER + INTEGRITY_SIZE;
    hmac.update(new byte[] {before.at(0), before.at(1), (byte) (length >> 8), (byte) length});
    hmac.update(before.array(), before.offset() + 4, before.size() - 4);
    return hmac.doFinal();
  }

  private static int fingerprint(Bytes before) {
    CRC32 crc = new CRC32();
    crc.update(before.array(), before.offset(), before.size());
    return (int) crc.getValue() ^ FINGERPRINT_MASK;
  }
}
