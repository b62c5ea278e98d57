package io.kaiku.keepergroup;

import java.io.IOException;
import java.nio.file.Path;

/** Reports that the content of a log is wrong, as opposed to an I/O error, which may pass. */
final class DamagedLogException extends IOException {
  DamagedLogException(Path file, String problem) {
    super(file + " " + problem);
  }
}
