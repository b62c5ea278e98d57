package io.kaiku.netty.tls;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.Fault;
import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Splits a byte stream into TLS records (RFC 8446, 5.1). The buffer for a partial record is at most
 * twice the size of the bytes received so far, whatever length the header announces.
 */
final class TlsRecordFramer {
  private static final int HEADER = 5;

  /** Maximum ciphertext length of a record. */
  static final int MAX_LENGTH = (1 << 14) + 256;

  private static final byte[] EMPTY = new byte[0];

  private byte[] partial = EMPTY;
  private int filled;

  /**
   * Consumes bytes up to the end of the next record.
   *
   * @return the record, valid until the next call or until {@code in} is released; null if all
   *     input was consumed without completing a record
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
      int size = filled < HEADER ? HEADER : size(Bytes.wrap(partial).beU16(HEADER - 2));
      int more = Math.min(size - filled, in.readableBytes());
      if (partial.length < filled + more) {
        partial = Arrays.copyOf(partial, Math.max(HEADER, Math.min(size, 2 * (filled + more))));
      }
      in.readBytes(partial, filled, more);
      filled += more;
      if (filled == size && size > HEADER) {
        ByteBuffer record = ByteBuffer.wrap(partial, 0, size);
        partial = EMPTY;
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
