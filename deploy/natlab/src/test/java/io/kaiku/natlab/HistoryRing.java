package io.kaiku.natlab;

import io.kaiku.lab.faults.HistoryEntry;
import io.kaiku.lab.faults.HistoryEntry.Kind;
import io.kaiku.lab.faults.LabEvent;
import io.kaiku.lab.faults.Traffic;
import java.io.IOException;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * The history of {@link DurableCase}: a ring buffer in a file that all processes map. Its entries
 * have one order across the processes, and each survives a SIGKILL without a system call. A {@code
 * HistoryFile} would need three writes for each event, which would slow the peers under test.
 *
 * <p>The name of each participant must be a number from 1 to 32,767. Rounds and times are not kept.
 */
final class HistoryRing {
  private static final VarHandle LONGS =
      MethodHandles.byteBufferViewVarHandle(long[].class, ByteOrder.nativeOrder());
  private static final int CAPACITY = 3 << 22;

  /**
   * A head with the kind, the traffic and both participants; the number, the value and the offset.
   */
  private static final int ENTRY_BYTES = 4 * Long.BYTES;

  /** The position of the number of entries that have been started. */
  private static final int COUNTER = CAPACITY * ENTRY_BYTES;

  private static final List<Kind> KINDS = List.of(Kind.values());
  private static final List<Traffic> TRAFFIC = List.of(Traffic.values());

  private final ByteBuffer ring;
  private final Map<Short, String> names = new HashMap<>(Map.of((short) 0, LabEvent.NONE.sender()));
  private long read;

  /** Maps the file, and creates it if necessary. */
  HistoryRing(Path file) throws IOException {
    try (var channel =
        FileChannel.open(
            file, StandardOpenOption.CREATE, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
      ring = channel.map(FileChannel.MapMode.READ_WRITE, 0, COUNTER + Long.BYTES);
    }
  }

  /** Appends an entry. Thread-safe. */
  void append(HistoryEntry entry) {
    int position = positionOf((long) LONGS.getAndAdd(ring, COUNTER, 1L));
    long sender = entry.event().equals(LabEvent.NONE) ? 0 : Long.parseLong(entry.event().sender());
    ring.putLong(position + 8, entry.event().number())
        .putLong(position + 16, entry.value())
        .putLong(position + 24, entry.offset());
    LONGS.setRelease(
        ring,
        position,
        ((KINDS.indexOf(entry.kind()) + 1L) << 48)
            | ((long) TRAFFIC.indexOf(entry.traffic()) << 32)
            | (Long.parseLong(entry.participant()) << 16)
            | sender);
  }

  /**
   * Removes all entries, and passes them on in their order. No process may be appending, because an
   * incomplete entry is taken for that of a killed process.
   */
  void drain(Consumer<HistoryEntry> consumer) {
    long end = (long) LONGS.getVolatile(ring, COUNTER);
    Lab.require(end - read <= CAPACITY, "the history has overflowed; use a lower rate");
    for (; read < end; read++) {
      int position = positionOf(read);
      long head = (long) LONGS.getAndSet(ring, position, 0L);
      if (head != 0) {
        var event = new LabEvent(nameOf(head), 1, (int) ring.getLong(position + 8));
        consumer.accept(
            new HistoryEntry(
                nameOf(head >> 16),
                KINDS.get((int) (head >> 48) - 1),
                TRAFFIC.get((short) (head >> 32)),
                event,
                ring.getLong(position + 16),
                ring.getLong(position + 24),
                0));
      }
    }
  }

  private String nameOf(long bits) {
    return names.computeIfAbsent((short) bits, String::valueOf);
  }

  private static int positionOf(long index) {
    return (int) (index % CAPACITY) * ENTRY_BYTES;
  }
}
