package io.kaiku.kernel.bytes;

/**
 * Encodes and decodes unsigned variable-length integers of up to nine bytes (multiformats:
 * unsigned-varint).
 *
 * <p>Values range from 0 to 2<sup>63</sup>-1. Only the minimal encoding is accepted, so {@link
 * #size} of a decoded value is the number of bytes that it occupied.
 */
public final class Varint {
  /** The longest encoding, in bytes. */
  public static final int MAX_SIZE = 9;

  private Varint() {}

  /**
   * Returns the encoded size of a value in bytes.
   *
   * @throws IllegalArgumentException if the value is negative
   */
  public static int size(long value) {
    if (value < 0) {
      throw new IllegalArgumentException("a varint must not be negative: " + value);
    }
    return value == 0 ? 1 : (Long.SIZE - Long.numberOfLeadingZeros(value) + 6) / 7;
  }

  public static Bytes encode(long value) {
    byte[] encoded = new byte[size(value)];
    put(value, encoded, 0);
    return Bytes.wrap(encoded);
  }

  /** Writes a value at an index and returns the index that follows it. */
  public static int put(long value, byte[] target, int at) {
    int end = at + size(value);
    long rest = value;
    for (int i = at; i < end - 1; i++) {
      target[i] = (byte) (rest | 0x80);
      rest >>>= 7;
    }
    target[end - 1] = (byte) rest;
    return end;
  }

  /** Decodes the value that starts at an index. */
  public static long get(Bytes from, int at) throws MalformedException {
    long value = 0;
    for (int i = 0; i < MAX_SIZE; i++) {
      if (at + i >= from.size()) {
        throw new MalformedException("varint ends early");
      }
      byte b = from.at(at + i);
      value |= (b & 0x7fL) << (7 * i);
      if (b >= 0) {
        if (b == 0 && i > 0) {
          throw new MalformedException("varint is not in its shortest form");
        }
        return value;
      }
    }
    throw new MalformedException("varint is longer than " + MAX_SIZE + " bytes");
  }

  /** Returns the frame with a varint length prefix. */
  public static Bytes delimited(Bytes frame) {
    byte[] out = new byte[size(frame.size()) + frame.size()];
    frame.copyTo(out, put(frame.size(), out, 0));
    return Bytes.wrap(out);
  }
}
