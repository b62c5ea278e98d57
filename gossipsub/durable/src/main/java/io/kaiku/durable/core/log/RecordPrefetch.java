package io.kaiku.durable.core.log;

import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Saves the system calls for small records that are read in the order of their segment. A store has
 * one buffer, because each reader gets many records in one step.
 */
final class RecordPrefetch {
  private static final int BUFFER_BYTES = 64 << 10;
  private static final int MAX_RECORD_BYTES = 8 << 10;

  /** A single adjacent record is no sign of a sequential reader. */
  private static final int MIN_ADJACENT = 2;

  private @Nullable Segment segment;
  private long next;
  private int adjacent;

  /** The bytes that follow the last record that was read. */
  private Bytes ahead = Bytes.EMPTY;

  /** Returns a record of a segment's file, or null if it is damaged. */
  RecordFile.@Nullable Entry read(Segment from, RecordFile file, long position, int size)
      throws IOException {
    if (from.equals(segment) && position == next && size <= MAX_RECORD_BYTES) {
      adjacent = Math.min(adjacent + 1, MIN_ADJACENT);
    } else {
      clear();
      segment = from;
    }
    next = position + size;
    if (adjacent < MIN_ADJACENT) {
      return file.read(position, size);
    }
    if (ahead.size() < size) {
      // Only the records that a segment already has are immutable.
      ahead =
          file.disk()
              .read(file.path(), position, Math.clamp(from.bytes() - position, size, BUFFER_BYTES));
    }
    Bytes record = ahead.slice(0, Math.min(size, ahead.size()));
    ahead = ahead.slice(record.size());
    // The copy keeps a batch from retaining the buffer.
    return file.check(record.compact(), position, size);
  }

  /** Makes the next record come from the disk. */
  void clear() {
    segment = null;
    adjacent = 0;
    ahead = Bytes.EMPTY;
  }
}
