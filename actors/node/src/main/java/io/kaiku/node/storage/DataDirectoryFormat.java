package io.kaiku.node.storage;

import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.SYNC;
import static java.nio.file.StandardOpenOption.TRUNCATE_EXISTING;
import static java.nio.file.StandardOpenOption.WRITE;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.text.TextReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The format version of a data directory, a decimal number in the file {@code format-version}. A
 * directory without that file has version 1.
 *
 * <p>The version is not stored in the database, because opening the database modifies it.
 */
public final class DataDirectoryFormat {
  /** The setting that names the data directory. */
  public static final String SETTING = "kaiku.node.data-folder";

  private static final int CURRENT = 1;
  private static final String FILE = "format-version";
  private static final int MAX_BYTES = 4 << 10;

  private DataDirectoryFormat() {}

  /**
   * Checks that this release can use a directory, which need not exist. Writes nothing.
   *
   * @return the directory
   * @throws UnusableFileException if it is a file, or its version is newer or cannot be read
   */
  public static Path check(Path directory) {
    if (Files.isRegularFile(directory)) {
      throw new UnusableFileException(
          SETTING,
          "the data directory " + directory + " cannot be used: it is not a directory",
          "name a directory, which need not exist yet",
          null);
    }
    Path file = directory.resolve(FILE);
    if (!Files.exists(file)) {
      return directory;
    }
    int version = read(file);
    if (version > CURRENT) {
      throw new UnusableFileException(
          SETTING,
          "the data directory "
              + directory
              + " has format version "
              + version
              + ", but this release supports only version "
              + CURRENT,
          "run the newer release that wrote it, or use another directory",
          null);
    }
    return directory;
  }

  /** Writes the version file atomically if it is missing. The caller holds the database lock. */
  static void record(Path directory) throws IOException {
    Path file = directory.resolve(FILE);
    if (!Files.exists(file)) {
      Path temporary = directory.resolve(FILE + ".new");
      Files.writeString(temporary, CURRENT + "\n", CREATE, TRUNCATE_EXISTING, WRITE, SYNC);
      Files.move(temporary, file, ATOMIC_MOVE);
    }
  }

  private static int read(Path file) {
    try (TextReader reader = TextReader.of(Files.newInputStream(file), MAX_BYTES)) {
      TextReader.Line line = reader.nextEntry();
      String text = line == null ? "" : line.textBeforeComment();
      if (!text.matches("[1-9][0-9]{0,8}")) {
        throw new MalformedException("it contains no version number");
      }
      return Integer.parseInt(text);
    } catch (IOException | MalformedException e) {
      throw new UnusableFileException(
          SETTING,
          "the format version in " + file + " cannot be read: " + Causes.reason(e),
          "restore that file, or use another directory",
          e);
    }
  }
}
