package io.kaiku.kernel.text;

/**
 * Keeps untrusted text from changing the logs, terminals and files in which it is shown.
 *
 * <p>A <i>control</i> here is any code point that can start a line or an escape sequence, change
 * the text direction, or hide text: the Unicode categories Cc, Cf, Zl and Zp, and lone surrogates.
 * Unassigned code points are not controls, so that peers with different versions of Unicode agree.
 */
public final class Printable {
  private Printable() {}

  public static boolean isControl(int codePoint) {
    return switch (Character.getType(codePoint)) {
      case Character.CONTROL,
          Character.FORMAT,
          Character.SURROGATE,
          Character.LINE_SEPARATOR,
          Character.PARAGRAPH_SEPARATOR ->
          true;
      default -> false;
    };
  }

  public static boolean hasControls(String text) {
    return text.codePoints().anyMatch(Printable::isControl);
  }

  public static String replaceControls(String text, char replacement) {
    var replaced = new StringBuilder(text.length());
    text.codePoints()
        .forEach(point -> replaced.appendCodePoint(isControl(point) ? replacement : point));
    return replaced.toString();
  }
}
