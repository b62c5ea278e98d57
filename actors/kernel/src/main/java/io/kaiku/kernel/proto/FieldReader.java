package io.kaiku.kernel.proto;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.WireFormat;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Iterates over the fields of a protobuf message. Values are slices of it, not copies. */
public final class FieldReader {
  private final Bytes message;
  private final CodedInputStream in;
  private int tag;
  private int fieldStart;

  public FieldReader(Bytes message) {
    this.message = message;
    this.in = CodedInputStream.newInstance(message.array(), message.offset(), message.size());
  }

  /** Returns all values of a length-delimited field. */
  public static List<Bytes> all(Bytes message, int field) throws IOException {
    List<Bytes> values = new ArrayList<>(0);
    var reader = new FieldReader(message);
    while (reader.next()) {
      if (reader.isBytes(field)) {
        values.add(reader.bytes());
      } else {
        reader.skip();
      }
    }
    return values;
  }

  /** Returns the last value of a length-delimited field, or no bytes if it is absent. */
  public static Bytes bytes(Bytes message, int field) throws IOException {
    List<Bytes> values = all(message, field);
    return values.isEmpty() ? Bytes.EMPTY : values.getLast();
  }

  public static String text(Bytes message, int field) throws IOException, MalformedException {
    return bytes(message, field).strictUtf8();
  }

  /** Returns the last value of a varint field, or zero if it is absent. */
  public static long varint(Bytes message, int field) throws IOException {
    long value = 0;
    var reader = new FieldReader(message);
    while (reader.next()) {
      if (reader.tag == (field << 3 | WireFormat.WIRETYPE_VARINT)) {
        value = reader.in.readRawVarint64();
      } else {
        reader.skip();
      }
    }
    return value;
  }

  /**
   * Reads the last value of each length-delimited and varint field into two arrays of equal length,
   * by field number. Fields with higher numbers are skipped.
   */
  public static void readAll(Bytes message, @Nullable Bytes[] values, long[] numbers)
      throws IOException {
    var reader = new FieldReader(message);
    while (reader.next()) {
      int field = reader.number();
      if (field < values.length && reader.isBytes(field)) {
        values[field] = reader.bytes();
      } else if (field < numbers.length
          && reader.tag == (field << 3 | WireFormat.WIRETYPE_VARINT)) {
        numbers[field] = reader.in.readRawVarint64();
      } else {
        reader.skip();
      }
    }
  }

  /** Advances to the next field. Returns false at the end of the message. */
  public boolean next() throws IOException {
    fieldStart = in.getTotalBytesRead();
    tag = in.readTag();
    return tag != 0;
  }

  public int number() {
    return WireFormat.getTagFieldNumber(tag);
  }

  /** Returns whether the current field has this number and is length-delimited. */
  public boolean isBytes(int number) {
    return tag == (number << 3 | WireFormat.WIRETYPE_LENGTH_DELIMITED);
  }

  public Bytes bytes() throws IOException {
    int size = in.readRawVarint32();
    int from = in.getTotalBytesRead();
    in.skipRawBytes(size);
    return message.slice(from, from + size);
  }

  /** Returns the current field if it is a varint, and otherwise skips it and returns 0. */
  public long varint() throws IOException {
    if (WireFormat.getTagWireType(tag) == WireFormat.WIRETYPE_VARINT) {
      return in.readRawVarint64();
    }
    var unused = skip();
    return 0;
  }

  /** Skips the value and returns the whole field with its tag. Groups are rejected. */
  public Bytes skip() throws IOException {
    int type = WireFormat.getTagWireType(tag);
    if (type == WireFormat.WIRETYPE_START_GROUP || type == WireFormat.WIRETYPE_END_GROUP) {
      throw new IOException("field " + number() + " is a group, which is not supported");
    }
    in.skipField(tag);
    return message.slice(fieldStart, in.getTotalBytesRead());
  }

  public static MalformedException malformed(IOException cause) {
    return new MalformedException("not protobuf: " + Causes.describe(cause), cause);
  }
}
