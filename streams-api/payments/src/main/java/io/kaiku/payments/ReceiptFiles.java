package io.kaiku.payments;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.limit.Saturating;
import io.kaiku.kernel.text.TextReader;
import io.kaiku.payments.core.Terms;
import io.kaiku.trust.SafeFiles;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Stream;

/**
 * The receipts of one role. Each sale that is open, or not yet settled, has a file whose last line
 * is its latest receipt. That receipt then moves to the end of one file of closed sales. Every
 * method blocks until its change is durable. Thread-safe for different sales.
 */
final class ReceiptFiles {

  private static final int MAX_LINE_BYTES = 16 << 10;
  private static final String SUFFIX = ".receipts";

  /**
   * A receipt is appended to the file of its sale up to this size, which takes less time than
   * replacing the file.
   */
  private static final long MAX_OPEN_BYTES = 64 << 10;

  private final Path open;
  private final Path closed;
  private final ReentrantLock appending = new ReentrantLock();

  /** Opens a directory, and completes the moves that a crash has interrupted. */
  ReceiptFiles(Path directory) throws IOException {
    this.open = Files.createDirectories(directory.resolve("open"));
    this.closed = directory.resolve("closed" + SUFFIX);
    if (Files.notExists(closed)) {
      SafeFiles.replace(closed, "", true);
    }
    Map<String, String> idsByLine = new HashMap<>();
    for (String id : openIds()) {
      // The receipt that was being appended had neither been sent nor earned any credit.
      endLastLine(fileOf(id), (torn, isFirst) -> !isFirst);
      idsByLine.put(read(id).toString(), id);
    }
    endLastClosedLine();
    try (Stream<String> lines = Files.lines(closed)) {
      for (String moved : lines.map(idsByLine::get).filter(Objects::nonNull).toList()) {
        Files.deleteIfExists(fileOf(moved));
      }
    }
  }

  /** Tells whether an incomplete last line can be removed without losing a receipt. */
  private interface TornLine {
    boolean isDispensable(String text, boolean isFirst) throws IOException;
  }

  /**
   * A receipt that a crash or a full disk has torn on its way to the closed ones is still in its
   * own file.
   */
  private void endLastClosedLine() throws IOException {
    endLastLine(
        closed,
        (torn, isFirst) -> {
          for (String id : openIds()) {
            if (read(id).toString().startsWith(torn)) {
              return true;
            }
          }
          return false;
        });
  }

  /**
   * Makes a file end with a complete line. A receipt that only lacks its line end, as after an
   * editor, gets one.
   *
   * @throws IOException if the file ends with a part of a receipt that would be lost; it then stays
   *     unchanged
   */
  private static void endLastLine(Path path, TornLine torn) throws IOException {
    try (var file = new RandomAccessFile(path.toFile(), "rw")) {
      long start = file.length();
      for (; start > 0; start--) {
        file.seek(start - 1);
        if (file.read() == '\n') {
          break;
        }
      }
      byte[] rest = new byte[(int) Math.min(MAX_LINE_BYTES, file.length() - start)];
      file.seek(start);
      file.readFully(rest);
      // After a loss of power, some file systems have zeros in place of what was not written.
      String text = Bytes.wrap(rest).utf8().replace("\0", "");
      try {
        if (text.isBlank()) {
          file.setLength(start);
        } else {
          var unused = SignedReceipt.parse(TextReader.onlyEntry(Bytes.wrap(rest).utf8()));
          file.write('\n');
        }
      } catch (MalformedException | IllegalArgumentException e) {
        if (!torn.isDispensable(text, start == 0)) {
          throw new IOException(
              path + " ends with an incomplete receipt: " + Causes.describe(e), e);
        }
        file.setLength(start);
      }
    }
  }

  private Path fileOf(String id) {
    return open.resolve(id + SUFFIX);
  }

  void put(String id, SignedReceipt receipt) throws IOException {
    Path file = fileOf(id);
    if (Files.exists(file) && Files.size(file) < MAX_OPEN_BYTES) {
      Files.writeString(file, receipt + "\n", StandardOpenOption.APPEND, StandardOpenOption.DSYNC);
    } else {
      SafeFiles.replace(file, receipt + "\n", true);
    }
  }

  List<String> openIds() throws IOException {
    try (Stream<Path> files = Files.list(open)) {
      return files
          .map(file -> file.getFileName().toString())
          .filter(name -> name.endsWith(SUFFIX))
          .map(name -> name.substring(0, name.length() - SUFFIX.length()))
          .toList();
    }
  }

  SignedReceipt read(String id) throws IOException {
    try {
      String text = Files.readString(fileOf(id));
      // A line without its end is still being written.
      return SignedReceipt.parse(
          text.substring(0, text.lastIndexOf('\n') + 1)
              .lines()
              .filter(line -> !line.isBlank())
              .reduce("", (earlier, later) -> later));
    } catch (IllegalArgumentException e) {
      throw new IOException(fileOf(id) + " is damaged: " + Causes.describe(e), e);
    }
  }

  /** Moves the last receipt of a sale to the closed ones. */
  void close(String id, SignedReceipt receipt) throws IOException {
    appending.lock();
    try {
      endLastClosedLine();
      Files.writeString(closed, receipt + "\n", StandardOpenOption.APPEND, StandardOpenOption.SYNC);
      Files.delete(fileOf(id));
    } finally {
      appending.unlock();
    }
  }

  /** Returns the sum of the closed sales in each currency. */
  Map<String, Long> closedTotals() throws IOException {
    Map<String, Long> totals = new HashMap<>();
    try (TextReader reader = TextReader.ofPayloads(Files.newInputStream(closed), MAX_LINE_BYTES)) {
      for (TextReader.Line line = reader.nextEntry(); line != null; line = reader.nextEntry()) {
        try {
          Terms terms = SignedReceipt.termsOf(line.text());
          totals.merge(terms.currency(), terms.amountOf(terms.units()), Saturating::add);
        } catch (MalformedException | IllegalArgumentException e) {
          throw new IOException(closed + ", line " + line.number() + ": " + Causes.describe(e), e);
        }
      }
    }
    return totals;
  }
}
