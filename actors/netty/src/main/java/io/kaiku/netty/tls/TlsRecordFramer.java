package io.kaiku.netty.tls;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.Fault;
import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Cuts a byte stream into TLS records (RFC 8446, 5.1). What is kept of a record that has not
 * arrived whole is at most twice the bytes that did.
 */
final class TlsRecordFramer {
  private static final int HEADER = 5;

  /** The longest ciphertext of a record. */
  static final int MAX_LENGTH = (1 << 14) + 256;

  private static final byte[] NOTHING = new byte[0];

  private byte[] held = NOTHING;
  private int filled;

  /**
   * Takes bytes up to the end of the next record.
   *
   * @return the record, to be read before the next call and while {@code in} is there; null when
   *     all bytes are taken and it needs more
   */
  @Nullable ByteBuffer next(ByteBuf in) throws WireException {
    if (filled == 0 && in.readableBytes() >= HEADER) {
      int size = size(in.getUnsignedShort(in.readerIndex() + HEADER - 2));
      if (in.readableBytes() >= size) {
        ByteBuffer record = in.nioBuffer(in.readerIndex(), size);
        in.skipBytes(size);
        return record;
      }
    }
    while (in.isReadable()) {
      int size = filled < HEADER ? HEADER : size(Bytes.wrap(held).beU16(HEADER - 2));
      int more = Math.min(size - filled, in.readableBytes());
      if (held.length < filled + more) {
        held = Arrays.copyOf(held, Math.max(HEADER, Math.min(size, 2 * (filled + more))));
      }
      in.readBytes(held, filled, more);
      filled += more;
      if (filled == size && size > HEADER) {
        ByteBuffer record = ByteBuffer.wrap(held, 0, size);
        held = NOTHING;
        filled = 0;
        return record;
      }
    }
    return null;
  }

  private static int size(int length) throws WireException {
    if (length == 0 || length > MAX_LENGTH) {
      throw new WireException(
          Fault.MALFORMED_RECORD, "tls: a record of " + length + " bytes is not allowed");
    }
    return HEADER + length;
  }
}
