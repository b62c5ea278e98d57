package io.kaiku.app.peer;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.text.TextReader;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.IOException;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The payloads to publish: the arguments unchanged, or else the lines of stdin. Not thread-safe.
 */
public final class Payloads {
  private static final int MAX_LINE_BYTES = 4 << 20;

  private final @Nullable Iterator<Bytes> arguments;

  /** Opened on first use, because opening blocks until stdin has its first byte. */
  private @Nullable TextReader lines;

  public Payloads(List<Bytes> arguments) {
    this.arguments = arguments.isEmpty() ? null : arguments.iterator();
  }

  /** Returns the next payload, or null at the end. Blocks while stdin is silent. */
  public @Nullable Bytes next() throws IOException {
    if (arguments != null) {
      return arguments.hasNext() ? arguments.next() : null;
    }
    if (lines == null) {
      lines = TextReader.ofPayloads(new FileInputStream(FileDescriptor.in), MAX_LINE_BYTES);
    }
    var line = lines.nextLine();
    return line == null ? null : line.bytes();
  }
}
