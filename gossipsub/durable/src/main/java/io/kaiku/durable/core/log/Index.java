package io.kaiku.durable.core.log;

import io.kaiku.durable.core.store.StoreLimits;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The locations of the batches in one segment. It is the second record of the index file.
 *
 * <pre>
 * index = (stream | batches (4) | (first (8) | count (4) | time (8) | position (4) | size (4))*)*
 * </pre>
 */
final class Index {

  /** The most batches in a segment, which bounds the memory of its index. */
  static final int MAX_BATCHES = 1 << 16;

  private static final int ENCODED_BATCH_BYTES = 28;
  private static final int STREAM_HEAP_BYTES = 320;

  /** The numbers and timestamp of a batch, and the position and size of its record. */
  record Slot(long first, int count, long timeMs, int position, int size) {
    long last() {
      return first + count - 1;
    }
  }

  /** Adjacent records, from the position of the first to the end of the last. */
  record Extent(int start, int end) {}

  private final TreeMap<StreamId, Slots> streams = new TreeMap<>();
  private int batches;
  private long heapBytes = STREAM_HEAP_BYTES;

  /** Adds a batch, unless it overlaps another. */
  void add(StreamId stream, Slot slot) {
    Slots slots = streams.get(stream);
    if (slots == null) {
      slots = new Slots();
      streams.put(stream, slots);
      heapBytes += STREAM_HEAP_BYTES;
    }
    int before = slots.floor(slot.last());
    if (before < 0 || slots.get(before).last() < slot.first) {
      heapBytes -= 8L * slots.fields.length;
      slots.insert(before + 1, slot);
      heapBytes += 8L * slots.fields.length;
      batches++;
    }
  }

  /** Returns the batch that contains an event, or null if there is none. */
  @Nullable Slot find(StreamId stream, long number) {
    Slots slots = streams.get(stream);
    if (slots == null) {
      return null;
    }
    int found = slots.floor(number);
    Slot slot = found < 0 ? null : slots.get(found);
    return slot != null && slot.last() >= number ? slot : null;
  }

  int batches() {
    return batches;
  }

  long heapBytes() {
    return heapBytes;
  }

  /** Returns the parts of the file that hold the batches, in order. Only damage separates them. */
  Deque<Extent> extents() {
    long[] locations = new long[batches];
    int next = 0;
    for (Slots slots : streams.values()) {
      for (int i = 0; i < slots.size; i++) {
        locations[next++] = slots.location(i);
      }
    }
    Arrays.sort(locations);
    Deque<Extent> extents = new ArrayDeque<>(1);
    for (long location : locations) {
      int start = (int) (location >> 32);
      boolean adjacent = !extents.isEmpty() && extents.getLast().end == start;
      extents.add(
          new Extent(adjacent ? extents.removeLast().start : start, start + (int) location));
    }
    return extents;
  }

  List<Summary.Run> runs() {
    List<Summary.Run> runs = new ArrayList<>();
    streams.forEach(
        (stream, slots) -> {
          int next = 0;
          while (next < slots.size) {
            long first = slots.get(next).first;
            long last = first - 1;
            long newestMs = 0;
            for (; next < slots.size && slots.get(next).first == last + 1; next++) {
              last = slots.get(next).last();
              newestMs = Math.max(newestMs, slots.get(next).timeMs);
            }
            runs.add(new Summary.Run(stream, first, last, newestMs));
          }
        });
    return runs;
  }

  Bytes encode() {
    var out =
        ByteBuffer.allocate(
            streams.size() * (BatchHeader.MAX_STREAM_BYTES + 4) + batches * ENCODED_BATCH_BYTES);
    streams.forEach(
        (stream, slots) -> {
          BatchHeader.putStream(out, stream);
          out.putInt(slots.size);
          for (int i = 0; i < slots.size; i++) {
            Slot slot = slots.get(i);
            out.putLong(slot.first).putInt(slot.count).putLong(slot.timeMs);
            out.putInt(slot.position).putInt(slot.size);
          }
        });
    return Bytes.wrap(out.array(), 0, out.position());
  }

  /** Returns null if the encoding is malformed. */
  static @Nullable Index decode(String topic, Bytes encoded) {
    try {
      var index = new Index();
      ByteBuffer in = encoded.asByteBuffer();
      while (in.hasRemaining()) {
        StreamId stream = BatchHeader.getStream(in, topic);
        for (int remaining = in.getInt(); remaining > 0; remaining--) {
          var slot = new Slot(in.getLong(), in.getInt(), in.getLong(), in.getInt(), in.getInt());
          if (!StoreLimits.isValid(slot.first, slot.count, slot.timeMs)
              || slot.position < 0
              || slot.size < 0
              || slot.size > Segment.MAX_RECORD_BYTES) {
            return null;
          }
          index.add(stream, slot);
        }
      }
      return index;
    } catch (BufferUnderflowException | MalformedException e) {
      return null;
    }
  }

  /** The batches of one stream in the order of their numbers, packed into one array. */
  private static final class Slots {
    private static final int WIDTH = 4;

    long[] fields = new long[0];
    int size;

    Slot get(int index) {
      int at = index * WIDTH;
      long location = location(index);
      return new Slot(
          fields[at], (int) fields[at + 1], fields[at + 2], (int) (location >> 32), (int) location);
    }

    /** Returns the position of a record in the upper half, and its size in the lower. */
    long location(int index) {
      return fields[index * WIDTH + 3];
    }

    /** Returns the index of the last batch that starts at or before a number, or -1. */
    int floor(long number) {
      int low = 0;
      int high = size - 1;
      if (size > 0 && fields[high * WIDTH] <= number) {
        return high;
      }
      while (low <= high) {
        int middle = (low + high) >>> 1;
        if (fields[middle * WIDTH] <= number) {
          low = middle + 1;
        } else {
          high = middle - 1;
        }
      }
      return high;
    }

    void insert(int index, Slot slot) {
      if (fields.length == size * WIDTH) {
        fields = Arrays.copyOf(fields, Math.max(WIDTH, 2 * fields.length));
      }
      int at = index * WIDTH;
      System.arraycopy(fields, at, fields, at + WIDTH, size * WIDTH - at);
      fields[at] = slot.first;
      fields[at + 1] = slot.count;
      fields[at + 2] = slot.timeMs;
      fields[at + 3] = (long) slot.position << 32 | slot.size;
      size++;
    }
  }
}
