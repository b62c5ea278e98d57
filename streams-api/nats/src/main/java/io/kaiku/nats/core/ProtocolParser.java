package io.kaiku.nats.core;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.netty.buffer.ByteBuf;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Splits the bytes of a client into {@link Command}s. Like nats-server, it accepts operations in
 * any case, tabs between arguments, and lines that end without a carriage return. It holds memory
 * only for bytes that have arrived. Not thread-safe.
 */
public final class ProtocolParser {
  public static final int MAX_LINE_BYTES = 4_096;

  /** The limit for headers and payload together. It leaves room for an event's attributes. */
  public static final int MAX_PAYLOAD_BYTES = 1_028_096;

  // Clients recognize these texts.
  private static final String UNKNOWN = "Unknown Protocol Operation";
  private static final String MALFORMED = "Parser Error";

  private static final byte[] EMPTY = new byte[0];
  private static final int MAX_WORDS = 5;

  private byte[] buffer = EMPTY;
  private int start;
  private int end;

  /** The start and the end of each word of the current line, and their number. */
  private final int[] bounds = new int[2 * MAX_WORDS];

  private int words;

  /** The message whose line has been read, or null. */
  private @Nullable Announced announced;

  /** Most messages have the subject of the previous one, whose text and hash are then reused. */
  private String lastSubject = "";

  private byte[] lastSubjectBytes = EMPTY;

  private record Announced(String subject, String reply, int headerBytes, int totalBytes) {}

  /** Adds all readable bytes of a buffer to the input. */
  public void feed(ByteBuf bytes) {
    int size = bytes.readableBytes();
    if (size > buffer.length - end) {
      int kept = end - start;
      byte[] target = kept + size > buffer.length ? new byte[2 * kept + size] : buffer;
      System.arraycopy(buffer, start, target, 0, kept);
      buffer = target;
      start = 0;
      end = kept;
    }
    bytes.readBytes(buffer, end, size);
    end += size;
  }

  /** Returns the memory that it holds. */
  public int capacity() {
    return buffer.length;
  }

  /** Releases the memory if all input is parsed. */
  public void trim() {
    if (start == end) {
      discard();
    }
  }

  /** Releases the memory, with any input that is not parsed. */
  void discard() {
    buffer = EMPTY;
    start = 0;
    end = 0;
  }

  /**
   * Returns the next command, or null if more input is needed.
   *
   * @throws MalformedException with the text for {@code -ERR}; the parser is then unusable
   */
  public @Nullable Command next() throws MalformedException {
    while (announced == null) {
      int newline = indexOfNewline();
      if (newline < 0) {
        return null;
      }
      int lineEnd = newline > start && buffer[newline - 1] == '\r' ? newline - 1 : newline;
      Command command = parseLine(lineEnd);
      start = newline + 1;
      if (command != null) {
        return command;
      }
    }
    return takeMessage(announced);
  }

  private int indexOfNewline() throws MalformedException {
    int limit = Math.min(end, start + MAX_LINE_BYTES + 2);
    for (int i = start; i < limit; i++) {
      if (buffer[i] == '\n') {
        return i;
      }
    }
    if (limit == start + MAX_LINE_BYTES + 2) {
      throw new MalformedException("Maximum Control Line Exceeded");
    }
    return -1;
  }

  /** Returns the command of a line, or null if the line is blank or announces a message. */
  private @Nullable Command parseLine(int lineEnd) throws MalformedException {
    split(lineEnd);
    if (words == 0) {
      return null;
    } else if (isOperation("PUB") || isOperation("HPUB")) {
      announce(isOperation("HPUB"));
      return null;
    } else if (isOperation("SUB")) {
      requireWords(3, 4);
      return new Command.Subscribe(word(1), words == 4 ? word(2) : "", word(words - 1));
    } else if (isOperation("UNSUB")) {
      requireWords(2, 3);
      return new Command.Unsubscribe(word(1), words == 3 ? number(2) : 0);
    } else if (isOperation("PING")) {
      return new Command.Ping();
    } else if (isOperation("PONG")) {
      return new Command.Pong();
    }
    // Some clients send no space before the JSON.
    int options = bounds[0] + "CONNECT".length();
    if (options < lineEnd && matches("CONNECT")) {
      return new Command.Connect(new String(buffer, options, lineEnd - options, UTF_8));
    }
    throw new MalformedException(UNKNOWN);
  }

  /** Finds the words. Those beyond the most that any operation has are only counted. */
  private void split(int lineEnd) {
    words = 0;
    int at = start;
    while (at < lineEnd) {
      int from = at;
      while (at < lineEnd && buffer[at] != ' ' && buffer[at] != '\t' && buffer[at] != '\r') {
        at++;
      }
      if (at > from && words++ < MAX_WORDS) {
        bounds[2 * words - 2] = from;
        bounds[2 * words - 1] = at;
      }
      at++;
    }
  }

  private boolean isOperation(String name) {
    return bounds[1] - bounds[0] == name.length() && matches(name);
  }

  private boolean matches(String name) {
    for (int i = 0; i < name.length(); i++) {
      if ((buffer[bounds[0] + i] & ~0x20) != name.charAt(i)) {
        return false;
      }
    }
    return true;
  }

  private void announce(boolean hasHeaders) throws MalformedException {
    int least = hasHeaders ? 4 : 3;
    requireWords(least, least + 1);
    long total = number(words - 1);
    long headers = hasHeaders ? number(words - 2) : 0;
    if (total > MAX_PAYLOAD_BYTES) {
      throw new MalformedException("Maximum Payload Violation");
    } else if (headers > total) {
      throw new MalformedException(MALFORMED);
    }
    if (!Arrays.equals(
        buffer, bounds[2], bounds[3], lastSubjectBytes, 0, lastSubjectBytes.length)) {
      lastSubjectBytes = Arrays.copyOfRange(buffer, bounds[2], bounds[3]);
      lastSubject = word(1);
    }
    announced =
        new Announced(lastSubject, words > least ? word(2) : "", (int) headers, (int) total);
  }

  private @Nullable Command takeMessage(Announced message) throws MalformedException {
    int payloadEnd = start + message.totalBytes;
    if (end - payloadEnd < 2) {
      return null;
    }
    if (buffer[payloadEnd] != '\r' || buffer[payloadEnd + 1] != '\n') {
      throw new MalformedException(MALFORMED);
    }
    Bytes headers =
        message.headerBytes == 0 ? Bytes.EMPTY : Bytes.copyOf(buffer, start, message.headerBytes);
    Bytes payload =
        Bytes.copyOf(buffer, start + message.headerBytes, message.totalBytes - message.headerBytes);
    start = payloadEnd + 2;
    announced = null;
    return new Command.Publish(message.subject, message.reply, headers, payload);
  }

  private void requireWords(int least, int most) throws MalformedException {
    if (words < least || words > most) {
      throw new MalformedException(MALFORMED);
    }
  }

  private String word(int index) {
    return new String(buffer, bounds[2 * index], bounds[2 * index + 1] - bounds[2 * index], UTF_8);
  }

  private long number(int index) throws MalformedException {
    long value = 0;
    for (int i = bounds[2 * index]; i < bounds[2 * index + 1]; i++) {
      if (buffer[i] < '0' || buffer[i] > '9' || value > Long.MAX_VALUE / 100) {
        throw new MalformedException(MALFORMED);
      }
      value = 10 * value + buffer[i] - '0';
    }
    return value;
  }
}
