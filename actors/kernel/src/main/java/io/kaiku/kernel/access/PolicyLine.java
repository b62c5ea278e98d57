package io.kaiku.kernel.access;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.text.Printable;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.OptionalInt;
import org.jspecify.annotations.Nullable;

/** Splits one line of a policy into words and commas, and reads them from left to right. */
final class PolicyLine {
  private static final Word COMMA = new Word(",", false);

  final int number;
  private final List<Word> words = new ArrayList<>();
  private int next;

  /** A word. In quotes it is neither a keyword nor a pattern. */
  record Word(String text, boolean isQuoted) {}

  PolicyLine(int number, String text) throws MalformedException {
    this.number = number;
    for (int at = 0; at < text.length() && text.charAt(at) != '#'; ) {
      char first = text.charAt(at);
      int end = at + 1;
      if (first == '"') {
        end = text.indexOf('"', end) + 1;
        if (end <= at + 2) {
          throw error(end == 0 ? "a quotation mark is not closed" : "a name is empty");
        }
        words.add(new Word(text.substring(at + 1, end - 1), true));
      } else if (first == ',') {
        words.add(COMMA);
      } else if (!endsWord(first)) {
        while (end < text.length() && !endsWord(text.charAt(end))) {
          end++;
        }
        words.add(new Word(text.substring(at, end), false));
      }
      at = end;
    }
    for (Word word : words) {
      OptionalInt control = word.text.codePoints().filter(Printable::isControl).findFirst();
      if (control.isPresent()) {
        throw error(
            quote(word.text) + " contains a control character, " + describe(control.getAsInt()));
      }
    }
  }

  static boolean endsWord(int c) {
    return c == ','
        || c == '"'
        || c == '#'
        || Character.isWhitespace(c)
        || Character.isSpaceChar(c);
  }

  boolean isAtEnd() {
    return next == words.size();
  }

  /**
   * Returns whether the word {@code distance} positions after the next one is the given keyword.
   */
  boolean has(int distance, String keyword) {
    return next + distance < words.size()
        && words.get(next + distance).equals(new Word(keyword, false));
  }

  /** Consumes the next word if it is the given keyword, and returns whether it was. */
  boolean take(String keyword) {
    boolean matches = has(0, keyword);
    next += matches ? 1 : 0;
    return matches;
  }

  /** Reads one or more words that are separated by commas. */
  List<Word> list(String what) throws MalformedException {
    List<Word> items = new ArrayList<>();
    do {
      if (isAtEnd() || has(0, ",")) {
        throw unexpected(what);
      }
      items.add(words.get(next++));
    } while (take(","));
    return items;
  }

  void requireEnd() throws MalformedException {
    if (!isAtEnd()) {
      throw unexpected("a comma or the end of the line");
    }
  }

  MalformedException unexpected(String expected) {
    if (!isAtEnd() && words.get(next).isQuoted) {
      return error(
          "expected " + expected + ", but found the quoted name " + quote(words.get(next)));
    }
    return error(
        "expected "
            + expected
            + (isAtEnd() ? " at its end" : ", but found " + quote(words.get(next))));
  }

  MalformedException error(String problem) {
    return error(problem, null);
  }

  MalformedException error(String problem, @Nullable Exception cause) {
    return new MalformedException("line " + number + ": " + problem, cause);
  }

  /** Quotes a word for a message, and names its first character that may only look like ASCII. */
  static String quote(Word word) {
    OptionalInt foreign = word.text.codePoints().filter(c -> c > '~').findFirst();
    return quote(word.text)
        + (foreign.isEmpty() ? "" : " (with " + describe(foreign.getAsInt()) + ")");
  }

  static String quote(String text) {
    return "'"
        + Printable.replaceControls(text.substring(0, Math.min(text.length(), 200)), '?')
        + "'";
  }

  /** Names a character for a message. */
  static String describe(int c) {
    return c > ' ' && c <= '~'
        ? "the character " + (char) c
        : String.format(Locale.ROOT, "U+%04X", c);
  }
}
