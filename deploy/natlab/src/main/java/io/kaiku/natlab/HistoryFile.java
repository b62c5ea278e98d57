package io.kaiku.natlab;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Consumer;

/** The file in which a {@link DeliveryProcess} records its events, at 16 bytes each. */
final class HistoryFile {
  /** The publisher of an entry that reports missed events. Real publishers count from 1. */
  static final int MISSED = 0;

  private static final int ENTRY_BYTES = 16;

  private HistoryFile() {}

  /**
   * A published event, a delivered event, or a report of missed events.
   *
   * @param value the {@link System#nanoTime} before the event was published, the number of the
   *     delivered event, or the number of missed events
   * @param digest the CRC32C of the payload
   */
  record Entry(int publisher, long value, int digest) {}

  /** Appends entries to a new file, which stays open until the process ends. Thread-safe. */
  static final class Writer {
    private final DataOutputStream out;

    Writer(Path file) throws IOException {
      out = new DataOutputStream(new BufferedOutputStream(Files.newOutputStream(file), 1 << 16));
    }

    synchronized void append(Entry entry) {
      try {
        out.writeInt(entry.publisher);
        out.writeLong(entry.value);
        out.writeInt(entry.digest);
      } catch (IOException e) {
        throw new UncheckedIOException("cannot write the history", e);
      }
    }

    /** Passes the entries to the kernel, so that they survive if the process is killed. */
    synchronized void flush() {
      try {
        out.flush();
      } catch (IOException e) {
        throw new UncheckedIOException("cannot write the history", e);
      }
    }
  }

  /** Reads a file that may still be growing. */
  static final class Reader {
    private final Path file;
    private long offset;

    Reader(Path file) {
      this.file = file;
    }

    /** Passes on the complete entries that were appended since the previous call. */
    void readNew(Consumer<Entry> consumer) {
      try (var in = new DataInputStream(new BufferedInputStream(Files.newInputStream(file)))) {
        in.skipNBytes(offset);
        for (long size = Files.size(file); offset + ENTRY_BYTES <= size; offset += ENTRY_BYTES) {
          consumer.accept(new Entry(in.readInt(), in.readLong(), in.readInt()));
        }
      } catch (IOException e) {
        throw new UncheckedIOException("cannot read the history " + file, e);
      }
    }
  }
}
