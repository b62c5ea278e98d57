package io.kaiku.webrtc.core;

import io.kaiku.kernel.bytes.Bytes;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.BitSet;
import java.util.LinkedHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Reassembles DTLS ClientHello messages (RFC 6347, 4.2.3), because a cookie can only be verified on
 * a whole one. A post-quantum key share makes a browser's ClientHello larger than one packet.
 *
 * <p>The senders are not verified yet, so the table is small and its oldest entry is evicted.
 * Fragments are sent back to back, so an entry is needed only briefly.
 */
public final class ClientHelloAssembler {
  static final int MAX_INCOMPLETE = 256;
  static final int MAX_HELLO_BYTES = 4_096;

  private static final int RECORD_HEADER = 13;
  private static final int MESSAGE_HEADER = 12;
  private static final int HEADERS = RECORD_HEADER + MESSAGE_HEADER;
  private static final int HANDSHAKE = 22;
  private static final int CLIENT_HELLO = 1;

  private final LinkedHashMap<InetSocketAddress, Fragments> incomplete = new LinkedHashMap<>();

  /** One message, which is identified by its type, length and sequence number. */
  private static final class Fragments {
    final Bytes id;
    final byte[] record;
    final BitSet received = new BitSet();

    Fragments(Bytes id, int length) {
      this.id = id;
      this.record = new byte[HEADERS + length];
    }
  }

  /**
   * Adds the fragments of the ClientHello with which a datagram starts. Those of another message
   * are ignored, because each could take a new buffer.
   *
   * @return one record with the whole message and the last fragment's record number, or null if the
   *     datagram does not complete a ClientHello
   */
  public @Nullable Bytes add(Bytes datagram, InetSocketAddress sender) {
    Bytes rest = datagram;
    while (rest.size() > HEADERS
        && rest.at(0) == HANDSHAKE
        && rest.beU16(3) == 0
        && rest.at(RECORD_HEADER) == CLIENT_HELLO
        && idOf(rest).equals(idOf(datagram))) {
      int length = u24(rest, RECORD_HEADER + 1);
      int offset = u24(rest, RECORD_HEADER + 6);
      int size = u24(rest, RECORD_HEADER + 9);
      if (length > MAX_HELLO_BYTES
          || offset + size > length
          || rest.beU16(11) != MESSAGE_HEADER + size
          || rest.size() < HEADERS + size) {
        return null;
      }
      Bytes record = rest.slice(0, HEADERS + size);
      Bytes whole = size == length ? record : addFragment(record, length, offset, sender);
      if (whole != null) {
        return whole;
      }
      rest = rest.slice(record.size());
    }
    return null;
  }

  private @Nullable Bytes addFragment(
      Bytes record, int length, int offset, InetSocketAddress sender) {
    Bytes id = idOf(record);
    Fragments message = incomplete.remove(sender);
    if (message == null || !message.id.equals(id)) {
      message = new Fragments(id.compact(), length);
    }
    record.slice(HEADERS).copyTo(message.record, HEADERS + offset);
    message.received.set(offset, offset + record.size() - HEADERS);
    if (message.received.nextClearBit(0) < length) {
      incomplete.put(sender, message);
      if (incomplete.size() > MAX_INCOMPLETE) {
        incomplete.pollFirstEntry();
      }
      return null;
    }
    record.slice(0, RECORD_HEADER + 6).copyTo(message.record, 0);
    ByteBuffer.wrap(message.record)
        .putShort(11, (short) (MESSAGE_HEADER + length))
        .putShort(HEADERS - 2, (short) length);
    return Bytes.wrap(message.record);
  }

  private static Bytes idOf(Bytes record) {
    return record.slice(RECORD_HEADER, RECORD_HEADER + 6);
  }

  private static int u24(Bytes bytes, int at) {
    return bytes.unsignedAt(at) << 16 | bytes.beU16(at + 1);
  }
}
