package io.kaiku.keepergroup;

import java.nio.ByteBuffer;
import java.util.zip.CRC32C;
import org.apache.ratis.util.PureJavaCrc32C;

/**
 * Ratis's checksum of an entry, computed with the processor's instruction instead of tables. It
 * does not support single bytes, which the writer of a segment never passes.
 */
final class FastChecksum extends PureJavaCrc32C {
  /** Ratis holds the checksum in a final field, and later JDKs warn when such a field is set. */
  static final boolean IS_USABLE = Runtime.version().feature() <= 25;

  /** Null during the constructor of the superclass, which calls {@link #reset}. */
  private final CRC32C crc = new CRC32C();

  @Override
  public void reset() {
    if (crc != null) {
      crc.reset();
    }
  }

  @Override
  public void update(byte[] bytes, int offset, int length) {
    crc.update(bytes, offset, length);
  }

  @Override
  public void update(ByteBuffer bytes) {
    crc.update(bytes);
  }

  @Override
  public long getValue() {
    return crc.getValue();
  }
}
