package io.kaiku.wire.quic;

import io.kaiku.kernel.bytes.Bytes;
import java.nio.ByteBuffer;
import java.util.function.Consumer;
import java.util.zip.CRC32C;

/**
 * Frames QUIC packets on a line that may change, drop or add bytes. A frame has the packet's
 * length, the packet without its trailing zeros, and a CRC-32C of both. It is encoded with COBS
 * (Cheshire and Baker, 1999) and stands between two zero bytes, so damage costs only the frames
 * that it touches.
 */
public final class LineFrames {

  /** The size limit of a packet. */
  public static final int MAX_PACKET_BYTES = 1_500;

  private static final int OVERHEAD = Short.BYTES + Integer.BYTES;
  private static final int FULL_BLOCK = 0xff;

  private final byte[] frame = new byte[MAX_PACKET_BYTES + OVERHEAD + 1];
  private int size;

  /** The bytes that remain of the current block, and whether a zero follows them. */
  private int blockBytes;

  private boolean endsInZero;
  private long damaged;

  /**
   * Returns the frame of a packet. QUIC pads its first packets with zeros, which a slow line need
   * not carry.
   */
  public static Bytes encode(Bytes packet) {
    if (packet.isEmpty() || packet.size() > MAX_PACKET_BYTES) {
      throw new IllegalArgumentException(
          "a packet must have 1 to " + MAX_PACKET_BYTES + " bytes, not " + packet.size());
    }
    int end = packet.size();
    while (end > 0 && packet.unsignedAt(end - 1) == 0) {
      end--;
    }
    ByteBuffer plain = ByteBuffer.allocate(end + OVERHEAD).putShort((short) packet.size());
    plain.put(packet.array(), packet.offset(), end);
    plain.putInt(checksumOf(plain.array(), plain.position()));

    byte[] out = new byte[plain.capacity() + plain.capacity() / (FULL_BLOCK - 1) + 3];
    int block = 1;
    int at = block + 1;
    for (byte next : plain.array()) {
      if (next != 0) {
        out[at++] = next;
      }
      if (next == 0 || at - block == FULL_BLOCK) {
        out[block] = (byte) (at - block);
        block = at++;
      }
    }
    out[block] = (byte) (at - block);
    return Bytes.wrap(out).slice(0, at + 1);
  }

  /** Takes the next bytes of the line, and passes on each packet that is intact. */
  public void decode(Bytes input, Consumer<Bytes> packets) {
    for (int at = 0; at < input.size(); at++) {
      int next = input.unsignedAt(at);
      if (next == 0) {
        endFrame(packets);
      } else if (blockBytes > 0) {
        blockBytes--;
        append(next);
      } else {
        if (endsInZero) {
          append(0);
        }
        blockBytes = next - 1;
        endsInZero = next != FULL_BLOCK;
      }
    }
  }

  /** Returns the number of frames that were discarded. */
  public long damaged() {
    return damaged;
  }

  /** A frame that is too long stays at the size of the buffer, which no valid one has. */
  private void append(int next) {
    if (size < frame.length) {
      frame[size++] = (byte) next;
    }
  }

  private void endFrame(Consumer<Bytes> packets) {
    int end = size - OVERHEAD;
    ByteBuffer fields = ByteBuffer.wrap(frame);
    int length = Short.toUnsignedInt(fields.getShort(0));
    boolean isEmpty = size == 0 && blockBytes == 0;
    boolean isIntact =
        blockBytes == 0
            && end >= 0
            && length >= Math.max(1, end)
            && length <= MAX_PACKET_BYTES
            && fields.getInt(Short.BYTES + end) == checksumOf(frame, Short.BYTES + end);
    size = 0;
    blockBytes = 0;
    endsInZero = false;
    if (isIntact) {
      byte[] packet = new byte[length];
      System.arraycopy(frame, Short.BYTES, packet, 0, end);
      packets.accept(Bytes.wrap(packet));
    } else if (!isEmpty) {
      damaged++;
    }
  }

  private static int checksumOf(byte[] bytes, int length) {
    var crc = new CRC32C();
    crc.update(bytes, 0, length);
    return (int) crc.getValue();
  }
}
