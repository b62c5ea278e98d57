package io.kaiku.kernel.text;

import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import java.io.BufferedInputStream;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.Charset;
import org.jspecify.annotations.Nullable;

/**
 * The line reader for all text that users supply: secrets, lists, keys and standard input.
 *
 * <p>The input is UTF-8, or UTF-16 if it starts with that byte order mark, as files written by
 * Windows PowerShell do. The mark is not part of the first line. Each line is validated only when
 * its text is requested, so a comment in another encoding does no harm.
 *
 * <p>A line is returned as soon as its terminator has arrived, so the input may be a pipe or a
 * terminal. Error messages name the line but never quote it, because it may be a secret. Not
 * thread-safe.
 */
public final class TextReader implements Closeable {
  /** The remedy for an entry that may have been split. */
  public static final String JOIN_LINES =
      "if an e-mail or an editor has wrapped long lines, join them";

  private static final Bytes UTF_8_MARK = Bytes.fromHex("efbbbf");
  private static final Bytes UTF_16LE_MARK = Bytes.fromHex("fffe");
  private static final Bytes UTF_16BE_MARK = Bytes.fromHex("feff");

  private final int maxLineBytes;
  private final long maxBytes;
  private final boolean carriageReturnEndsLine;

  /** The input after the byte order mark, in UTF-8. */
  private final InputStream in;

  private final Charset charset;
  private final boolean hasByteOrderMark;
  private long bytesRead;
  private int lineNumber;
  private boolean afterCarriageReturn;

  private TextReader(
      InputStream source, int maxLineBytes, long maxBytes, boolean carriageReturnEndsLine)
      throws IOException {
    this.maxLineBytes = maxLineBytes;
    this.maxBytes = maxBytes;
    this.carriageReturnEndsLine = carriageReturnEndsLine;
    var buffered = new BufferedInputStream(source);
    charset =
        skip(buffered, UTF_16LE_MARK) ? UTF_16LE : skip(buffered, UTF_16BE_MARK) ? UTF_16BE : UTF_8;
    hasByteOrderMark = !charset.equals(UTF_8) || skip(buffered, UTF_8_MARK);
    in = charset.equals(UTF_8) ? buffered : new Utf16Transcoder(buffered, charset);
  }

  /**
   * Reads a stream whose lines end with LF, CRLF or CR. Reading beyond {@code maxBytes} fails. The
   * stream is closed with the reader, or at once if this method throws.
   */
  public static TextReader of(InputStream source, int maxBytes) throws IOException {
    try {
      return new TextReader(source, maxBytes, maxBytes, true);
    } catch (IOException e) {
      source.close();
      throw e;
    }
  }

  /** Reads text whose lines end with LF, CRLF or CR. */
  public static TextReader of(Bytes content) throws IOException {
    var source = new ByteArrayInputStream(content.array(), content.offset(), content.size());
    return new TextReader(source, Integer.MAX_VALUE, Long.MAX_VALUE, true);
  }

  /**
   * Reads a stream of any length whose lines are payloads: only LF or CRLF ends a line. Blocks
   * until the first byte has arrived.
   */
  public static TextReader ofPayloads(InputStream source, int maxLineBytes) throws IOException {
    return new TextReader(source, maxLineBytes, Long.MAX_VALUE, false);
  }

  /** Reads a stream to its end and closes it. Fails if it has more than {@code maxBytes}. */
  public static Bytes readBytes(InputStream source, int maxBytes) throws IOException {
    try (source) {
      // Not readNBytes: before JDK 24 it fails with "Illegal seek" if the file is a pipe.
      var content = new ByteArrayOutputStream();
      byte[] buffer = new byte[8 << 10];
      for (int count = source.read(buffer); count >= 0; count = source.read(buffer)) {
        if (count > maxBytes - content.size()) {
          throw tooLarge(maxBytes);
        }
        content.write(buffer, 0, count);
      }
      return Bytes.wrap(content.toByteArray());
    }
  }

  /** Returns the encoding of the input. */
  public Charset charset() {
    return charset;
  }

  /** Returns whether the input started with a byte order mark. */
  public boolean hasByteOrderMark() {
    return hasByteOrderMark;
  }

  /** Returns the next line, or null at the end of the input. */
  public @Nullable Line nextLine() throws IOException {
    int next = readAfterTerminator();
    if (next < 0) {
      return null;
    }
    lineNumber++;
    var line = new ByteArrayOutputStream();
    for (; next >= 0 && next != '\n'; next = read()) {
      if (next == '\r' && carriageReturnEndsLine) {
        afterCarriageReturn = true;
        break;
      }
      if (line.size() == maxLineBytes) {
        throw new IOException("line " + lineNumber + " has more than " + maxLineBytes + " bytes");
      }
      line.write(next);
    }
    Bytes bytes = Bytes.wrap(line.toByteArray());
    int last = bytes.size() - 1;
    return new Line(lineNumber, last >= 0 && bytes.at(last) == '\r' ? bytes.slice(0, last) : bytes);
  }

  /** Returns the next line that is neither blank nor a comment, or null at the end of the input. */
  public @Nullable Line nextEntry() throws IOException {
    Line line = nextLine();
    while (line != null && !line.isEntry()) {
      line = nextLine();
    }
    return line;
  }

  /** Returns the text of the only remaining entry, without its comment. */
  public String onlyEntry() throws IOException, MalformedException {
    Line entry = nextEntry();
    if (entry == null) {
      throw new MalformedException("it is empty");
    }
    String text = entry.textBeforeComment();
    if (nextEntry() != null) {
      throw new MalformedException("it has a further line that is not a comment; " + JOIN_LINES);
    }
    return text;
  }

  /** Returns the {@linkplain #onlyEntry() only entry} of a text. */
  public static String onlyEntry(String text) throws MalformedException {
    try (TextReader reader = of(Bytes.utf8(text))) {
      return reader.onlyEntry();
    } catch (IOException e) {
      throw new MalformedException(Causes.reason(e), e);
    }
  }

  /** Returns the bytes that follow the last line: {@code count}, or fewer at the end. */
  public Bytes nextBytes(int count) throws IOException {
    byte[] bytes = new byte[count];
    for (int size = 0; size < count; size++) {
      int next = readAfterTerminator();
      if (next < 0) {
        return Bytes.wrap(bytes, 0, size);
      }
      bytes[size] = (byte) next;
    }
    return Bytes.wrap(bytes);
  }

  /** Returns all remaining lines, each ended by LF. Invalid bytes become U+FFFD. */
  public String remainingText() throws IOException {
    var text = new StringBuilder();
    for (Line line = nextLine(); line != null; line = nextLine()) {
      text.append(line.bytes().utf8()).append('\n');
    }
    return text.toString();
  }

  @Override
  public void close() throws IOException {
    in.close();
  }

  /** Reads a byte, skipping the LF of a CRLF whose CR ended the previous line. */
  private int readAfterTerminator() throws IOException {
    int next = read();
    boolean skip = afterCarriageReturn && next == '\n';
    afterCarriageReturn = false;
    return skip ? read() : next;
  }

  private int read() throws IOException {
    int next = in.read();
    if (next >= 0 && ++bytesRead > maxBytes) {
      throw tooLarge(maxBytes);
    }
    return next;
  }

  /** Consumes the prefix if the input starts with it. Reads no further than the first mismatch. */
  private static boolean skip(BufferedInputStream in, Bytes prefix) throws IOException {
    in.mark(prefix.size());
    for (int i = 0; i < prefix.size(); i++) {
      if (in.read() != prefix.unsignedAt(i)) {
        in.reset();
        return false;
      }
    }
    return true;
  }

  private static IOException tooLarge(long maxBytes) {
    return new IOException("it has more than " + maxBytes + " bytes");
  }

  /** One line, without its terminator. */
  public static final class Line {
    private final int number;
    private final Bytes bytes;

    private Line(int number, Bytes bytes) {
      this.number = number;
      this.bytes = bytes;
    }

    /** Returns the line number, starting at 1. */
    public int number() {
      return number;
    }

    /** Returns the bytes of the line, which need not be valid UTF-8. */
    public Bytes bytes() {
      return bytes;
    }

    /** Returns whether the line is neither blank nor starts with {@code #}. */
    public boolean isEntry() {
      String text = trim(bytes.utf8());
      return !text.isEmpty() && !text.startsWith("#");
    }

    /** Returns the text with all of its characters. */
    public String verbatimText() throws MalformedException {
      try {
        return bytes.strictUtf8();
      } catch (MalformedException e) {
        throw notUtf8(e);
      }
    }

    /** Returns the text without surrounding white space. */
    public String text() throws MalformedException {
      String text = verbatimText();
      // NUL is valid UTF-8, but here it indicates UTF-16 without a byte order mark, or UTF-32.
      if (text.indexOf('\0') >= 0) {
        throw notUtf8(null);
      }
      return trim(text);
    }

    /** Returns the text before the first {@code #}, without surrounding white space. */
    public String textBeforeComment() throws MalformedException {
      int end = 0;
      while (end < bytes.size() && bytes.at(end) != '#') {
        end++;
      }
      return new Line(number, bytes.slice(0, end)).text();
    }

    private MalformedException notUtf8(@Nullable Throwable cause) {
      return new MalformedException(
          "line " + number + " is not UTF-8; save the file as UTF-8", cause);
    }

    private static String trim(String text) {
      int start = 0;
      int end = text.length();
      while (start < end && isPadding(text.charAt(start))) {
        start++;
      }
      while (start < end && isPadding(text.charAt(end - 1))) {
        end--;
      }
      return text.substring(start, end);
    }

    /**
     * Returns whether a character is white space. That includes the invisible characters that come
     * with text copied from a web page or with concatenated files: no-break spaces, the zero-width
     * space and the byte order mark.
     */
    private static boolean isPadding(char c) {
      return Character.isWhitespace(c) || Character.isSpaceChar(c) || c == 0x200B || c == 0xFEFF;
    }
  }
}
