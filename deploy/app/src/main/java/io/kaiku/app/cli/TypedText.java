package io.kaiku.app.cli;

import picocli.CommandLine.TypeConversionException;

/** Checks the text of arguments and variables, which the JVM has decoded. */
public final class TypedText {
  private TypedText() {}

  /** Returns the text unchanged, or rejects it if the JVM has replaced some of its bytes. */
  public static String checked(String text) {
    if (text.indexOf('\uFFFD') >= 0) {
      throw new TypeConversionException(
          "it has bytes that the locale cannot decode; write UTF-8 and set LC_ALL=C.UTF-8, or pass"
              + " binary data on stdin");
    }
    return text;
  }
}
