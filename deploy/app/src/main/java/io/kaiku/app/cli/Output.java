package io.kaiku.app.cli;

import java.io.BufferedOutputStream;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.Locale;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The output of a command: either one JSON object per line, or human-readable text. Thread-safe.
 */
public final class Output {
  private static final int BUFFER = 64 << 10;

  /**
   * Matches control characters other than tab and line ends, and bidirectional overrides and
   * isolates.
   */
  private static final Pattern CONTROLS =
      Pattern.compile("(?!\\r\\n)[\\p{Cc}\\u202A-\\u202E\\u2066-\\u2069&&[^\\t\\n]]");

  private final PrintStream out;
  private final boolean json;
  private final boolean terminal;

  Output(PrintStream out, boolean json, boolean terminal) {
    this.terminal = terminal;
    this.out = out;
    this.json = json;
  }

  /** Returns an output that writes to stdout. */
  static Output standard(boolean json) {
    var bytes = new BufferedOutputStream(new FileOutputStream(FileDescriptor.out), BUFFER);
    return new Output(
        new PrintStream(bytes, false, StandardCharsets.UTF_8), json, OutputOptions.isTerminal());
  }

  /**
   * Replaces the characters that a terminal would interpret with JSON escape sequences, so that
   * text from a remote peer cannot move the cursor, change the title or hide output.
   */
  public static String escapeControls(String text) {
    return CONTROLS
        .matcher(text)
        .replaceAll(
            control ->
                Matcher.quoteReplacement(
                    String.format(Locale.ROOT, "\\u%04x", (int) control.group().charAt(0))));
  }

  /** Escapes control characters and line ends, so that the text cannot start a line of its own. */
  public static String escapeLine(String text) {
    return escapeControls(text).replace("\r", "\\u000d").replace("\n", "\\u000a");
  }

  /** Returns a number with its noun, such as "1 event" or "2 events". */
  public static String count(long number, String noun) {
    return number + " " + noun + (number == 1 ? "" : "s");
  }

  public boolean isJson() {
    return json;
  }

  /** Returns the underlying stream, for tables and raw bytes. */
  public PrintStream stream() {
    return out;
  }

  /** Prints and flushes an event, as JSON or as text. Empty text prints nothing. */
  public synchronized void event(JsonFields fields, Supplier<String> text) {
    var line = json ? fields.json() : text.get();
    if (!line.isEmpty()) {
      out.println(terminal ? escapeControls(line) : line);
      out.flush();
    }
  }

  /**
   * Prints a status message that is not part of the requested data: as a JSON event on stdout, or
   * as text on stderr.
   */
  public void notice(JsonFields fields, Supplier<String> text) {
    if (json) {
      event(fields, text);
    } else {
      System.err.println("kaiku: " + escapeControls(text.get()));
    }
  }

  /** Returns whether a write has failed, typically because the reader closed the pipe. */
  public boolean isBroken() {
    return out.checkError();
  }
}
