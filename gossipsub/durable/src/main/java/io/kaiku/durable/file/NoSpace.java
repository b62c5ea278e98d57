package io.kaiku.durable.file;

import io.kaiku.kernel.disk.Disk;
import io.kaiku.kernel.error.Causes;
import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * Recognises ENOSPC. Java reports an error number only as the C library's text, which depends on
 * the locale, so this class learns the text from a write to {@code /dev/full}.
 */
final class NoSpace {
  private static final String ENGLISH = "No space left on device";
  private static final String WINDOWS = "There is not enough space on the disk";
  private static final List<String> REASONS =
      List.of(
          localText(),
          ENGLISH,
          "Disk quota exceeded",
          "Disc quota exceeded",
          "Quota exceeded",
          WINDOWS);

  private NoSpace() {}

  /** Learns the text now. At the first failure, that could lack a file descriptor. */
  static void initialize() {}

  /** Returns a {@link Disk.Full} if the failure is a lack of space, and otherwise the failure. */
  static IOException translate(IOException failure) {
    String reason = Causes.reason(failure);
    return REASONS.contains(reason) ? new Disk.Full(reason, failure) : failure;
  }

  private static String localText() {
    Path device = Path.of("/dev/full");
    if (Files.isWritable(device) && !Files.isRegularFile(device)) {
      try (var out = new FileOutputStream(device.toFile())) {
        out.write(0);
      } catch (IOException e) {
        return Causes.reason(e);
      }
    }
    return ENGLISH;
  }
}
