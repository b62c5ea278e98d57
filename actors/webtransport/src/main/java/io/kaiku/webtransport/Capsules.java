package io.kaiku.webtransport;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import org.jspecify.annotations.Nullable;

/**
 * Reads the capsules of a session's CONNECT stream (RFC 9297, 3.2), in constant memory. It skips
 * all but the one that closes the session, and ignores the message of that one.
 */
final class Capsules {
  private static final int CLOSE_SESSION = 0x2843;
  private static final int TWO_BYTE_VARINT = 0x4000;
  private static final int CODE_BYTES = 4;
  private static final int MAX_MESSAGE_BYTES = 1_024;

  private enum Field {
    TYPE,
    LENGTH,
    SKIPPED_VALUE,
    CLOSE_CODE
  }

  private final QuicVarint varint = new QuicVarint();
  private Field field = Field.TYPE;
  private long type;
  private long remaining;
  private long code;

  /** Returns the capsule that closes a session. */
  static ByteBuf close(ErrorCode code) {
    return Unpooled.buffer()
        .writeShort(TWO_BYTE_VARINT | CLOSE_SESSION)
        .writeByte(CODE_BYTES)
        .writeInt((int) code.value());
  }

  /**
   * Consumes bytes that may be split at any point.
   *
   * @return the error code as soon as the session is closed, and null until then
   * @throws MalformedException if the closing capsule has an invalid length
   */
  @Nullable ErrorCode read(ByteBuf in) throws MalformedException {
    while (in.isReadable()) {
      switch (field) {
        case TYPE -> {
          type = varint.read(in);
          field = type == QuicVarint.INCOMPLETE ? Field.TYPE : Field.LENGTH;
        }
        case LENGTH -> onLength(varint.read(in));
        case SKIPPED_VALUE -> {
          int skipped = (int) Math.min(remaining, in.readableBytes());
          in.skipBytes(skipped);
          remaining -= skipped;
          field = remaining == 0 ? Field.TYPE : Field.SKIPPED_VALUE;
        }
        case CLOSE_CODE -> {
          code = code << 8 | in.readUnsignedByte();
          if (--remaining == 0) {
            return ErrorCode.ofWire(code);
          }
        }
      }
    }
    return null;
  }

  private void onLength(long length) throws MalformedException {
    if (length == QuicVarint.INCOMPLETE) {
      return;
    }
    if (type != CLOSE_SESSION) {
      remaining = length;
      field = Field.SKIPPED_VALUE;
    } else if (length >= CODE_BYTES && length <= CODE_BYTES + MAX_MESSAGE_BYTES) {
      remaining = CODE_BYTES;
      field = Field.CLOSE_CODE;
    } else {
      throw new MalformedException("the capsule that closes the session has " + length + " bytes");
    }
  }
}
