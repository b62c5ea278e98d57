package io.kaiku.keepergroup;

import io.kaiku.kernel.bytes.Bytes;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/** Adds and checks a trailing big-endian CRC-32C. */
final class Checksums {
  private Checksums() {}

  static int of(Bytes content) {
    var crc = new CRC32C();
    crc.update(content.array(), content.offset(), content.size());
    return (int) crc.getValue();
  }

  /** Fills the last four bytes of a buffer with the checksum of the others. */
  @SuppressWarnings("ByteBufferBackingArray") // Callers allocate the buffer on the heap.
  static byte[] seal(ByteBuffer buffer) {
    return buffer.putInt(of(Bytes.wrap(buffer.array(), 0, buffer.position()))).array();
  }

  static boolean isIntact(Bytes sealed) {
    int size = sealed.size() - Integer.BYTES;
    return size > 0 && of(sealed.slice(0, size)) == sealed.beInt(size);
  }
}
