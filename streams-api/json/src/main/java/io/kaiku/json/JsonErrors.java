package io.kaiku.json;

import io.kaiku.kernel.error.Causes;
import java.io.UncheckedIOException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Describes the failures of either Jackson version, whose exceptions share only their wording. */
public final class JsonErrors {
  private static final String CHAIN = " (through reference chain: ";
  private static final String LOCATION = "\n at [";
  private static final Pattern STEP = Pattern.compile("\\[(?:\"([^\"]*+)\"|\\d++)]");
  private static final Pattern CONTROL = Pattern.compile("[\\p{Cc}\\p{Cf}\\p{Zl}\\p{Zp}]");

  /** Jackson's advice to turn off one of Kaiku's checks. */
  private static final Pattern ADVICE =
      Pattern.compile(
          " \\((?:set|disable|but could) [^()]{0,200}(?:PRIMITIVES|CoercionConfig)[^()]{0,40}\\)");

  private static final int MAX_PATH_CHARS = 200;
  private static final int MAX_PROBLEM_CHARS = 500;

  private JsonErrors() {}

  /** Returns the message of a codec that has failed to write a type. */
  public static String ofWriting(String type, Throwable failure) {
    return type + " cannot be written as JSON: " + describe(failure);
  }

  /** Returns the message of a codec that has failed to read a type. */
  public static String ofReading(String type, Throwable failure) {
    return "the event is not valid JSON for " + type + ": " + describe(failure);
  }

  /** Returns the field and the problem in one bounded line, because both quote untrusted input. */
  public static String describe(Throwable failure) {
    if (failure instanceof UncheckedIOException && failure.getCause() != null) {
      return describe(failure.getCause());
    }
    String message = Causes.describe(failure);
    var path = new StringBuilder();
    int chain = message.lastIndexOf(CHAIN);
    if (chain >= 0) {
      Matcher step = STEP.matcher(message).region(chain, message.length());
      while (path.length() <= MAX_PATH_CHARS && step.find()) {
        String name = step.group(1);
        path.append(name == null ? step.group() : path.isEmpty() ? name : "." + name);
      }
      message = message.substring(0, chain);
    }
    message = ADVICE.matcher(message).replaceFirst("");
    int location = message.lastIndexOf(LOCATION);
    String problem =
        shorten(location < 0 ? message : message.substring(0, location), MAX_PROBLEM_CHARS);
    return path.isEmpty()
        ? problem
        : "field " + shorten(path.toString(), MAX_PATH_CHARS) + ": " + problem;
  }

  /** Returns untrusted text in a form that is safe to log. */
  public static String shorten(String text, int maxChars) {
    return CONTROL
        .matcher(text.length() > maxChars ? text.substring(0, maxChars) + "..." : text)
        .replaceAll(" ");
  }
}
