package io.kaiku.kernel.proto;

import com.google.protobuf.WireFormat;
import io.kaiku.kernel.bytes.Bytes;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Encodes protobuf fields in two passes: one computes the size, and one fills an array of that
 * size.
 */
public final class FieldWriter {
  /** The output buffer; null during the pass that only computes the size. */
  private final byte @Nullable [] target;

  private int size;

  private FieldWriter(byte @Nullable [] target) {
    this.target = target;
  }

  /** Returns the encoding of the fields. */
  public static Bytes write(Consumer<FieldWriter> fields) {
    return write(0, fields, 0);
  }

  /** Returns the encoding of the fields, in an array with spare bytes before and after it. */
  public static Bytes write(int spareBefore, Consumer<FieldWriter> fields, int spareAfter) {
    int size = sizeOf(fields);
    byte[] target = new byte[spareBefore + size + spareAfter];
    var writer = new FieldWriter(target);
    writer.size = spareBefore;
    fields.accept(writer);
    return Bytes.wrap(target, spareBefore, size);
  }

  /** Returns the encoded size of the fields. */
  public static int sizeOf(Consumer<FieldWriter> fields) {
    var counter = new FieldWriter(null);
    fields.accept(counter);
    return counter.size;
  }

  /** Writes a length-delimited field, unless the value is null. */
  public void bytes(int field, @Nullable Bytes value) {
    if (value != null) {
      header(field, value.size());
      raw(value);
    }
  }

  public void text(int field, String value) {
    bytes(field, Bytes.utf8(value));
  }

  public void varint(int field, long value) {
    varint((long) field << 3 | WireFormat.WIRETYPE_VARINT);
    varint(value);
  }

  /** Writes a boolean field if it is true. */
  public void flag(int field, boolean value) {
    if (value) {
      varint(field, 1);
    }
  }

  /** Writes a nested message. */
  public void message(int field, Consumer<FieldWriter> fields) {
    sized(field, sizeOf(fields), fields);
  }

  /** Writes a length-delimited field whose size is known. */
  public void sized(int field, int bytes, Consumer<FieldWriter> fields) {
    header(field, bytes);
    if (target == null) {
      size += bytes;
    } else {
      fields.accept(this);
    }
  }

  /** Writes bytes without a tag or length. */
  public void raw(Bytes bytes) {
    if (target != null) {
      bytes.copyTo(target, size);
    }
    size += bytes.size();
  }

  /** Writes an unsigned 64-bit varint without a tag. */
  public void varint(long value) {
    long rest = value;
    boolean more = true;
    while (more) {
      more = rest >>> 7 != 0;
      if (target != null) {
        target[size] = (byte) (more ? rest | 0x80 : rest);
      }
      size++;
      rest >>>= 7;
    }
  }

  /** Writes the tag and the length of a length-delimited field. */
  public void header(int field, int valueSize) {
    varint((long) field << 3 | WireFormat.WIRETYPE_LENGTH_DELIMITED);
    varint(valueSize);
  }
}
