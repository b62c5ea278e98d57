package io.kaiku.lab.bench.soak;

import java.io.ByteArrayOutputStream;
import java.io.Closeable;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.temporal.ChronoUnit;
import java.util.function.Consumer;

/**
 * A text file to which all processes append their history. Each entry is one write, so the entries
 * have one order across the processes and survive a SIGKILL. A line has the time of day, as the
 * logs do, a separator and the entry.
 */
final class HistoryLog implements Closeable {
  private static final char SEPARATOR = '>';

  // Unlike channels, these streams are not closed when a handler is interrupted.
  private final FileOutputStream output;
  private final FileInputStream input;
  private final ByteArrayOutputStream line = new ByteArrayOutputStream();

  /** Opens the history of a run's directory, and creates it if necessary. */
  HistoryLog(Path directory) throws IOException {
    output = new FileOutputStream(directory.resolve("history").toFile(), true);
    input = new FileInputStream(directory.resolve("history").toFile());
  }

  /** Appends an entry. Thread-safe. */
  void append(HistoryEntry entry) {
    LocalTime time = LocalTime.now(ZoneId.systemDefault()).truncatedTo(ChronoUnit.MILLIS);
    try {
      output.write((time.toString() + SEPARATOR + entry + "\n").getBytes(StandardCharsets.UTF_8));
    } catch (IOException e) {
      throw new UncheckedIOException("cannot append to the history", e);
    }
  }

  /** Passes on the entries that have been completed since the previous call. */
  void readNew(Consumer<HistoryEntry> consumer) throws IOException {
    byte[] buffer = new byte[8 << 10];
    for (int size; (size = input.read(buffer)) > 0; ) {
      for (int i = 0; i < size; i++) {
        if (buffer[i] == SEPARATOR) {
          line.reset(); // This also discards a write that a SIGKILL has cut short.
        } else if (buffer[i] == '\n') {
          consumer.accept(HistoryEntry.parse(line.toString(StandardCharsets.UTF_8)));
        } else {
          line.write(buffer[i]);
        }
      }
    }
  }

  @Override
  public void close() throws IOException {
    try (input) {
      output.close();
    }
  }
}
