package io.kaiku.kernel.proto;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Parser;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Limits on the sizes, field counts and nesting of one protobuf message type, which are checked
 * before the message is parsed.
 *
 * <p>A small message can expand into a large number of objects when it is parsed. {@link #check}
 * prevents this by scanning the encoded bytes first, in linear time and with one small allocation.
 * Declare the limits once per message type, next to its codec:
 *
 * <pre>{@code
 * static final ProtoLimits RPC =
 *     ProtoLimits.message("RPC").maxBytes(1 << 20).maxFields(20_000)
 *         .repeated(1, 500, ProtoLimits.message("SubOpts").scalar(1).bytes(2, 256).build())
 *         .repeatedBytes(2, 100, 4096)
 *         .build();
 * }</pre>
 *
 * <p>The check is stricter than protobuf in ways that no libp2p message is affected by. A singular
 * field may occur at most once (protobuf would merge the occurrences), a declared field must have
 * its declared wire type, and groups are rejected. Undeclared fields are skipped without being
 * inspected, and are limited in number and size.
 *
 * <p>Instances are immutable and thread-safe.
 */
public final class ProtoLimits {
  private static final int MAX_FIELD_NUMBER = (1 << 29) - 1;
  private static final int VARINT = 0;
  private static final int FIXED64 = 1;
  private static final int DELIMITED = 2;
  private static final int FIXED32 = 5;

  private final String name;
  private final int maxBytes;
  private final int maxFields;
  private final int maxUnknown;
  private final int maxUnknownBytes;
  private final Field[] fields;
  private final int counters;

  private ProtoLimits(Builder builder) {
    this.name = builder.name;
    this.maxBytes = builder.maxBytes;
    this.maxFields = builder.maxFields;
    this.maxUnknown = builder.maxUnknown;
    this.maxUnknownBytes = builder.maxUnknownBytes;
    this.fields = builder.fields.toArray(Field[]::new);
    int deepest = 0;
    for (Field field : fields) {
      deepest = Math.max(deepest, field.message == null ? 0 : field.message.counters);
    }
    this.counters = fields.length + deepest;
  }

  /** Returns a builder for the limits of a message type. The name appears in error messages. */
  public static Builder message(String name) {
    return new Builder(name);
  }

  /** Returns the maximum size of a message, in bytes. */
  public int maxBytes() {
    return maxBytes;
  }

  /**
   * Checks an encoded message against the limits. Does not validate the UTF-8 of strings.
   *
   * @throws MalformedException if the bytes exceed a limit or are not a protobuf message
   */
  public void check(Bytes message) throws MalformedException {
    if (message.size() > maxBytes) {
      throw new MalformedException(
          name + " of " + message.size() + " bytes exceeds the limit of " + maxBytes);
    }
    new Scan(message, this).message(this, message.size(), 0);
  }

  /**
   * Checks an encoded message against the limits and then parses it.
   *
   * @throws MalformedException if the check or the parser rejects the bytes
   */
  public <M> M parse(Bytes message, Parser<M> parser) throws MalformedException {
    check(message);
    try {
      return parser.parseFrom(ProtoBytes.toByteString(message));
    } catch (InvalidProtocolBufferException e) {
      throw new MalformedException("not a message of type " + name + ": " + e.getMessage(), e);
    }
  }

  /** Returns the index of the field with the given number, or -1 if it is not declared. */
  private int indexOf(int number) {
    for (int i = 0; i < fields.length; i++) {
      if (fields[i].number == number) {
        return i;
      }
    }
    return -1;
  }

  /** The type of a declared field. */
  private enum Kind {
    SCALAR,
    BYTES,
    MESSAGE
  }

  /** The limits of one field. {@code maxSize} applies to each occurrence, in bytes. */
  private record Field(
      int number, Kind kind, int maxCount, int maxSize, @Nullable ProtoLimits message) {}

  /**
   * One pass over an encoded message. The recursion depth is bounded by the declared nesting and
   * does not depend on the input.
   */
  private static final class Scan {
    private final byte[] in;
    private final int origin;
    private final int[] counts;
    private final ProtoLimits root;
    private int fields;
    private int at;

    Scan(Bytes message, ProtoLimits root) {
      this.in = message.array();
      this.origin = message.offset();
      this.counts = new int[root.counters];
      this.root = root;
      this.at = origin;
    }

    /**
     * Scans a message of {@code size} bytes at the current position. Its field counters start at
     * {@code counts[base]}.
     */
    void message(ProtoLimits limits, int size, int base) throws MalformedException {
      int end = at + size;
      int unknown = 0;
      int unknownBytes = 0;
      Arrays.fill(counts, base, base + limits.fields.length, 0);
      while (at < end) {
        int start = at;
        long tag = varint(end, limits);
        int number = (int) (tag >>> 3);
        int wireType = (int) tag & 7;
        if (number == 0 || tag >>> 3 > MAX_FIELD_NUMBER) {
          throw new MalformedException(
              limits.name
                  + " contains field number "
                  + (tag >>> 3)
                  + " at byte "
                  + (start - origin));
        }
        if (++fields > root.maxFields) {
          throw new MalformedException(
              root.name + " contains more than " + root.maxFields + " fields in all");
        }
        int index = limits.indexOf(number);
        if (index >= 0) {
          scanDeclared(limits, index, wireType, end, base);
        } else {
          skip(limits, number, wireType, end);
          unknownBytes += at - start;
          if (++unknown > limits.maxUnknown || unknownBytes > limits.maxUnknownBytes) {
            throw new MalformedException(
                limits.name
                    + " contains more unknown fields than the limit of "
                    + limits.maxUnknown
                    + " and "
                    + limits.maxUnknownBytes
                    + " bytes");
          }
        }
      }
    }

    private void scanDeclared(ProtoLimits limits, int index, int wireType, int end, int base)
        throws MalformedException {
      Field field = limits.fields[index];
      switch (field.kind) {
        case SCALAR -> {
          if (wireType == DELIMITED) {
            throw wrongType(limits, field.number, wireType);
          }
          skip(limits, field.number, wireType, end);
        }
        case BYTES -> advance(size(limits, field, wireType, end));
        case MESSAGE ->
            message(
                Objects.requireNonNull(field.message),
                size(limits, field, wireType, end),
                base + limits.fields.length);
      }
      counts[base + index]++;
      if (counts[base + index] > field.maxCount) {
        throw new MalformedException(
            name(limits, field.number) + " occurs more often than the limit of " + field.maxCount);
      }
    }

    /** Reads and checks the length of a length-delimited field. */
    private int size(ProtoLimits limits, Field field, int wireType, int end)
        throws MalformedException {
      if (wireType != DELIMITED) {
        throw wrongType(limits, field.number, wireType);
      }
      int size = size(limits, end);
      if (size > field.maxSize) {
        throw new MalformedException(
            name(limits, field.number)
                + " has "
                + size
                + " bytes and exceeds the limit of "
                + field.maxSize);
      }
      return size;
    }

    private void skip(ProtoLimits limits, int number, int wireType, int end)
        throws MalformedException {
      switch (wireType) {
        case VARINT -> varint(end, limits);
        case FIXED64 -> advance(requireRemaining(limits, Long.BYTES, end));
        case FIXED32 -> advance(requireRemaining(limits, Integer.BYTES, end));
        case DELIMITED -> advance(size(limits, end));
        default -> throw wrongType(limits, number, wireType);
      }
    }

    private void advance(int size) {
      at += size;
    }

    private int size(ProtoLimits limits, int end) throws MalformedException {
      return requireRemaining(limits, varint(end, limits), end);
    }

    /** Checks that {@code size} bytes remain before {@code end}, and returns the size. */
    private int requireRemaining(ProtoLimits limits, long size, int end) throws MalformedException {
      if (size < 0 || size > end - at) {
        throw new MalformedException(
            limits.name + " contains a field that ends early, at byte " + (at - origin));
      }
      return (int) size;
    }

    /** Reads a protobuf varint, which has up to ten bytes and need not be minimal. */
    private long varint(int end, ProtoLimits limits) throws MalformedException {
      long value = 0;
      for (int shift = 0; shift < 70; shift += 7) {
        if (at == end) {
          throw new MalformedException(
              limits.name + " ends within a varint, at byte " + (at - origin));
        }
        byte b = in[at++];
        value |= (b & 0x7fL) << shift;
        if (b >= 0) {
          return value;
        }
      }
      throw new MalformedException(
          limits.name + " contains a varint of more than 10 bytes, at byte " + (at - origin));
    }

    private static String name(ProtoLimits limits, int number) {
      return "field " + number + " of " + limits.name;
    }

    private static MalformedException wrongType(ProtoLimits limits, int number, int wireType) {
      String field = name(limits, number);
      return new MalformedException(
          wireType == 3 || wireType == 4
              ? field + " is a group, which is not allowed"
              : field + " has wire type " + wireType + ", which is not allowed for it");
    }
  }

  /**
   * Builds {@link ProtoLimits}. Each field may be declared once, in any order. The methods throw
   * {@link IllegalArgumentException} for a negative limit, or an invalid or duplicate field number.
   */
  public static final class Builder {
    private final String name;
    private final List<Field> fields = new ArrayList<>();
    private int maxBytes = 64 * 1024;
    private int maxFields = 16 * 1024;
    private int maxUnknown = 16;
    private int maxUnknownBytes = 4 * 1024;

    private Builder(String name) {
      this.name = name;
    }

    /** Sets the maximum size of a message, in bytes. The default is 64 KiB. */
    public Builder maxBytes(int bytes) {
      maxBytes = requireNonNegative(bytes, "maxBytes");
      return this;
    }

    /**
     * Sets the maximum total number of fields, including unknown fields and those of nested
     * messages. The default is 16,384. Only the value of the outermost message applies.
     */
    public Builder maxFields(int count) {
      maxFields = requireNonNegative(count, "maxFields");
      return this;
    }

    /**
     * Sets the maximum number and total size of undeclared fields per message. The defaults are 16
     * and 4 KiB.
     */
    public Builder unknown(int count, int bytes) {
      maxUnknown = requireNonNegative(count, "count");
      maxUnknownBytes = requireNonNegative(bytes, "bytes");
      return this;
    }

    /** Declares a singular number, boolean or enum field. */
    public Builder scalar(int number) {
      return add(new Field(number, Kind.SCALAR, 1, 0, null));
    }

    /** Declares a singular bytes or string field of at most {@code maxSize} bytes. */
    public Builder bytes(int number, int maxSize) {
      return add(new Field(number, Kind.BYTES, 1, maxSize, null));
    }

    /**
     * Declares a repeated bytes or string field with at most {@code maxCount} elements of at most
     * {@code maxSize} bytes each.
     */
    public Builder repeatedBytes(int number, int maxCount, int maxSize) {
      return add(new Field(number, Kind.BYTES, maxCount, maxSize, null));
    }

    /** Declares a singular message field with its own limits. */
    public Builder nested(int number, ProtoLimits message) {
      return add(new Field(number, Kind.MESSAGE, 1, message.maxBytes, message));
    }

    /** Declares a repeated message field with at most {@code maxCount} elements. */
    public Builder repeated(int number, int maxCount, ProtoLimits message) {
      return add(new Field(number, Kind.MESSAGE, maxCount, message.maxBytes, message));
    }

    /** Returns the limits. */
    public ProtoLimits build() {
      return new ProtoLimits(this);
    }

    private Builder add(Field field) {
      if (field.number < 1 || field.number > MAX_FIELD_NUMBER) {
        throw new IllegalArgumentException(
            "a field number must be 1 to 2^29-1, not " + field.number);
      }
      if (fields.stream().anyMatch(declared -> declared.number == field.number)) {
        throw new IllegalArgumentException(name + " declares field " + field.number + " twice");
      }
      requireNonNegative(field.maxCount, "maxCount");
      requireNonNegative(field.maxSize, "maxSize");
      fields.add(field);
      return this;
    }

    private static int requireNonNegative(int limit, String parameter) {
      if (limit < 0) {
        throw new IllegalArgumentException(parameter + " must not be negative: " + limit);
      }
      return limit;
    }
  }
}
