package io.kaiku.durable.core.order;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import io.kaiku.durable.core.rpc.EventVersion;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.Sha256;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Maps 128 bits of the SHA-256 of each key of a table to the key's row.
 *
 * <p>The rows are a dense list of primitives, whose order depends only on the calls so far. All
 * keepers therefore have the same encoding. A hash table with linear probing points into the list.
 */
public final class RowIndex {

  // The fields of a row.
  private static final int HIGH = 0;
  private static final int LOW = 1;
  private static final int OFFSET = 2;
  private static final int POSITION = 3;
  private static final int AGE = 4;
  private static final int STAMP = 5;
  private static final int ORIGIN = 6;
  private static final int NUMBER = 7;

  /** The size, which is negative for a tombstone. */
  private static final int BYTES = 8;

  private static final int FIELDS = 9;
  private static final int ROWS_PER_CHUNK = 256;
  private static final int MIN_SLOTS = 16;
  private static final int MAX_VARINT_BYTES = 10;

  private final List<long[]> chunks = new ArrayList<>();

  /** The place in the list of each slot's row plus one, or 0. */
  private int[] slots = new int[MIN_SLOTS];

  private int size;
  private int keys;
  private long liveBytes;
  private long tombstoneBytes;

  /**
   * The latest write of a key.
   *
   * @param offset that of the event, or of its latest copy
   * @param position the {@linkplain RowTable#writtenBytes bytes that were written} before that
   * @param ageMs the running time at which this site got the write
   */
  public record Row(
      long offset,
      long position,
      long ageMs,
      EventVersion version,
      int bytes,
      boolean isTombstone) {}

  /** The lowest offset and position of all rows, and the lowest age of those with a value. */
  public record Oldest(long offset, long position, long ageMs) {}

  public static Bytes hashOf(String key) {
    return Sha256.of(Bytes.utf8(key));
  }

  /** Returns the number of rows, including tombstones. */
  public int size() {
    return size;
  }

  /** Returns the number of keys that have a value. */
  public int keys() {
    return keys;
  }

  /** Returns the size of the rows that have a value. */
  public long liveBytes() {
    return liveBytes;
  }

  public long tombstoneBytes() {
    return tombstoneBytes;
  }

  public @Nullable Row get(Bytes hash) {
    int at = slots[slotOf(hash.beLong(0), hash.beLong(Long.BYTES))] - 1;
    return at < 0 ? null : rowAt(at);
  }

  private Row rowAt(int at) {
    return new Row(
        field(at, OFFSET),
        field(at, POSITION),
        field(at, AGE),
        new EventVersion(field(at, STAMP), field(at, ORIGIN), field(at, NUMBER)),
        (int) Math.abs(field(at, BYTES)),
        field(at, BYTES) < 0);
  }

  void put(Bytes hash, Row row) {
    EventVersion version = row.version;
    put(
        new long[] {
          hash.beLong(0),
          hash.beLong(Long.BYTES),
          row.offset,
          row.position,
          row.ageMs,
          version.stampMs(),
          version.origin(),
          version.number(),
          row.isTombstone ? -row.bytes : row.bytes
        });
  }

  private void put(long[] fields) {
    if (2 * size >= slots.length) {
      resize(2 * slots.length);
    }
    int slot = slotOf(fields[HIGH], fields[LOW]);
    if (slots[slot] != 0) {
      account(slots[slot] - 1, -1);
    } else {
      slots[slot] = ++size;
    }
    set(slots[slot] - 1, fields);
  }

  private void set(int at, long[] fields) {
    if (at == chunks.size() * ROWS_PER_CHUNK) {
      chunks.add(new long[ROWS_PER_CHUNK * FIELDS]);
    }
    System.arraycopy(fields, 0, chunkOf(at), startOf(at), FIELDS);
    account(at, 1);
  }

  void remove(Bytes hash) {
    int at = slots[slotOf(hash.beLong(0), hash.beLong(Long.BYTES))] - 1;
    if (at >= 0) {
      removeAt(at);
    }
  }

  /** Removes the rows that have some offsets. */
  void removeAll(Ranges offsets) {
    for (int at = offsets.isEmpty() ? -1 : size - 1; at >= 0; at--) {
      if (offsets.contains(field(at, OFFSET))) {
        removeAt(at);
      }
    }
  }

  /** Removes a row, whose place the last one takes. */
  private void removeAt(int at) {
    account(at, -1);
    vacate(slotOf(at));
    int last = --size;
    if (at != last) {
      slots[slotOf(last)] = at + 1;
      System.arraycopy(chunkOf(last), startOf(last), chunkOf(at), startOf(at), FIELDS);
    }
    if (size == (chunks.size() - 2) * ROWS_PER_CHUNK) {
      chunks.removeLast();
    }
    if (8 * size < slots.length && slots.length > MIN_SLOTS) {
      resize(slots.length / 2);
    }
  }

  /** Empties a slot, and moves later ones back to close the gap (Knuth's Algorithm 6.4R). */
  private void vacate(int slot) {
    int mask = slots.length - 1;
    int gap = slot;
    for (int next = (slot + 1) & mask; slots[next] != 0; next = (next + 1) & mask) {
      if (((next - firstSlotOf(field(slots[next] - 1, LOW))) & mask) >= ((next - gap) & mask)) {
        slots[gap] = slots[next];
        gap = next;
      }
    }
    slots[gap] = 0;
  }

  private void resize(int length) {
    slots = new int[length];
    for (int at = 0; at < size; at++) {
      int slot = firstSlotOf(field(at, LOW));
      while (slots[slot] != 0) {
        slot = (slot + 1) & (length - 1);
      }
      slots[slot] = at + 1;
    }
  }

  private int firstSlotOf(long low) {
    return (int) (low >>> Long.numberOfLeadingZeros(slots.length - 1));
  }

  private int slotOf(int at) {
    return slotOf(field(at, HIGH), field(at, LOW));
  }

  /** Returns the slot of a hash, or the empty slot that it would get. */
  private int slotOf(long high, long low) {
    int slot = firstSlotOf(low);
    while (slots[slot] != 0
        && (field(slots[slot] - 1, LOW) != low || field(slots[slot] - 1, HIGH) != high)) {
      slot = (slot + 1) & (slots.length - 1);
    }
    return slot;
  }

  private void account(int at, int sign) {
    if (field(at, BYTES) > 0) {
      keys += sign;
      liveBytes += sign * field(at, BYTES);
    } else {
      tombstoneBytes -= sign * field(at, BYTES);
    }
  }

  private long field(int at, int field) {
    return chunkOf(at)[startOf(at) + field];
  }

  private long[] chunkOf(int at) {
    return chunks.get(at / ROWS_PER_CHUNK);
  }

  private static int startOf(int at) {
    return at % ROWS_PER_CHUNK * FIELDS;
  }

  /** Scans all rows. A value that no row has is {@link Long#MAX_VALUE}. */
  public Oldest oldest() {
    long offset = Long.MAX_VALUE;
    long position = Long.MAX_VALUE;
    long ageMs = Long.MAX_VALUE;
    for (int at = 0; at < size; at++) {
      offset = Math.min(offset, field(at, OFFSET));
      position = Math.min(position, field(at, POSITION));
      ageMs = field(at, BYTES) > 0 ? Math.min(ageMs, field(at, AGE)) : ageMs;
    }
    return new Oldest(offset, position, ageMs);
  }

  /**
   * Returns, in ascending order, the offsets of the rows that lie before an offset or a position,
   * or that have a value and a lower age.
   */
  public long[] offsetsBefore(Oldest limits) {
    return IntStream.range(0, size)
        .filter(
            at ->
                field(at, OFFSET) < limits.offset
                    || field(at, POSITION) < limits.position
                    || (field(at, BYTES) > 0 && field(at, AGE) < limits.ageMs))
        .mapToLong(at -> field(at, OFFSET))
        .sorted()
        .toArray();
  }

  /** Returns each row's hash, and its other fields as the distances from the previous row. */
  ByteString encode() {
    List<ByteString> parts = new ArrayList<>();
    byte[] buffer = new byte[ROWS_PER_CHUNK * FIELDS * MAX_VARINT_BYTES];
    long[] previous = new long[FIELDS];
    try {
      for (int at = 0; at < size; at += ROWS_PER_CHUNK) {
        CodedOutputStream out = CodedOutputStream.newInstance(buffer);
        encode(chunkOf(at), Math.min(ROWS_PER_CHUNK, size - at), previous, out);
        parts.add(ByteString.copyFrom(buffer, 0, out.getTotalBytesWritten()));
      }
    } catch (IOException e) {
      throw new UncheckedIOException("writing to memory has failed", e);
    }
    return ByteString.copyFrom(parts);
  }

  /**
   * A checkpoint is rare and holds up all topics. The JIT compiler optimises a small method sooner
   * than a long loop.
   */
  private static void encode(long[] chunk, int rows, long[] previous, CodedOutputStream out)
      throws IOException {
    for (int start = 0; start < rows * FIELDS; start += FIELDS) {
      out.writeFixed64NoTag(chunk[start + HIGH]);
      out.writeFixed64NoTag(chunk[start + LOW]);
      for (int field = OFFSET; field < FIELDS; field++) {
        out.writeSInt64NoTag(chunk[start + field] - previous[field]);
        previous[field] = chunk[start + field];
      }
    }
  }

  void restore(ByteString encoded) throws MalformedException {
    CodedInputStream in = encoded.newCodedInput();
    long[] fields = new long[FIELDS];
    try {
      while (!in.isAtEnd()) {
        fields[HIGH] = in.readFixed64();
        fields[LOW] = in.readFixed64();
        for (int field = OFFSET; field < FIELDS; field++) {
          fields[field] += in.readSInt64();
        }
        set(size++, fields);
      }
    } catch (IOException e) {
      throw new MalformedException("the index of a table is truncated", e);
    }
    resize(Math.max(MIN_SLOTS, 4 * Integer.highestOneBit(size)));
  }
}
