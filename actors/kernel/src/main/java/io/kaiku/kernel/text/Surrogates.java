package io.kaiku.kernel.text;

/** Detects unpaired surrogates, which Java replaces with a question mark when it writes UTF-8. */
public final class Surrogates {
  /** The remedy for a text that {@link #arePaired} rejects. */
  public static final String REMEDY = "cut strings only between code points";

  private Surrogates() {}

  /** Returns whether UTF-8 preserves a text. */
  public static boolean arePaired(String text) {
    for (int i = 0; i < text.length(); i++) {
      if (Character.isSurrogate(text.charAt(i))
          && Character.isBmpCodePoint(text.codePointAt(i))
          && Character.isBmpCodePoint(text.codePointBefore(i + 1))) {
        return false;
      }
    }
    return true;
  }
}
