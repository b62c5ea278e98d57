package io.kaiku.webtransport;

import io.netty.buffer.ByteBuf;

/** Reads variable-length integers (RFC 9000, 16) from bytes that may be split at any point. */
final class QuicVarint {
  /** The result of {@link #read} while the integer is incomplete. */
  static final long INCOMPLETE = -1;

  private long value;
  private int missingBytes;

  /** Consumes bytes up to the end of the next integer, and returns it or {@link #INCOMPLETE}. */
  long read(ByteBuf in) {
    while (in.isReadable()) {
      int next = in.readUnsignedByte();
      if (missingBytes == 0) {
        missingBytes = 1 << (next >> 6);
        value = next & 0x3f;
      } else {
        value = value << 8 | next;
      }
      if (--missingBytes == 0) {
        return value;
      }
    }
    return INCOMPLETE;
  }
}
