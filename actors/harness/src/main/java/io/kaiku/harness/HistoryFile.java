package io.kaiku.harness;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.Closeable;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.temporal.ChronoUnit;
import java.util.function.Consumer;

/**
 * A text file to which processes append what they do and observe. A line has the time of day, as
 * the logs do, a separator and the entry. Each flush is one write, so flushed entries have one
 * order across the processes and survive a SIGKILL.
 */
public final class HistoryFile {
  private static final char SEPARATOR = '>';

  private HistoryFile() {}

  /** Appends entries, which contain neither {@code >} nor a line break. Thread-safe. */
  public static final class Writer implements Closeable {
    // Unlike a channel, this stream is not closed when a handler is interrupted.
    private final FileOutputStream output;
    private final StringBuilder pending = new StringBuilder();

    /** Opens a file, and creates it if necessary. */
    public Writer(Path file) throws IOException {
      output = new FileOutputStream(file.toFile(), true);
    }

    /** Writes an entry at once. */
    public void append(String entry) {
      buffer(entry);
      flush();
    }

    /** Keeps an entry for the next flush. */
    public synchronized void buffer(String entry) {
      LocalTime time = LocalTime.now(ZoneId.systemDefault()).truncatedTo(ChronoUnit.MILLIS);
      pending.append(time).append(SEPARATOR).append(entry).append('\n');
    }

    /** Writes the buffered entries. */
    public synchronized void flush() {
      try {
        output.write(pending.toString().getBytes(UTF_8));
      } catch (IOException e) {
        throw new UncheckedIOException("cannot append to the history", e);
      } finally {
        pending.setLength(0);
      }
    }

    @Override
    public void close() throws IOException {
      try (output) {
        flush();
      }
    }
  }

  /** Reads a file that may still be growing. */
  public static final class Reader {
    private final Path file;
    private final ByteArrayOutputStream line = new ByteArrayOutputStream();
    private long offset;

    public Reader(Path file) {
      this.file = file;
    }

    /** Passes on the entries that have been completed since the previous call. */
    public void readNew(Consumer<String> consumer) {
      try (var input = new FileInputStream(file.toFile())) {
        input.skipNBytes(offset);
        byte[] buffer = new byte[8 << 10];
        for (int size; (size = input.read(buffer)) > 0; offset += size) {
          for (int i = 0; i < size; i++) {
            switch (buffer[i]) {
              case SEPARATOR -> line.reset(); // This also discards a write that was cut short.
              case '\n' -> consumer.accept(line.toString(UTF_8));
              default -> line.write(buffer[i]);
            }
          }
        }
      } catch (IOException e) {
        throw new UncheckedIOException("cannot read the history " + file, e);
      }
    }
  }
}
