package io.kaiku.kernel.proto;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.MessageLite;
import com.google.protobuf.UnsafeByteOperations;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.Varint;
import java.io.IOException;

/** Converts between {@link Bytes} and protobuf's {@link ByteString}. */
public final class ProtoBytes {
  private ProtoBytes() {}

  /** Wraps the bytes without copying, which is safe because both types are immutable. */
  public static ByteString toByteString(Bytes bytes) {
    return UnsafeByteOperations.unsafeWrap(bytes.array(), bytes.offset(), bytes.size());
  }

  /** Copies the bytes, so that the result does not retain the buffer of the whole message. */
  public static Bytes fromByteString(ByteString string) {
    return Bytes.wrap(string.toByteArray());
  }

  /** Serializes a message. */
  public static Bytes encode(MessageLite message) {
    return Bytes.wrap(message.toByteArray());
  }

  /** Serializes a message behind its length, like {@link Varint#delimited} but without a copy. */
  public static Bytes encodeDelimited(MessageLite message) {
    int size = message.getSerializedSize();
    byte[] framed = new byte[Varint.size(size) + size];
    try {
      message.writeTo(CodedOutputStream.newInstance(framed, Varint.put(size, framed, 0), size));
    } catch (IOException e) {
      throw new IllegalStateException("a message is larger than its serialized size", e);
    }
    return Bytes.wrap(framed);
  }
}
