package io.kaiku.kernel.bytes;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.CharBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * An immutable byte sequence, backed by a range of an array that must no longer be modified.
 *
 * <p>Slicing never copies, so a small slice retains its whole backing array. Call {@link #compact}
 * before keeping a slice for long. An index outside the sequence throws {@link
 * IndexOutOfBoundsException}.
 *
 * <p>Instances are thread-safe and are compared lexicographically as unsigned bytes. Because they
 * are comparable, hash map lookups stay logarithmic even if a remote peer chooses keys with
 * colliding hash codes.
 */
public final class Bytes implements Comparable<Bytes> {
  /** The empty sequence. */
  public static final Bytes EMPTY = new Bytes(new byte[0], 0, 0);

  private static final char REPLACEMENT_CHARACTER = 0xfffd;

  private static final VarHandle SHORT =
      MethodHandles.byteArrayViewVarHandle(short[].class, ByteOrder.BIG_ENDIAN);
  private static final VarHandle INT =
      MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.BIG_ENDIAN);
  private static final VarHandle LONG =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);

  private final byte[] array;
  private final int offset;
  private final int size;
  private int hash; // computed lazily, as in String

  private Bytes(byte[] array, int offset, int size) {
    this.array = array;
    this.offset = offset;
    this.size = size;
  }

  /** Wraps an array without copying it. The caller must not modify the array afterwards. */
  public static Bytes wrap(byte[] array) {
    return array.length == 0 ? EMPTY : new Bytes(array, 0, array.length);
  }

  /**
   * Wraps a range of an array without copying it. The caller must not modify that range afterwards.
   */
  public static Bytes wrap(byte[] array, int offset, int size) {
    Objects.checkFromIndexSize(offset, size, array.length);
    return size == 0 ? EMPTY : new Bytes(array, offset, size);
  }

  /** Returns a copy of an array. */
  public static Bytes copyOf(byte[] array) {
    return wrap(array.clone());
  }

  /** Returns a copy of a range of an array. */
  public static Bytes copyOf(byte[] array, int offset, int size) {
    Objects.checkFromIndexSize(offset, size, array.length);
    return wrap(Arrays.copyOfRange(array, offset, offset + size));
  }

  /** Returns a copy of the buffer's remaining bytes, without changing its position. */
  public static Bytes copyOf(ByteBuffer buffer) {
    byte[] copy = new byte[buffer.remaining()];
    buffer.get(buffer.position(), copy);
    return wrap(copy);
  }

  /** Returns the UTF-8 encoding of the text. */
  public static Bytes utf8(String text) {
    return wrap(text.getBytes(StandardCharsets.UTF_8));
  }

  /**
   * Decodes hexadecimal digits in upper or lower case.
   *
   * @throws IllegalArgumentException if the text is not an even number of hexadecimal digits
   */
  public static Bytes fromHex(String digits) {
    return wrap(HexFormat.of().parseHex(digits));
  }

  /** Concatenates the parts into a new array. */
  public static Bytes join(Bytes... parts) {
    int total = 0;
    for (Bytes part : parts) {
      total = Math.addExact(total, part.size);
    }
    byte[] joined = new byte[total];
    int at = 0;
    for (Bytes part : parts) {
      part.copyTo(joined, at);
      at += part.size;
    }
    return wrap(joined);
  }

  /** Returns the number of bytes. */
  public int size() {
    return size;
  }

  /** Returns whether the size is 0. */
  public boolean isEmpty() {
    return size == 0;
  }

  /** Returns the signed byte at an index. */
  public byte at(int index) {
    return array[offset + Objects.checkIndex(index, size)];
  }

  /** Returns the byte at an index as a value from 0 to 255. */
  public int unsignedAt(int index) {
    return at(index) & 0xff;
  }

  /** Returns the unsigned big-endian 16-bit integer at an index. */
  public int beU16(int index) {
    return (short) SHORT.get(array, checkedOffset(index, Short.BYTES)) & 0xffff;
  }

  /** Returns the signed big-endian 32-bit integer at an index. */
  public int beInt(int index) {
    return (int) INT.get(array, checkedOffset(index, Integer.BYTES));
  }

  /** Returns the unsigned big-endian 32-bit integer at an index. */
  public long beU32(int index) {
    return beInt(index) & 0xffff_ffffL;
  }

  /** Returns the signed big-endian 64-bit integer at an index. */
  public long beLong(int index) {
    return (long) LONG.get(array, checkedOffset(index, Long.BYTES));
  }

  /** Returns a view of the bytes from an index to the end, without copying. */
  public Bytes slice(int from) {
    return slice(from, size);
  }

  /**
   * Returns a view of the bytes from {@code from} (inclusive) to {@code to} (exclusive), without
   * copying.
   */
  public Bytes slice(int from, int to) {
    Objects.checkFromToIndex(from, to, size);
    return to - from == size ? this : wrap(array, offset + from, to - from);
  }

  /** Returns these bytes followed by {@code others}, copied into a new array. */
  public Bytes concat(Bytes... others) {
    Bytes[] all = new Bytes[others.length + 1];
    all[0] = this;
    System.arraycopy(others, 0, all, 1, others.length);
    return join(all);
  }

  /** Returns the same bytes backed by an array of exactly their size. Copies only if necessary. */
  public Bytes compact() {
    return size == array.length ? this : wrap(toArray());
  }

  /** Returns whether these bytes start with the given prefix. */
  public boolean startsWith(Bytes prefix) {
    return size >= prefix.size
        && Arrays.equals(
            array,
            offset,
            offset + prefix.size,
            prefix.array,
            prefix.offset,
            prefix.offset + prefix.size);
  }

  /** Returns the bytes in a new array, which the caller may modify. */
  public byte[] toArray() {
    return Arrays.copyOfRange(array, offset, offset + size);
  }

  /** Copies all bytes into {@code target}, starting at index {@code at}. */
  public void copyTo(byte[] target, int at) {
    System.arraycopy(array, offset, target, at, size);
  }

  /** Returns a read-only view of the bytes. */
  public ByteBuffer asByteBuffer() {
    return ByteBuffer.wrap(array, offset, size).slice().asReadOnlyBuffer();
  }

  /**
   * Returns the backing array, for passing to array-based APIs without a copy. These bytes start at
   * {@link #offset}. The array may be shared with other instances and must not be modified.
   */
  public byte[] array() {
    return array;
  }

  /** Returns the index in {@link #array} at which these bytes start. */
  public int offset() {
    return offset;
  }

  /** Decodes the bytes as UTF-8, replacing invalid sequences with U+FFFD. */
  public String utf8() {
    return new String(array, offset, size, StandardCharsets.UTF_8);
  }

  /**
   * Decodes the bytes as UTF-8.
   *
   * @throws MalformedException if they are not valid UTF-8
   */
  public String strictUtf8() throws MalformedException {
    // The lenient decoder is much cheaper, and leaves this character for each malformed sequence.
    String lenient = utf8();
    if (lenient.indexOf(REPLACEMENT_CHARACTER) < 0) {
      return lenient;
    }
    try {
      CharBuffer text = StandardCharsets.UTF_8.newDecoder().decode(asByteBuffer());
      return text.toString();
    } catch (CharacterCodingException e) {
      throw new MalformedException("not UTF-8: " + abbreviated(), e);
    }
  }

  /** Returns the bytes as lower-case hexadecimal digits. */
  public String hex() {
    return HexFormat.of().formatHex(array, offset, offset + size);
  }

  @Override
  public int compareTo(Bytes other) {
    return Arrays.compareUnsigned(
        array, offset, offset + size, other.array, other.offset, other.offset + other.size);
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return this == other
        || (other instanceof Bytes that
            && (hash == 0 || that.hash == 0 || hash == that.hash)
            && Arrays.equals(
                array, offset, offset + size, that.array, that.offset, that.offset + that.size));
  }

  @Override
  public int hashCode() {
    int h = hash;
    if (h == 0) {
      h = size == array.length ? Arrays.hashCode(array) : hashOfSlice();
      hash = h;
    }
    return h;
  }

  /** Returns the size and the first 32 bytes in hexadecimal. */
  @Override
  public String toString() {
    return "Bytes(" + size + ": " + abbreviated() + ")";
  }

  private int hashOfSlice() {
    int h = 1;
    for (int i = offset; i < offset + size; i++) {
      h = 31 * h + array[i];
    }
    return h;
  }

  private String abbreviated() {
    return size <= 32 ? hex() : slice(0, 32).hex() + "…";
  }

  private int checkedOffset(int index, int width) {
    return offset + Objects.checkFromIndexSize(index, width, size);
  }
}
