package io.kaiku.natlab;

import java.io.IOException;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.function.Consumer;

/**
 * The history of {@link DurableCase}: a ring buffer in a file that all processes map. Its entries
 * have one order across the processes, and each survives a SIGKILL without a system call. A {@code
 * HistoryFile} would need three writes for each event, which would slow the peers under test.
 */
final class SharedHistory {
  static final int MAX_PROCESSES = 1 << 12;

  private static final VarHandle LONGS =
      MethodHandles.byteBufferViewVarHandle(long[].class, ByteOrder.nativeOrder());
  private static final int CAPACITY = 1 << 24;
  private static final int ENTRY_BYTES = 16;

  /** The position of the number of entries that have been started. */
  private static final int COUNTER = CAPACITY * ENTRY_BYTES;

  private static final List<Kind> KINDS = List.of(Kind.values());

  private final ByteBuffer ring;
  private long read;

  enum Kind {
    /** The value is the event's ID, or 0. */
    PUBLISHED,
    /** The value is the offset, or 0. */
    ACKNOWLEDGED,
    /** An acknowledgement that reports a duplicate. The value is the offset. */
    DEDUPLICATED,
    REFUSED,
    /** It precedes each {@link #HANDLED} of an ordered topic. The value is the offset. */
    READ,
    /** The value is the fencing token. */
    HANDLED,
    /** The value is the last number of a run of consecutive events. */
    REPLAYED
  }

  /**
   * What a process has seen of an event.
   *
   * @param process the number of the recording process, below {@link #MAX_PROCESSES}
   * @param publisher the number of the publishing process
   */
  record Entry(Kind kind, int process, int publisher, int number, long value) {}

  /** Maps the file, and creates it if necessary. */
  SharedHistory(Path file) throws IOException {
    try (var channel =
        FileChannel.open(
            file, StandardOpenOption.CREATE, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
      ring = channel.map(FileChannel.MapMode.READ_WRITE, 0, COUNTER + Long.BYTES);
    }
  }

  /** Appends an entry. Thread-safe. */
  void append(Entry entry) {
    int position = positionOf((long) LONGS.getAndAdd(ring, COUNTER, 1L));
    long source =
        ((KINDS.indexOf(entry.kind) + 1L) << 24) | ((long) entry.process << 12) | entry.publisher;
    LONGS.set(ring, position + Long.BYTES, entry.value);
    LONGS.setRelease(ring, position, (source << 32) | entry.number);
  }

  /**
   * Removes all entries, and passes them on in their order. No process may be appending, because an
   * incomplete entry is taken for that of a killed process.
   */
  void drain(Consumer<Entry> consumer) {
    long end = (long) LONGS.getVolatile(ring, COUNTER);
    Lab.require(end - read <= CAPACITY, "the history has overflowed; use a lower rate");
    for (; read < end; read++) {
      int position = positionOf(read);
      long head = (long) LONGS.getAndSet(ring, position, 0L);
      int source = (int) (head >>> 32);
      if (head != 0) {
        consumer.accept(
            new Entry(
                KINDS.get((source >> 24) - 1),
                (source >> 12) & 0xfff,
                source & 0xfff,
                (int) head,
                (long) LONGS.get(ring, position + Long.BYTES)));
      }
    }
  }

  private static int positionOf(long index) {
    return (int) (index % CAPACITY) * ENTRY_BYTES;
  }
}
